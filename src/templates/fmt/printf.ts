import { FunctionError } from '../function.ts';
import { phrase, plain } from '../phrase.ts';
import { isAbsent, Uint, type Value } from '../values.ts';
import { formatPlain, formatValue, typeName } from './format.ts';
import type { FormatSpec } from './spec.ts';

/** `badVerbs` lists the errors in the text, in Go's notation. */
type FormatResult = { readonly text: string; readonly badVerbs: readonly string[] };

/** Converts an argument for a verb before it is formatted. */
export type ArgumentAdapter = (verb: string, value: Value) => Value;

/** Replaces the text that a verb has made of the argument at `index`. */
type ArgumentWrapper = (text: string, verb: string, index: number) => string;

/**
 * Like Go's fmt.Sprintf, including its error notation: `%!d(string=x)`, `%!d(MISSING)`, `%!(EXTRA int=1)`,
 * `%!z(int=1)`, `%!(NOVERB)`, `%!(BADINDEX)`, `%!(BADWIDTH)`, `%!(BADPREC)`. Throws a FunctionError as soon as the
 * output exceeds `maxSize`.
 */
export function sprintf(
  format: string,
  args: readonly Value[],
  adapt: ArgumentAdapter = (_verb, value) => value,
  maxSize = Number.POSITIVE_INFINITY,
  wrap: ArgumentWrapper = (text) => text,
): FormatResult {
  return new Printer(format, args).run(adapt, maxSize, wrap);
}

/** Like Go's fmt.Sprint: adds a space between two arguments if neither is text. */
export function sprint(args: readonly Value[], maxSize = Number.POSITIVE_INFINITY): string {
  let text = '';
  args.forEach((arg, index) => {
    if (index > 0 && typeof arg !== 'string' && typeof args[index - 1] !== 'string') text += ' ';
    text += formatPlain(arg, maxSize - text.length);
  });
  return text;
}

/** Like Go's fmt.Sprintln: adds spaces between all arguments, and a newline at the end. */
export function sprintln(args: readonly Value[], maxSize = Number.POSITIVE_INFINITY): string {
  return `${args.map((arg) => formatPlain(arg, maxSize)).join(' ')}\n`;
}

/** Go's limit for widths and precisions. */
const MAX_WIDTH = 1_000_000;

class Printer {
  readonly #format: string;
  readonly #args: readonly Value[];
  readonly #badVerbs: string[] = [];
  #offset = 0;
  #nextArg = 0;
  /** Whether an explicit index was used; unused arguments are then allowed. */
  #indexed = false;
  #badIndex = false;

  constructor(format: string, args: readonly Value[]) {
    this.#format = format;
    this.#args = args;
  }

