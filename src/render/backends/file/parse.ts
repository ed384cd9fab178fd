import { messageOf } from '../../../lib/index.js';
import { locateJsonSyntaxError, type TextPosition } from '../../../lib/text/index.js';
import { formatNumber } from '../flatten.js';

/** The contents of a YAML or JSON text, or the position of a syntax error (line 0 means unknown). */
export type ParsedText =
  | { readonly value: unknown; readonly error?: never }
  | { readonly value?: never; readonly error: TextPosition & { readonly message: string } };

/** Parses JSON or YAML as confd's file backend does. Never throws. */
export async function parseText(text: string, isJson: boolean): Promise<ParsedText> {
  if (isJson) {
    try {
      const value: unknown = JSON.parse(text);
      if (!/\d{16}/.test(text)) return { value };
      // Numbers this long may have lost digits. The YAML parser accepts all JSON and keeps them.
    } catch {
      const { message, ...position } = locateJsonSyntaxError(text);
      return { error: { ...position, message: `not valid JSON: ${message}` } };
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
      const position = error.linePos?.[0];
      const message = (error.message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
      return {
        error: { line: position?.line ?? 0, column: position?.col ?? 0, message: redactInput(message) },
      };
    }
    visit(document, {
      Scalar(role, node) {
        if (
          role !== 'key' &&
          node.type === 'PLAIN' &&
          node.tag === undefined &&
          typeof node.value === 'string'
        )
          node.value = plainScalar(node.value);
      },
    });
    return { value: document.toJS({ mapAsMap: true }) };
  } catch (error) {
    return { error: { line: 0, column: 0, message: redactInput(messageOf(error)) } };
  }
}

/** Removes what follows a colon in a parser's message: it quotes the input, which may be a password such as `*abc`. */
function redactInput(message: string): string {
  return message.replace(/(?<=\S): .*/s, '');
}

const NULL = new Set(['', '~', 'null', 'Null', 'NULL']);
const TRUE = /^(?:y|Y|yes|Yes|YES|true|True|TRUE|on|On|ON)$/;
const FALSE = /^(?:n|N|no|No|NO|false|False|FALSE|off|Off|OFF)$/;
const INFINITE = /^([-+]?)\.(?:inf|Inf|INF)$/;
const NOT_A_NUMBER = /^\.(?:nan|NaN|NAN)$/;
const INTEGER = /^([-+]?)(0[xX][\da-fA-F]+|0[bB][01]+|0[oO]?[0-7]+|0|[1-9]\d*)$/;
const FLOAT = /^[-+]?(?:\.\d+|\d+\.?\d*)(?:[eE][-+]?\d+)?$/;

/**
 * Returns the value that a plain (unquoted) YAML scalar gives its key, or null for YAML's null. Follows confd's parser,
 * which mixes YAML 1.1 and 1.2: `yes` is true and `0777` is 511, but `1:30` is text.
 */
function plainScalar(text: string): string | null {
  if (NULL.has(text)) return null;
  if (TRUE.test(text)) return 'true';
  if (FALSE.test(text)) return 'false';
  const infinite = INFINITE.exec(text);
  if (infinite !== null) return infinite[1] === '-' ? '-Inf' : '+Inf';
  if (NOT_A_NUMBER.test(text)) return 'NaN';
  if (!/^[-+.\d]/.test(text)) return text;
  const digits = text.startsWith('.') ? text : text.replaceAll('_', '');
  const [, sign, integer] = INTEGER.exec(digits) ?? [];
  if (integer !== undefined) {
    const value = BigInt(integer.replace(/^0(?=[0-7])/, '0o'));
    return String(sign === '-' ? -value : value);
  }
  const number = FLOAT.test(digits) ? Number(digits) : Number.NaN;
  return Number.isFinite(number) ? formatNumber(number) : text;
}
