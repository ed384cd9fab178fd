import { withoutByteOrderMark } from '../text/decode.ts';
import { goQuote } from '../text/go-strconv.ts';
import { positionAt, type TextPosition } from '../text/position.ts';

export const MAX_DOCUMENT_BYTES = 16 << 20;
export const TOO_LARGE = `larger than ${MAX_DOCUMENT_BYTES >> 20} MiB: split it into several files`;

/** Lists and maps count too, and an alias counts as everything that it refers to. */
const MAX_VALUES = 1_000_000;
/** Bounds the text of all names and values. Only aliases can give more than the document has. */
export const MAX_TEXT_LENGTH = 4 * MAX_DOCUMENT_BYTES;

/** Begins like the error of Go's JSON reader. */
export const TOO_DEEP = 'exceeded max depth: lists and maps are nested too deeply';

/** A value without quotes, such as `1.10`, `off` or `null`. The text is empty for a name without a value. */
export class Unquoted {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }

  get isNull(): boolean {
    return /^(?:|~|null|Null|NULL)$/.test(this.text);
  }
}

/** Aliases share their lists and maps with the anchor. Bytes that aren't UTF-8 are represented as by `byteText`. */
export type Data = string | Unquoted | Data[] | Map<string, Data>;

export interface Document {
  readonly root: Data;
  /** The first content that `root` lacks: the earlier value of a repeated name, or a second document. */
  readonly ignored: DocumentError | undefined;
}

/** The message never quotes a value, which may be a secret. */
export class DocumentError extends Error {
  readonly position: TextPosition | undefined;

  constructor(message: string, position?: TextPosition) {
    super(message);
    this.position = position;
  }
}

/** One pass of a reader over a text, with the limits and the findings that don't depend on the format. */
export class Reading {
  /** Without a byte order mark. */
  readonly text: string;
  readonly #tick: (() => void) | undefined;
  values = 0;
  ignored: DocumentError | undefined;

  /** `tick` is called for each value, and may throw to end the reading. */
  constructor(text: string, tick?: () => void) {
    if (text.length > MAX_DOCUMENT_BYTES) throw new DocumentError(TOO_LARGE);
    this.text = withoutByteOrderMark(text);
    this.#tick = tick;
  }

  count(values = 1): void {
    this.#tick?.();
    this.values += values;
    if (this.values > MAX_VALUES)
      throw new DocumentError(`more than ${MAX_VALUES} keys, lists and maps: split it into several files`);
  }

  errorAt(offset: number, message: string): DocumentError {
    return new DocumentError(message, positionAt(this.text, offset));
  }

  /** `offsets` has the earlier names of the same map. */
  addName(offsets: Map<string, number>, name: string, offset: number): void {
    const first = offsets.get(name);
    if (first === undefined) offsets.set(name, offset);
    else
      this.ignored ??= this.errorAt(
        offset,
        `${goQuote(name)} is already in line ${positionAt(this.text, first).line}: remove or merge one`,
      );
  }

  /** Calls a recursive function that reads the whole text. */
  finish(readRoot: () => Data): Document {
    try {
      return { root: readRoot(), ignored: this.ignored };
    } catch (error) {
      throw error instanceof RangeError ? new DocumentError(TOO_DEEP) : error;
    }
  }
}
