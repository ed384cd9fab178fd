import type { Scalar, YAMLMap } from 'yaml';
import { loadPackage, messageOf } from '../../../lib/index.js';
import { goQuote, locateJsonSyntaxError, positionAt, type TextPosition } from '../../../lib/text/index.js';
import { formatNumber } from '../flatten.js';

/** The contents of a YAML or JSON text, or the position of a syntax error (line 0 means unknown). */
export type ParsedText =
  /** `literal` is set if unquoted values were converted. It is like `value`, but has their text. */
  | { readonly value: unknown; readonly literal?: unknown; readonly error?: never }
  | {
      readonly value?: never;
      readonly literal?: never;
      readonly error: TextPosition & { readonly message: string };
    };

/**
 * Parses JSON or YAML as confd's file backend does. With `strict`, a name that occurs twice in a map and a second document
 * are errors, and a value such as `1.10` or `off` keeps its text. Never throws.
 */
export async function parseText(text: string, isJson: boolean, strict = false): Promise<ParsedText> {
  // With `strict`, JSON means the same as YAML, so the much faster parser is tried whatever the file is called.
  if (isJson || strict) {
    try {
      const value: unknown = JSON.parse(text);
      // JSON.parse drops duplicates, and digits of long numbers. The YAML parser accepts all JSON and keeps both.
      if (strict ? isLossless(value, text) : !/\d{16}/.test(text)) return { value };
    } catch {
      if (!isJson) return parseYaml(text, strict);
      const { message, ...position } = locateJsonSyntaxError(text);
      return { error: { ...position, message: `not valid JSON: ${message}` } };
    }
  }
  return parseYaml(text, strict);
}

/** Whether parsed JSON has every entry of its text, and whether each number will be printed as it was written. */
function isLossless(value: unknown, text: string): boolean {
  const written = withoutStrings(text);
  const hasExponent = /\de/.test(written);
  return !hasExponent && written === withoutStrings(JSON.stringify(value));
}

/** Removes the strings and the white space from valid JSON: `{"a": 1.10, "b": "c"}` gives `{:1.10,:}`. */
function withoutStrings(json: string): string {
  return json.replace(/\\./g, '').replace(/"[^"]*"|\s+/g, '');
}

async function parseYaml(text: string, strict: boolean): Promise<ParsedText> {
  const { isScalar, parseDocument, visit } = loadPackage('yaml');
  try {
    const document = parseDocument(text, {
      schema: 'failsafe',
      merge: true,
      // The parser's own search for duplicates takes quadratic time.
      uniqueKeys: false,
      // A silent parser ignores all documents but the first.
      logLevel: strict ? 'error' : 'silent',
    });
    const [error] = document.errors;
    if (error !== undefined) {
      const position = error.linePos?.[0];
      const firstLine = (error.message.split('\n')[0] ?? '').replace(/ at line \d+, column \d+:?$/, '');
      const message =
        error.code === 'MULTIPLE_DOCS'
          ? 'a second document begins here: merge the two'
          : redactInput(firstLine);
      return { error: { line: position?.line ?? 0, column: position?.col ?? 0, message } };
    }
    let duplicate: ParsedText['error'];
    const findDuplicate = ({ items }: YAMLMap): ParsedText['error'] => {
      const offsets = new Map<string, number>();
      for (const { key } of items) {
        if (!isScalar(key) || typeof key.value !== 'string') continue;
        const [first, offset] = [offsets.get(key.value), key.range?.[0] ?? 0];
        if (first !== undefined) {
          const message = `${goQuote(key.value)} is already in line ${positionAt(text, first).line}: remove or merge one`;
          return { ...positionAt(text, offset), message };
        }
        offsets.set(key.value, offset);
      }
      return undefined;
    };
    const converted = new Map<Scalar, string>();
    visit(document, {
      Map(_role, map) {
        if (strict) duplicate ??= findDuplicate(map);
      },
      Scalar(role, node) {
        if (
          role !== 'key' &&
          node.type === 'PLAIN' &&
          node.tag === undefined &&
          typeof node.value === 'string'
        ) {
          const written = node.value;
          node.value = strict && !NULL.has(written) ? written : plainScalar(written);
          if (node.value !== null && node.value !== written) converted.set(node, written);
        }
      },
    });
    if (duplicate !== undefined) return { error: duplicate };
    const value: unknown = document.toJS({ mapAsMap: true });
    if (converted.size === 0) return { value };
    for (const [node, written] of converted) node.value = written;
    return { value, literal: document.toJS({ mapAsMap: true }) };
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
export function plainScalar(text: string): string | null {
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
