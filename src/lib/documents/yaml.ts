import type { Document as LibraryDocument, ParsedNode, Scalar, YAMLMap } from 'yaml';
import { defer } from '../defer.ts';
import { loadPackage } from '../package.ts';
import { byteText } from '../text/byte-text.ts';
import {
  type Data,
  type Document,
  DocumentError,
  MAX_TEXT_LENGTH,
  Reading,
  TOO_DEEP,
  Unquoted,
} from './document.ts';

/**
 * The library needs about 350 bytes for each token, so the length of a text doesn't bound its memory: a megabyte has
 * between a few tokens and two million. An indented line `name: value` has 8.
 */
const MAX_TOKENS = 4_000_000;

const STANDARD_TAG = /^tag:yaml\.org,2002:(str|int|float|bool|null|binary|timestamp|merge|map|seq)$/;
const TAGS_OF_UNQUOTED: readonly unknown[] = ['int', 'float', 'bool', 'null', 'merge'];

/**
 * Reads the first document, and resolves its aliases and the merge key `<<`.
 * @throws {DocumentError}
 */
export function readYaml(text: string, tick?: () => void): Document {
  // YAML ends a line at a lone carriage return, but the library doesn't.
  const reading = new Reading(text.replace(/\r(?!\n)/g, '\n'), tick);
  rejectTooManyTokens(reading.text);
  return reading.finish(() => new YamlReader(reading).value(firstDocument(reading)));
}

function rejectTooManyTokens(text: string): void {
  // No character makes four tokens.
  if (text.length * 4 < MAX_TOKENS) return;
  let count = 0;
  for (const token of new (loadPackage('yaml').Lexer)().lex(text)) {
    // A list or map in brackets needs as much memory as three other tokens.
    count += token === '[' || token === '{' ? 3 : 1;
    if (count > MAX_TOKENS)
      throw new DocumentError(
        `more YAML than ${MAX_TOKENS / 8} lines of "name: value": write it as JSON, or split it into several files`,
      );
  }
}

function firstDocument(reading: Reading): ParsedNode | null {
  const { Composer, Parser } = loadPackage('yaml');
  // The library's own search for duplicates takes quadratic time.
  const composer = new Composer({ schema: 'failsafe', resolveKnownTags: false, uniqueKeys: false });
  // The library creates an Error for each mistake, and their stack traces would triple its memory.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  using _ = defer(() => (Error.stackTraceLimit = stackTraceLimit));
  let first: LibraryDocument.Parsed | undefined;
  for (const document of composer.compose(new Parser().parse(reading.text), true, reading.text.length)) {
    first ??= document;
    if (document === first || isEmpty(document)) continue;
    reading.ignored = reading.errorAt(document.range[0], 'a second document begins here: merge the two');
    break;
  }
  const error = first?.errors[0];
  if (error === undefined) return first?.contents ?? null;
  // The library has run out of stack.
  if (error.code === 'RESOURCE_EXHAUSTION') throw reading.errorAt(error.pos[0], TOO_DEEP);
  // What follows a colon quotes the input, which may be a password such as `|abc`.
  throw reading.errorAt(error.pos[0], `not valid YAML or JSON: ${error.message.replace(/(?<=\S): .*/s, '')}`);
}

/** A `---` at the end of a text begins an empty document. */
function isEmpty({ contents, errors }: LibraryDocument.Parsed): boolean {
  return errors.length === 0 && (contents === null || contents.range[0] === contents.range[1]);
}

class YamlReader {
  readonly #yaml = loadPackage('yaml');
  readonly #reading: Reading;
  /** An anchor is added at its end, so it can't contain itself. */
  readonly #anchors = new Map<
    string,
    { readonly data: Data; readonly values: number; readonly length: number }
  >();
  /** The length of all names and values so far, with what aliases repeat. */
  #length = 0;

  constructor(reading: Reading) {
    this.#reading = reading;
  }

  value(node: ParsedNode | null): Data {
    const [values, length] = [this.#reading.values, this.#length];
    const data = this.#resolve(node);
    if (node?.anchor !== undefined)
      this.#anchors.set(node.anchor, {
        data,
        values: this.#reading.values - values,
        length: this.#length - length,
      });
    return data;
  }

  #resolve(node: ParsedNode | null): Data {
    if (this.#yaml.isAlias(node)) {
      const anchor = this.#anchors.get(node.source);
      if (anchor === undefined)
        this.#fail(
          node,
          'an alias without an earlier anchor: if the * is part of a value, put that in quotes',
        );
      this.#reading.count(anchor.values);
      this.#length += anchor.length;
      if (this.#length > MAX_TEXT_LENGTH)
        this.#fail(
          node,
          `the aliases yield more than ${MAX_TEXT_LENGTH >> 20} MiB: store the repeated value once, in a key of its own`,
        );
      return anchor.data;
    }
    this.#reading.count();
    if (node === null) return new Unquoted('');
    const tag = node.tag === '!' ? 'str' : STANDARD_TAG.exec(node.tag ?? '')?.[1];
    if (node.tag !== undefined && tag === undefined)
      this.#fail(node, 'an unknown tag: remove it, or if the ! is part of a value, put that in quotes');
    if (this.#yaml.isScalar(node)) return this.#scalar(node, tag);
    return this.#yaml.isMap(node) ? this.#map(node) : node.items.map((item) => this.value(item));
  }

  #scalar(node: Scalar.Parsed, tag: string | undefined): Data {
    const text = node.source;
    this.#length += text.length;
    if (tag === undefined ? node.type === 'PLAIN' : TAGS_OF_UNQUOTED.includes(tag)) return new Unquoted(text);
    if (tag !== 'binary') return text;
    // Node.js skips whatever isn't base64, so the result is encoded again and compared.
    const bytes = Buffer.from(text, 'base64');
    if (bytes.toString('base64') !== text.replace(/\s/g, ''))
      this.#fail(node, 'the value of !!binary is not base64 with padding');
    return byteText(bytes);
  }

  #map({ items }: YAMLMap.Parsed): Data {
    const map = new Map<string, Data>();
    const offsets = new Map<string, number>();
    for (const { key, value } of items) {
      const name = this.value(key);
      // A name and its value are one key.
      this.#reading.values--;
      if (name instanceof Unquoted && name.text === '<<') this.#merge(map, this.value(value), key);
      else {
        const text = this.#nameText(name, key);
        this.#reading.addName(offsets, text, key.range[0]);
        map.set(text, this.value(value));
      }
    }
    return map;
  }

  #nameText(name: Data, node: ParsedNode): string {
    if (typeof name === 'string') return name;
    if (!(name instanceof Unquoted))
      this.#fail(node, 'a key that is a list or a map is not supported: put it in quotes');
    // A comment such as `// old`, `//old` or `/* old */` would become a part of the name in the next line.
    if (/^\/[/*].*\s/.test(name.text))
      this.#fail(node, 'a comment begins with # in YAML, and JSON has none: remove the comment');
    return name.text;
  }

  /** Merged maps only fill in the names that are missing. */
  #merge(map: Map<string, Data>, merged: Data, node: ParsedNode): void {
    for (const base of Array.isArray(merged) ? merged : [merged]) {
      if (!(base instanceof Map)) this.#fail(node, 'expected a map or a list of maps after <<');
      for (const [name, value] of base) if (!map.has(name)) map.set(name, value);
    }
  }

  #fail(node: ParsedNode, message: string): never {
    throw this.#reading.errorAt(node.range[0], message);
  }
}
