import { ConfetdError, type ErrorPosition } from '../../lib/index.ts';
import { define, FunctionError, type PlainCall, phraseOf, type TemplateFunction } from '../function.ts';
import { MissingLookups } from '../lookups.ts';
import { phrase, plain } from '../phrase.ts';
import { fromPlain, toPlain } from './plain-data.ts';
import { describeThrown, type HelperSource, lineOfError, lineOfFunction } from './source.ts';

/** A function as a file exports it. */
export type HelperCode = (this: unknown, ...args: unknown[]) => unknown;

/** The helpers that have been called and haven't returned, innermost last. A render that is stopped leaves them here. */
export type CallStack = Helper[];

/** One of the user's functions. */
export interface Helper extends TemplateFunction {
  /** Where it is defined. */
  readonly position: ErrorPosition;
}

/** A call throws a FunctionError with the file and the line, if the code throws or returns something other than data. */
export function createHelper(name: string, code: HelperCode, source: HelperSource, stack: CallStack): Helper {
  const position = { file: source.path, line: lineOfFunction(source, code), column: 1 };
  const callPlain: PlainCall = (context, self, args) => {
    stack.push(helper);
    try {
      return fromPlain(context, code.apply(self, args));
    } catch (error) {
      // These come from the body of a block.
      if (error instanceof ConfetdError || error instanceof MissingLookups) throw error;
      const place = `${position.file}:${lineOfError(source, error) ?? position.line}`;
      const message = error instanceof FunctionError ? phraseOf(error) : describeThrown(error);
      throw new FunctionError(phrase`${plain(place)}: ${message}`, { cause: error });
    } finally {
      stack.pop();
    }
  };
  const helper: Helper = {
    ...define(name, ['any...'], 'any', (context, ...args) =>
      callPlain(context, undefined, args.map(toPlain)),
    ),
    callPlain,
    position,
  };
  return helper;
}
