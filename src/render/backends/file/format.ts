import { loadPackage } from '../../../lib/index.js';
import { bytesOf, goQuote, hasLoneBytes, printable, printableJson } from '../../../lib/text/index.js';
import { itemsOfList } from '../numbered-entries.js';
import { ancestorIn } from './keys-file.js';
import { plainScalar } from './scalars.js';

/** Well below the depth that the parser accepts. */
const MAX_NESTED_SEGMENTS = 64;

export interface FormattedKeys {
  /** Contains no control characters but line feeds and tabs, so it is safe for a terminal. */
  readonly text: string;
  /** Why the file has the flat form; undefined if it is nested. */
  readonly flatBecause: string | undefined;
}

/**
 * Writes a keys file from which `parseKeysFile` reads exactly these keys and values. It has the nested form if that can
 * hold them.
 */
export async function formatKeysFile(
  keys: ReadonlyMap<string, string>,
  format: 'yaml' | 'json',
): Promise<FormattedKeys> {
  const flatBecause = whyNotNested(keys);
  const root = flatBecause === undefined ? withLists(nestedForm(keys)) : flatForm(keys);
  const text = format === 'json' ? `${JSON.stringify(root, undefined, 2)}\n` : await formatYaml(root);
  // Control characters occur only in double quotes, where YAML has the escapes of JSON.
  return { text: printableJson(text), flatBecause };
}

function whyNotNested(keys: ReadonlyMap<string, string>): string | undefined {
  for (const [key, value] of keys) {
    const [root, ...segments] = key.split('/');
    if (root !== '') return `the key ${goQuote(key)} doesn't begin with a slash`;
    if (hasLoneBytes(key)) return `the key ${goQuote(key)} isn't UTF-8`;
    if (hasLoneBytes(value)) return `the value of ${goQuote(key)} isn't UTF-8`;
    if (segments.length > MAX_NESTED_SEGMENTS || segments.some((segment) => /^\.{0,2}$/.test(segment)))
      return `the key ${goQuote(key)} isn't a plain path`;
    const parent = ancestorIn(keys, key);
    if (parent !== undefined) return `the key ${goQuote(parent)} has both a value and children`;
  }
  return undefined;
}

interface Directory {
  [name: string]: Directory | string;
}

function nestedForm(keys: ReadonlyMap<string, string>): Directory {
  // Without a prototype, `__proto__` and `constructor` are names like any other.
  const newDirectory = (): Directory => Object.create(null);
  const root = newDirectory();
  for (const [key, value] of keys) {
    const segments = key.split('/').slice(1);
    const name = segments.pop() ?? '';
    let directory = root;
    for (const segment of segments) {
      const child = directory[segment];
      const subdirectory = typeof child === 'object' ? child : newDirectory();
      directory[segment] = subdirectory;
      directory = subdirectory;
    }
    directory[name] = value;
  }
  return root;
}

/** Turns the subdirectories whose names are 0, 1, 2 and so on into lists. A list at the top would be the flat form. */
function withLists(directory: Directory): Readonly<Record<string, unknown>> {
  const convert = (entry: Directory | string): unknown => {
    if (typeof entry === 'string') return entry;
    const map = withLists(entry);
    return itemsOfList(map) ?? map;
  };
  return Object.fromEntries(Object.entries(directory).map(([name, entry]) => [name, convert(entry)]));
}

function flatForm(keys: ReadonlyMap<string, string>): readonly object[] {
  const field = (name: string, text: string) =>
    hasLoneBytes(text) ? { [`${name}_base64`]: bytesOf(text).toString('base64') } : { [name]: text };
  return [...keys].map(([key, value]) => ({ ...field('key', key), ...field('value', value) }));
}

async function formatYaml(root: object): Promise<string> {
  const { Document, visit } = loadPackage('yaml');
  const document = new Document(root, { schema: 'failsafe', aliasDuplicateObjects: false });
  visit(document, {
    Scalar(role, node) {
      const text = String(node.value);
      if (isPlain(text)) node.type = 'PLAIN';
      else node.type = role !== 'key' && isBlock(text) ? 'BLOCK_LITERAL' : 'QUOTE_DOUBLE';
    },
  });
  return document.toString({ lineWidth: 0, doubleQuotedAsJSON: true });
}

/** Whether a text means the same without quotes, also to other parsers. `yes`, `0777` and `22:22` don't. */
function isPlain(text: string): boolean {
  return /^(?:0|[1-9]\d{0,14}|[a-z/](?:[\w./:@-]*[\w/])?)$/i.test(text) && plainScalar(text) === text;
}

/** Whether a text has several lines that a block shows faithfully: none has invisible characters or ends with a space. */
function isBlock(text: string): boolean {
  return (
    /^\S.*\n/.test(text) && !/[^\S\n]$/m.test(text) && !text.endsWith('\n\n') && printable(text) === text
  );
}
