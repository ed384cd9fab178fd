// While a template runs, its output is marked text: a placeholder stands for each value that needs a check. A placeholder
// is the value's number between two NULs. Any other NUL gets a placeholder too, so nothing can forge one.
import { withoutByteOrderMark } from '../../lib/text/index.ts';
import { type KvPair, Traced } from '../values.ts';
import type { Encoder } from './place.ts';

/** Where a value was printed, or became a part of a text. `position` is the same object for each run of a tag. */
export interface Origin {
  readonly position: unknown;
  /** The current item of the innermost loop over pairs. */
  readonly pair: KvPair | undefined;
}

/** What a placeholder stands for. */
export interface Mark {
  readonly text: string;
  readonly origin: Origin;
  /**
   * `raw` is never checked. `mixed` has values and the template's own text, which couldn't be told apart. `escape` is yet
   * to be encoded for its place.
   */
  readonly kind: 'value' | 'raw' | 'mixed' | 'escape' | Encoder;
  /** The value before it was encoded or changed, by which its key is found. For `mixed`, it has all values. */
  readonly source: string;
  /** See `Spot`. */
  readonly indent: number;
  /** Whether a tag of an included template has printed it. A raw tag around the `include` doesn't make it raw. */
  readonly isIncluded: boolean;
  /** Whether a function such as `printf` or `join` has made it a part of a longer text. */
  readonly isArgument: boolean;
}

/** The values of one render. */
export class Marks {
  readonly #all: Mark[] = [];
  readonly #harmless: RegExp;
  readonly #origin: () => Origin;

  constructor(harmless: RegExp, origin: () => Origin) {
    this.#harmless = harmless;
    this.#origin = origin;
  }

  get isEmpty(): boolean {
    return this.#all.length === 0;
  }

  isHarmless(text: string): boolean {
    return this.#harmless.test(text);
  }

  /** Returns the marked text for a value. */
  value(text: string, kind: Mark['kind'] = 'value', source = text): string {
    if (kind !== 'escape' && this.#harmless.test(text)) return text;
    return this.placeholder(text, kind, source);
  }

  /** Like {@link value}, but also for a harmless text. */
  placeholder(text: string, kind: Mark['kind'] = 'value', source = text, isArgument = false): string {
    return this.add({ text, origin: this.#origin(), kind, source, indent: 0, isIncluded: false, isArgument });
  }

  /** Returns the marked text for the template's own text, or for a raw value. */
  own(text: string): string {
    return text.includes('\0') ? text.replaceAll('\0', this.value('\0', 'raw')) : text;
  }

  /** Returns the marked text of an operand. `text` is its text, or what `withoutFinalBreak` leaves of that. */
  of(text: string, operand: unknown): string {
    if (!(operand instanceof Traced))
      return this.isHarmless(text) ? text : this.placeholder(text, 'value', text, true);
    const { value, shadow, isOwn } = operand;
    if (isOwn) return this.own(text);
    if (typeof value !== 'string') return this.value(text);
    if (value.length === text.length) return shadow as string;
    const start = value.length - withoutByteOrderMark(value).length;
    return this.slice(shadow as string, start, start + text.length);
  }

  /** Returns the marked text for a value that a function has changed. Only white space leaves an encoding intact. */
  changed(mark: Mark, text: string): string {
    const isIntact = ['raw', 'mixed', 'escape'].includes(mark.kind) || text.trim() === mark.text.trim();
    if (mark.kind !== 'escape' && this.#harmless.test(text)) return text;
    const source = mark.kind === 'mixed' && !mark.text.includes(text) ? text : mark.source;
    return this.add({ ...mark, text, source, kind: isIntact ? mark.kind : 'value' });
  }

  add(mark: Mark): string {
    return `\0${this.#all.push(mark) - 1}\0`;
  }

  /** Splits marked text. Texts that need no check have the even indexes, and marks the odd ones. */
  split(marked: string): readonly (string | Mark)[] {
    return marked.split('\0').map((part, at) => (at % 2 === 0 ? part : (this.#all[Number(part)] as Mark)));
  }

  /** Replaces each part of a marked text, in order. */
  map(marked: string, replace: (text: string, mark?: Mark) => string): string {
    if (!marked.includes('\0')) return replace(marked);
    return this.split(marked)
      .map((part) => (typeof part === 'string' ? replace(part) : replace(part.text, part)))
      .join('');
  }

  /** Applies a function to each part of a marked text. */
  transform(marked: string, change: (text: string) => string): string {
    return this.map(marked, (text, mark) => (mark ? this.changed(mark, change(text)) : change(text)));
  }

  /** Returns the real text. */
  fill(marked: string): string {
    return this.map(marked, (text) => text);
  }

  /** Slices marked text at offsets of its real text. */
  slice(marked: string, start: number, end: number): string {
    let offset = 0;
    return this.map(marked, (text, mark) => {
      const part = text.slice(Math.max(0, start - offset), Math.max(0, end - offset));
      offset += text.length;
      return mark === undefined || (part === '' && text !== '') ? part : this.changed(mark, part);
    });
  }

  /** Exempts the values of a marked text from the check. */
  raw(marked: string): string {
    return this.map(marked, (text, mark) =>
      mark?.isIncluded || mark?.kind === 'escape' ? this.add(mark) : this.own(text),
    );
  }
}
