import { ConfetdError, type ErrorPosition } from '../../lib/index.ts';
import { define, type FunctionContext, FunctionError, phraseOf, type TemplateFunction } from '../function.ts';
import { MissingLookups } from '../lookups.ts';
import { phrase, plain } from '../phrase.ts';
import type { Value } from '../values.ts';
import { fromPlain, toPlain } from './plain-data.ts';
import { describeThrown, type HelperSource, lineOfError, lineOfFunction } from './source.ts';

/** A function as a file exports it. */
export type HelperCode = (this: unknown, ...args: unknown[]) => unknown;

/** The helpers that have been called and haven't returned, innermost last. A render that is stopped leaves them here. */
export type CallStack = Helper[];

/** One of the user's functions. */
export class Helper {
  readonly name: string;
  /** Where it is defined. */
  readonly position: ErrorPosition;
  readonly function: TemplateFunction;
  readonly #code: HelperCode;
  readonly #source: HelperSource;
  readonly #stack: CallStack;

  constructor(name: string, code: HelperCode, source: HelperSource, stack: CallStack) {
    this.name = name;
    this.position = { file: source.path, line: lineOfFunction(source, code), column: 1 };
    this.function = {
      ...define(name, ['any...'], 'any', (context, ...args) =>
        this.#call(context, undefined, args.map(toPlain)),
      ),
      callPlain: (context, self, args) => this.#call(context, self, args),
    };
    this.#code = code;
    this.#source = source;
    this.#stack = stack;
  }

  /**
   * `self` and `args` are plain data.
   * @throws {FunctionError} With the file and the line, if the helper throws or returns something other than data.
   */
  #call(context: FunctionContext, self: unknown, args: unknown[]): Value {
    this.#stack.push(this);
    try {
      return fromPlain(context, this.#code.apply(self, args));
    } catch (error) {
      // These come from the body of a block.
      if (error instanceof ConfetdError || error instanceof MissingLookups) throw error;
      const place = `${this.position.file}:${lineOfError(this.#source, error) ?? this.position.line}`;
      const message = error instanceof FunctionError ? phraseOf(error) : describeThrown(error);
      throw new FunctionError(phrase`${plain(place)}: ${message}`, { cause: error });
    } finally {
      this.#stack.pop();
    }
  }
}
