import { isUtf8 } from 'node:buffer';
import { ConfetdError, loadPackage } from '../../lib/index.ts';
import {
  invalidUtf8Position,
  locateJsonSyntaxError,
  parseJson,
  type TextPosition,
} from '../../lib/text/index.ts';
import { type OutputFormat, parseToml, type Resource } from '../confdir/index.ts';
import type { Sensitivity } from './sensitive/sensitivity.ts';

/** What is wrong with a text, and where. Lines and columns start at 1; line 0 means unknown. */
interface SyntaxProblem extends TextPosition {
  readonly message: string;
}

/** Checks that a rendered text is well-formed in its `output_format`. Fails with a `template` error. */
export async function checkOutputFormat(
  resource: Resource,
  content: Buffer,
  sensitivity: Pick<Sensitivity, 'redactError'>,
): Promise<void> {
  const { src, dest, outputFormat } = resource;
  if (outputFormat === undefined) return;
  const problem = isUtf8(content) ? await PARSERS[outputFormat](content.toString('utf8')) : notUtf8(content);
  if (problem === undefined) return;
  const place = problem.line === 0 ? '' : `line ${problem.line}, column ${problem.column} of `;
  const summary = `${src}: ${place}the text for ${dest} is not ${outputFormat} (output_format)`;
  throw sensitivity.redactError(
    resource,
    new ConfetdError('template', `${summary}: ${problem.message}`, { summary }),
  );
}

/** Every format requires UTF-8. */
function notUtf8(content: Buffer): SyntaxProblem {
  return { ...invalidUtf8Position(content), message: 'not UTF-8' };
}

const PARSERS: Readonly<Record<OutputFormat, (text: string) => Promise<SyntaxProblem | undefined>>> = {
  json: async (text) => (parseJson(text) === undefined ? locateJsonSyntaxError(text) : undefined),
  yaml: async (text) => {
    const { parseAllDocuments } = loadPackage('yaml');
    const documents = parseAllDocuments(text, { logLevel: 'silent' });
    for (const { errors } of Array.isArray(documents) ? documents : []) {
      const [error] = errors;
      if (error === undefined) continue;
      const [at] = error.linePos ?? [{ line: 0, col: 0 }];
      return { line: at.line, column: at.col, message: withoutPosition(error.message) };
    }
    return undefined;
  },
  toml: async (text) => parseToml(text).error,
  xml: async (text) => {
    const { SaxesParser } = await import('saxes');
    const parser = new SaxesParser({});
    let problem: SyntaxProblem | undefined;
    let mayDeclareEntities = false;
    parser.on('doctype', (doctype) => {
      mayDeclareEntities = doctype.includes('<!ENTITY') || /\b(?:SYSTEM|PUBLIC)\b/.test(doctype);
    });
    parser.on('error', ({ message }) => {
      // DTDs aren't read, so the entity may be declared there.
      if (mayDeclareEntities && message.endsWith('undefined entity.')) return;
      const [, line = '0', column = '0', what = message] = /^(\d+):(\d+): (.*)$/s.exec(message) ?? [];
      problem ??= { line: Number(line), column: Number(column), message: what };
    });
    parser.write(text).close();
    return problem;
  },
};

/** The first line, without the position, which is reported separately. */
function withoutPosition(message: string): string {
  return (message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
}