  run(adapt: ArgumentAdapter, maxSize: number, wrap: ArgumentWrapper): FormatResult {
    let text = '';
    while (this.#offset < this.#format.length) {
      const percent = this.#format.indexOf('%', this.#offset);
      if (percent < 0) {
        text += this.#format.slice(this.#offset);
        break;
      }
      text += this.#format.slice(this.#offset, percent);
      this.#offset = percent + 1;
      text += this.#verb(adapt, maxSize - text.length, wrap);
      if (text.length > maxSize)
        throw new FunctionError(phrase`the text exceeds the limit of ${plain(maxSize)} bytes`);
    }
    if (!this.#indexed && this.#nextArg < this.#args.length) {
      const extra = this.#args
        .slice(this.#nextArg)
        .map((arg) => (isAbsent(arg) ? '<nil>' : `${typeName(arg)}=${formatPlain(arg, maxSize)}`));
      text += this.#recordBadVerb(`%!(EXTRA ${extra.join(', ')})`);
    }
    return { text, badVerbs: this.#badVerbs };
  }

  /** Parses one verb after its `%`, and returns its output. `remaining` is what the size limit leaves for that. */
  #verb(adapt: ArgumentAdapter, remaining: number, wrap: ArgumentWrapper): string {
    this.#badIndex = false;
    const flags = this.#flags();
    let minus = flags.includes('-');
    let afterIndex = this.#index();
    let errors = '';

    let width: number | undefined;
    if (this.#peek() === '*') {
      this.#offset++;
      width = this.#starArgument();
      if (width === undefined) errors += this.#recordBadVerb('%!(BADWIDTH)');
      if (width !== undefined && width < 0) {
        width = -width;
        minus = true;
      }
      afterIndex = false;
    } else {
      width = this.#number();
      if (afterIndex && width !== undefined) this.#badIndex = true;
    }

    let precision: number | undefined;
    // A dot at the very end is treated as the verb.
    if (this.#peek() === '.' && this.#offset + 1 < this.#format.length) {
      this.#offset++;
      if (afterIndex) this.#badIndex = true;
      afterIndex = this.#index();
      if (this.#peek() === '*') {
        this.#offset++;
        precision = this.#starArgument();
        if (precision === undefined || precision < 0) {
          precision = undefined;
          errors += this.#recordBadVerb('%!(BADPREC)');
        }
        afterIndex = false;
      } else {
        precision = this.#number() ?? 0;
      }
    }
    if (!afterIndex) this.#index();

    const code = this.#format.codePointAt(this.#offset);
    if (code === undefined) return errors + this.#recordBadVerb('%!(NOVERB)');
    const verb = String.fromCodePoint(code);
    this.#offset += verb.length;
    if (verb === '%') return `${errors}%`;
    if (this.#badIndex) return errors + this.#recordBadVerb(`%!${verb}(BADINDEX)`);
    if (this.#nextArg >= this.#args.length) return errors + this.#recordBadVerb(`%!${verb}(MISSING)`);
    const plus = flags.includes('+');
    const sharp = flags.includes('#');
    const spec: FormatSpec = {
      verb,
      plus: plus && verb !== 'v',
      minus,
      sharp: sharp && verb !== 'v',
      space: flags.includes(' '),
      zero: flags.includes('0') && !minus,
      width,
      precision,
      fieldNames: plus && verb === 'v',
      goSyntax: sharp && verb === 'v',
    };
    const index = this.#nextArg++;
    const text = formatValue(spec, adapt(verb, this.#args[index]), { badVerbs: this.#badVerbs, remaining });
    return errors + wrap(text, verb, index);
  }

  #flags(): string {
    const start = this.#offset;
    for (let flag = this.#peek(); flag !== '' && '+-# 0'.includes(flag); flag = this.#peek()) this.#offset++;
    return this.#format.slice(start, this.#offset);
  }

  /** Parses an index such as `[3]`, which selects the third argument next. Returns whether there was a valid one. */
  #index(): boolean {
    if (this.#peek() !== '[') return false;
    this.#indexed = true;
    const rest = this.#format.length - this.#offset;
    const end = rest < 3 ? -1 : this.#format.indexOf(']', this.#offset);
    const digits = end < 0 ? '' : this.#format.slice(this.#offset + 1, end);
    this.#offset = end < 0 ? this.#offset + 1 : end + 1;
    const isNumeric = /^[0-9]+$/.test(digits) && Number(digits) <= 10 * MAX_WIDTH;
    const index = Number(digits);
    if (isNumeric && index >= 1 && index <= this.#args.length) this.#nextArg = index - 1;
    else this.#badIndex = true;
    return isNumeric;
  }

  #starArgument(): number | undefined {
    const arg = this.#args[this.#nextArg];
    if (this.#nextArg < this.#args.length) this.#nextArg++;
    const number = arg instanceof Uint ? arg.value : arg;
    const fits = typeof number === 'number' && Number.isInteger(number) && Math.abs(number) <= MAX_WIDTH;
    return fits ? number : undefined;
  }

  /** As in Go, a number that is too long consumes the rest of the format. */
  #number(): number | undefined {
    const start = this.#offset;
    let number = 0;
    for (; /[0-9]/.test(this.#peek()); this.#offset++) {
      if (number > MAX_WIDTH) {
        this.#offset = this.#format.length;
        return undefined;
      }
      number = number * 10 + Number(this.#peek());
    }
    return this.#offset === start ? undefined : number;
  }

  #peek(): string {
    return this.#format.charAt(this.#offset);
  }

  #recordBadVerb(text: string): string {
    this.#badVerbs.push(text);
    return text;
  }
}
