import { types } from 'node:util';
import type { PlainCall } from '../../function.ts';
import { fromPlain, toPlain } from '../../helpers/plain-data.ts';
import { useField, useWhole } from '../../key-copies.ts';
import { HelperInputs } from '../../syntax/helper-inputs.ts';
import { isMap, type Operand, realValue, Traced } from '../../values.ts';
import { fieldOf, holderOf, Scope, type TracedData, toValue, WithArguments } from './data.ts';
import { Directory } from './directory.ts';
import { Handlebars } from './parse.ts';
import type { HandlebarsRun, Options, Program } from './run.ts';

/** What a helper may pass to `options.fn` and `options.inverse` after the context. */
interface PartOptions {
  readonly data?: Readonly<Record<string, unknown>>;
  readonly blockParams?: readonly unknown[];
}

/** The variables of a loop, which a block helper can read and set. */
const LOOP_VARIABLES = ['index', 'key', 'first', 'last'];

/**
 * Calls one of the user's helpers as Handlebars would, but with plain data. `this` is the context. A last argument
 * `options` is only added for a block or for `name=value` arguments, so that the same helper works in Go templates.
 */
export function callHelper(
  run: HandlebarsRun,
  { name, call }: { readonly name: string; readonly call: PlainCall },
  args: readonly TracedData[],
  { hash, data, fn, inverse }: Options,
  isBlock: boolean,
): Operand {
  const { scope } = run;
  const inputs = isBlock ? new HelperInputs(run) : undefined;
  const plain = (traced: TracedData): unknown => {
    const value = toValue(realValue(traced), () => run.tick());
    inputs?.addArgument(value, traced);
    return toPlain(value);
  };
  const self = lazyPlain(run, scope, plain);
  let failure: Error | undefined;
  const part =
    (program: Program) =>
    (context: unknown = self, options: PartOptions = {}): string => {
      // A function that isn't in strict mode gets a text as an object.
      const isSame = (types.isBoxedPrimitive(context) ? context.valueOf() : context) === self;
      const inner = isSame ? scope : new Scope(fromPlain(run, context), scope);
      const frame = Object.assign(Handlebars.createFrame(data), fromPlain(run, loopVariables(options.data)));
      const blockParams = (options.blockParams ?? []).map((param) => fromPlain(run, param));
      try {
        run.tick();
        const marked = run.nested(program, inner, { data: frame, blockParams });
        return inputs?.addBody(marked) ?? marked;
      } catch (error) {
        failure ??= run.withPosition(error);
        throw failure;
      }
    };

  run.callee = name;
  const plainArgs = args.map((arg) => plain(arg));
  const named = Object.entries(hash).map(([key, value]) => [key, plain(value)] as const);
  if (isBlock || named.length > 0) {
    const parts = isBlock && { fn: part(fn), inverse: part(inverse) };
    plainArgs.push({ name, hash: Object.fromEntries(named), data: loopVariables(data), ...parts });
  }
  run.beforeCall([]);
  const result = call(run, self, plainArgs);
  // A helper that catches the error of its block must not turn it into a wrong file.
  if (failure !== undefined) throw failure;
  run.afterCall(result);
  run.callee = '';
  return inputs && typeof result === 'string' ? new Traced(result, inputs.mark(result)) : result;
}

function loopVariables(data: object = {}): object {
  return Object.fromEntries(Object.entries(data).filter(([name]) => LOOP_VARIABLES.includes(name)));
}

/** Converts each field when it is read: most helpers ignore `this`, which at the top level stands for all keys. */
function lazyPlain(
  run: HandlebarsRun,
  { data, trace }: Scope,
  plain: (data: TracedData) => unknown,
): unknown {
  if (!(data instanceof Directory || data instanceof WithArguments || isMap(data)))
    return plain(trace ?? data);
  const field = (name: string | symbol): unknown => {
    if (typeof name !== 'string') return undefined;
    useField(holderOf(data, name), name);
    return plain(fieldOf(data, name));
  };
  return new Proxy(
    {},
    {
      get: (target, name) => field(name) ?? Reflect.get(target, name),
      has: (_, name) => field(name) !== undefined,
      ownKeys: () => {
        useWhole(data);
        return Object.keys(toValue(data, () => run.tick(), 'map') ?? {});
      },
      getOwnPropertyDescriptor(_, name) {
        const value = field(name);
        return value === undefined ? undefined : { value, enumerable: true, configurable: true };
      },
    },
  );
}
