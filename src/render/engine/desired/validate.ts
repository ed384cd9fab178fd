import { isUtf8 } from 'node:buffer';
import { ConfetdError } from '../../../lib/index.js';
import { invalidUtf8Position, locateJsonSyntaxError, type TextPosition } from '../../../lib/text/index.js';
import type { OutputFormat, Resource } from '../../confdir/index.js';
import { parseToml } from '../../confdir/index.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';

/** What is wrong with a text, and where. Lines and columns start at 1; line 0 means unknown. */
interface Fault extends TextPosition {
  readonly message: string;
}

/** Checks that a rendered text is well-formed in its `output_format`. Fails with a `template` error. */
export async function validate(
  resource: Resource,
  content: Buffer,
  sensitivity: Pick<Sensitivity, 'redactError'>,
): Promise<void> {
  const { src, dest, outputFormat } = resource;
  if (outputFormat === undefined) return;
  const fault = isUtf8(content) ? await FAULTS[outputFormat](content.toString('utf8')) : foreign(content);
  if (fault === undefined) return;
  const place = fault.line === 0 ? '' : `line ${fault.line}, column ${fault.column} of `;
  const summary = `${src}: ${place}the text for ${dest} is not ${outputFormat} (output_format)`;
  throw sensitivity.redactError(
    resource,
    new ConfetdError('template', `${summary}: ${fault.message}`, { summary }),
  );
}

/** The fault of a text that isn't UTF-8, which every format requires. */
function foreign(content: Buffer): Fault {
  return { ...invalidUtf8Position(content), message: 'not UTF-8' };
}

const FAULTS: Readonly<Record<OutputFormat, (text: string) => Promise<Fault | undefined>>> = {
  json: async (text) => {
    try {
      JSON.parse(text);
      return undefined;
    } catch {
      return locateJsonSyntaxError(text);
    }
  },
  yaml: async (text) => {
    const { parseAllDocuments } = await import('yaml');
    const documents = parseAllDocuments(text, { logLevel: 'silent' });
    for (const { errors } of Array.isArray(documents) ? documents : []) {
      const [error] = errors;
      if (error === undefined) continue;
      const [at] = error.linePos ?? [{ line: 0, col: 0 }];
      return { line: at.line, column: at.col, message: reasonOf(error.message) };
    }
    return undefined;
  },
  toml: async (text) => parseToml(text).error,
  xml: async (text) => {
    const { SaxesParser } = await import('saxes');
    const parser = new SaxesParser({});
    let fault: Fault | undefined;
    let declares = false;
    parser.on('doctype', (doctype) => {
      declares = doctype.includes('<!ENTITY') || /\b(?:SYSTEM|PUBLIC)\b/.test(doctype);
    });
    parser.on('error', ({ message }) => {
      // DTDs aren't read, so the entity may be declared there.
      if (declares && message.endsWith('undefined entity.')) return;
      const [, line = '0', column = '0', what = message] = /^(\d+):(\d+): (.*)$/s.exec(message) ?? [];
      fault ??= { line: Number(line), column: Number(column), message: what };
    });
    parser.write(text).close();
    return fault;
  },
};

/** The first line, without the position, which is reported separately. */
function reasonOf(message: string): string {
  return (message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
}
