import { messageOf } from '../../../lib/index.js';
import type { TextPlace } from '../../../lib/text/index.js';
import { jsonFaultPlace } from '../../../lib/text/index.js';
import { plainScalar } from './yaml-scalars.js';

/** The contents of a YAML or JSON text, or the position of a syntax error (line 0 means unknown). */
export type ParsedText =
  | { readonly value: unknown; readonly fault?: never }
  | { readonly value?: never; readonly fault: TextPlace & { readonly message: string } };

/** Parses JSON or YAML, as far as confd's file backend does. Never throws. */
export async function parseText(text: string, isJson: boolean): Promise<ParsedText> {
  if (isJson) {
    try {
      const value: unknown = JSON.parse(text);
      if (!/\d{16}/.test(text)) return { value };
      // Numbers this long may have lost digits. The YAML parser accepts all JSON and keeps them.
    } catch {
      const { message, ...place } = jsonFaultPlace(text);
      return { fault: { ...place, message: `not valid JSON: ${message}` } };
    }
  }
  return parseYaml(text);
}

async function parseYaml(text: string): Promise<ParsedText> {
  const { parseDocument, visit } = await import('yaml');
  try {
    const document = parseDocument(text, {
      schema: 'failsafe',
      merge: true,
      uniqueKeys: false,
      logLevel: 'silent',
    });
    const [error] = document.errors;
    if (error !== undefined) {
      const place = error.linePos?.[0];
      const message = (error.message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
      return { fault: { line: place?.line ?? 0, column: place?.col ?? 0, message: withoutQuote(message) } };
    }
    visit(document, {
      Scalar(at, node) {
        if (at !== 'key' && node.type === 'PLAIN' && node.tag === undefined && typeof node.value === 'string')
          node.value = plainScalar(node.value);
      },
    });
    return { value: document.toJS({ mapAsMap: true }) };
  } catch (error) {
    return { fault: { line: 0, column: 0, message: withoutQuote(messageOf(error)) } };
  }
}

/** After a colon, the library quotes the text, which may be a password that begins with `*` or `|`. */
function withoutQuote(message: string): string {
  return message.replace(/(?<=\S): .*/s, '');
}
