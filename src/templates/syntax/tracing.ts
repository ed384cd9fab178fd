// Follows the template's own text through functions, so that in `printf "listen %s;" port` only the port is checked.
// Functions get real values. A tracer then builds the same result from the marked texts of the arguments.

import { sprintf } from '../fmt/printf.ts';
import { FunctionError } from '../function.ts';
import { coerceForVerb, toText } from '../functions/print.ts';
import { PURE_FUNCTIONS } from '../functions/registry.ts';
import { argumentUse } from '../key-copies.ts';
import { phrase } from '../phrase.ts';
import type { RenderRun } from '../render-run.ts';
import { Float64, isList, isMap, newMap, type Operand, Traced, type Value } from '../values.ts';
import type { Encoder } from './place.ts';

/** What is known about each argument; undefined for one that is a plain value. */
type Traces = readonly (Traced | undefined)[];

interface Call {
  readonly run: RenderRun;
  readonly args: readonly Value[];
  readonly traces: Traces;
  readonly result: Value;
  /** Calls the function again. */
  readonly invoke: (args: readonly Value[]) => Value;
}
type Tracer = (call: Call) => Operand;

export type TracingCall<Run> = (run: Run, args: readonly Value[], traces: Traces | undefined) => Operand;

/** Returns a function that also traces its result. `name` is undefined for a helper, of which nothing is known. */
export function tracing<Run extends RenderRun>(
  name: string | undefined,
  fn: (run: Run, args: readonly Value[]) => Value,
): TracingCall<Run> {
  if (name === 'include' || name === 'executeTemplate')
    return (run, [file, data], traces) =>
      included(run, fn(run, [file, (traces?.[1] ?? data) as Value]) as string);
  const tracer = TRACERS.get(name ?? '');
  const isPure = PURE_FUNCTIONS.has(name ?? '') && name !== 'printf' && name !== 'escape';
  const use = argumentUse(name);
  return (run, args, traces = NONE) => {
    use(args);
    const result = fn(run, args);
    if (
      isPure &&
      traces.length > 0 &&
      areOwn(args, traces) &&
      (tracer === undefined || typeof result === 'string')
    )
      return asOwn(run, result);
    if (tracer !== undefined) return tracer({ run, args, traces, result, invoke: (other) => fn(run, other) });
    if (typeof result === 'string') rejectEscapes(run, traces);
    return result;
  };
}

const NONE: Traces = [];

function isScalar(value: Value): boolean {
  return (
    typeof value === 'number' ||
    typeof value === 'boolean' ||
    typeof value === 'bigint' ||
    value instanceof Float64
  );
}

function areOwn(args: readonly Value[], traces: Traces): boolean {
  return args.every((arg, at) => traces[at]?.isOwn ?? isScalar(arg));
}

/** For a result that was computed from the template's own text alone. */
function asOwn(run: RenderRun, result: Value): Operand {
  const shadowOf = (value: Value): Operand => {
    run.tick();
    if (typeof value === 'string') return Traced.own(value);
    if (isList(value)) return value.map(shadowOf) as Value;
    return isMap(value)
      ? newMap(Object.entries(value).map(([key, item]) => [key, shadowOf(item) as Value]))
      : value;
  };
  const shadow = shadowOf(result);
  return isList(result) || isMap(result) ? new Traced(result, shadow as Value, true) : shadow;
}

/** A text is encoded only when the output is complete, so a function that isn't traced would get it unencoded. */
function rejectEscapes({ marks }: RenderRun, traces: Traces): void {
  for (const trace of marks.isEmpty ? NONE : traces) {
    if (trace?.isOwn !== false || typeof trace.shadow !== 'string') continue;
    if (marks.split(trace.shadow).some((part) => typeof part !== 'string' && part.kind === 'escape'))
      throw new FunctionError(
        phrase`the result of escape depends on its place in the file, so it can only be printed: apply escape last, or use an encoder such as toJson`,
      );
  }
}

function included({ marks }: RenderRun, output: string): Traced {
  const marked = marks.map(output, (text, mark) => (mark ? marks.add({ ...mark, isIncluded: true }) : text));
  return new Traced(marks.fill(output), marked);
}

/** A tracer for a function that returns text. `marked` returns the marked text of a value, by default of an argument. */
function composing(compose: (call: Call, marked: (at: number) => string) => string): Tracer {
  return (call) => {
    const { run, args, traces, result } = call;
    return new Traced(
      result,
      compose(call, (at) =>
        run.marks.of(typeof args[at] === 'string' ? args[at] : toText(run, args[at]), traces[at]),
      ),
    );
  };
}

const print = composing(
  ({ args, invoke }, marked) => invoke(args.map((arg, at) => (isScalar(arg) ? arg : marked(at)))) as string,
);

const printf = composing(({ run, args: [format, ...args], traces, result }, marked) => {
  const { marks, language, maxSize } = run;
  if (traces[0] === undefined) return marks.value(result as string, 'mixed');
  // Formatting again is slow, and changes nothing if no argument has a placeholder.
  const isPlain = (arg: Value, at: number): boolean =>
    isScalar(arg) || (typeof arg === 'string' && marks.isHarmless(arg) && !traces[at + 1]);
  if (traces[0].isOwn && args.every(isPlain) && !/%[^a-z]*[cq]|\0/.test(format as string))
    return result as string;
  return sprintf(
    traces[0].isOwn ? marks.own(format as string) : marked(0),
    args,
    language === 'go' ? undefined : coerceForVerb,
    maxSize,
    (text, verb, at) => {
      const arg = args[at];
      if (traces[at + 1]?.isOwn || (isScalar(arg) && !'cqU'.includes(verb))) return marks.own(text);
      if (typeof arg !== 'string') return marks.value(text);
      if (verb === 'q') return marks.value(text, 'quote', arg);
      // Padding belongs to the template.
      const start = 'sv'.includes(verb) ? text.indexOf(arg) : -1;
      const padding = text.slice(0, start) + text.slice(start + arg.length);
      if (start < 0 || padding.trim() !== '') return marks.value(text, 'value', arg);
      return text.slice(0, start) + marked(at + 1) + text.slice(start + arg.length);
    },
  ).text;
});

const join = composing(({ run, args: [list], traces, invoke }, marked) => {
  const shadows = traces[0]?.shadow as readonly Operand[] | undefined;
  const items = (list as readonly Value[]).map((item, at) =>
    typeof item === 'string' ? run.marks.of(item, shadows?.[at]) : item,
  );
  return invoke([items, marked(1)]) as string;
});

const replace = composing(({ run: { marks }, args, traces }, marked) => {
  const [, from, to, limit] = args as [string, string, string, number];
  let left = limit < 0 ? Number.POSITIVE_INFINITY : limit;
  const markedTo = marked(2);
  // Only the template's own punctuation divides a value.
  const divides = traces[2] !== undefined && /[^\w./:-]/.test(to);
  return marks.map(marked(0), (text, mark) => {
    const all = text.split(from);
    const count = Math.max(0, Math.min(left, all.length - 1));
    left -= count;
    const parts = [...all.slice(0, count), all.slice(count).join(from)];
    if (mark === undefined) return parts.join(markedTo);
    return divides
      ? parts.map((part) => marks.changed(mark, part)).join(markedTo)
      : marks.changed(mark, parts.join(to));
  });
});

const indent = composing(({ run: { marks }, args: [spaces, text], result }, marked) => {
  const pad = text === '' ? '' : ' '.repeat(Math.max(0, spaces as number));
  const lines = marks.map(marked(1), (part, mark) => {
    const indented = part.replaceAll('\n', `\n${pad}`);
    return mark ? marks.add({ ...mark, text: indented, indent: mark.indent + pad.length }) : indented;
  });
  const hasBreak = (result as string).length > pad.length + marks.fill(lines).length;
  return (hasBreak ? '\n' : '') + pad + lines;
});

/** For a function that returns a part of its argument at `at`, or changes each character by itself. */
function derived(at: number, derive: (call: Call, marked: string, text: string) => string): Tracer {
  const tracer = composing((call, marked) => derive(call, marked(at), call.args[at] as string));
  return (call) => (call.traces[at] === undefined ? call.result : tracer(call));
}

const substring = (at: number): Tracer =>
  derived(at, ({ run: { marks }, result }, marked, text) => {
    const part = result as string;
    const start = text.indexOf(part);
    const isUnique = start >= 0 && !text.includes(part, start + 1);
    return isUnique ? marks.slice(marked, start, start + part.length) : marks.value(part, 'mixed');
  });
const eachCharacter = derived(0, ({ run, invoke }, marked) =>
  run.marks.transform(marked, (text) => invoke([text]) as string),
);

const split: Tracer = ({ run, args, traces, result }) => {
  if (traces[0] === undefined) return result;
  if (areOwn(args, traces)) return asOwn(run, result);
  const { marks } = run;
  const items = [''];
  for (const part of marks.split(marks.of(args[0] as string, traces[0])))
    for (const [at, text] of (typeof part === 'string' ? part : part.text).split(args[1] as string).entries())
      items.push(
        (at === 0 ? items.pop() : '') + (typeof part === 'string' ? text : marks.changed(part, text)),
      );
  // The items differ where a separator lies across two parts.
  const shadows = (result as readonly string[]).map((item, at) => {
    const marked = items[at] ?? '';
    return new Traced(item, marks.fill(marked) === item ? marked : marks.value(item, 'mixed'));
  });
  return new Traced(result, shadows as unknown as Value);
};

/** For a function that builds its result from the characters of its arguments from `first` on, in an unknown way. */
const mixing =
  (first: number): Tracer =>
  ({ run, args, traces, result }) => {
    const { marks } = run;
    rejectEscapes(run, traces);
    if (!traces.slice(first).some(Boolean)) return result;
    const parts = args.flatMap((arg, at) =>
      at >= first && typeof arg === 'string' ? marks.split(marks.of(arg, traces[at])) : [],
    );
    // Names, paths, indentation and a replacement's `$1` make no statement around a value.
    const own = parts
      .filter((part) => typeof part === 'string')
      .join('')
      .replace(/\$(?:\w+|\{\w+\})/g, '');
    if (/^(?:[\w./:-]*|\s*)$/.test(own)) return result;
    const values = parts.flatMap((part) => (typeof part === 'string' ? [] : part.text));
    const text = result as string;
    return new Traced(
      text,
      values.length === 0 ? marks.own(text) : marks.value(text, 'mixed', values.join(' ')),
    );
  };

const encoding = (encoder: Encoder | 'escape'): Tracer =>
  composing(({ run, args: [source], traces, result }) => {
    rejectEscapes(run, traces);
    return run.marks.value(
      result as string,
      encoder,
      typeof source === 'string' ? source : (result as string),
    );
  });

/** For a function that returns an argument. If a plain value equals the template's text, it may be the plain one. */
const choice: Tracer = ({ result, args, traces }) => {
  const candidates = args.flatMap((arg, at) => (arg === result ? [traces[at]] : []));
  return candidates.includes(undefined)
    ? result
    : (candidates.find((one) => !one?.isOwn) ?? candidates[0] ?? result);
};
/** A stored value that equals the default gives a file that the template would also give without it. */
const fallback =
  (at: number): Tracer =>
  ({ result, args, traces }) =>
    (args[at] === result ? traces[at] : undefined) ?? result;

/** For a function that only moves items: it runs again on the shadows. `isItem` tells texts that are items from names. */
function moving(isItem: (at: number, count: number) => boolean = () => false): Tracer {
  return (call) => {
    const { args, traces, result, invoke } = call;
    if (typeof args[0] === 'string' && typeof result === 'string' && args.length > 1 && isScalar(args[1]))
      return substring(0)(call);
    const shadows = args.map((arg, at) => {
      const trace = traces[at];
      if (typeof arg !== 'string') return trace?.shadow ?? arg;
      return trace?.value === arg && isItem(at, args.length) ? (trace as unknown as Value) : arg;
    });
    if (shadows.every((shadow, at) => shadow === args[at])) return result;
    return Traced.of(result, invoke(shadows), areOwn(args, traces));
  };
}

/** For a function that filters the list or map that is its last argument. */
const filtering: Tracer = (call) => {
  const [args, traces] = [call.args.slice(-1), call.traces.slice(call.args.length - 1)];
  const [shadow, { result }] = [traces[0]?.shadow, call];
  if (!isMap(result) || !isMap(shadow)) return selecting({ ...call, args, traces });
  return new Traced(result, newMap(Object.keys(result).map((name) => [name, shadow[name]] as const)));
};

/** For a function that leaves each text of its argument in its place, or replaces it with a number or a boolean. */
const keepingTexts: Tracer = ({ traces: [trace], result }) =>
  Traced.of(result, typeof result === 'string' ? trace : trace?.shadow, trace?.isOwn);

/** For a function that sorts or filters a list by its texts. */
const selecting: Tracer = ({ args: [list], traces: [trace], result }) => {
  if (trace === undefined) return result;
  const shadows = new Map<Value, Operand>();
  for (const [at, item] of (list as readonly Value[]).entries()) {
    const shadow = (trace.shadow as readonly Operand[])[at];
    if (!shadows.has(item) || !(shadow instanceof Traced)) shadows.set(item, shadow);
  }
  return new Traced(
    result,
    (result as readonly Value[]).map((item) => (shadows.get(item) ?? item) as Value),
  );
};

const TRACERS: ReadonlyMap<string, Tracer> = new Map(
  Object.entries({
    'print println': print,
    printf,
    join,
    replace,
    'indent nindent': indent,
    'trim trimPrefix trimSuffix': substring(0),
    trunc: substring(1),
    'toUpper toLower upper lower nospace': eachCharacter,
    split,
    'title base dir repeat snakecase kebabcase camelcase': mixing(0),
    'regexFind regexReplaceAll': mixing(1),
    raw: composing(({ run }, marked) => run.marks.raw(marked(0))),
    escape: encoding('escape'),
    quote: encoding('quote'),
    squote: encoding('squote'),
    shquote: encoding('shquote'),
    html: encoding('html'),
    js: encoding('js'),
    'toJson toJSON toPrettyJson': encoding('toJson'),
    'toYaml toYAML': encoding('toYaml'),
    toTOML: encoding('toTOML'),
    'default ifAbsent coalesce ternary required and or toString': choice,
    'getv getenv envOrDefault keyOrDefault': fallback(1),
    validGetv: fallback(2),
    'list append': moving(() => true),
    'dict map': moving((at) => at % 2 === 1),
    dig: moving((at, count) => at === count - 2),
    'concat merge reverse values pluck first last index slice': moving(),
    'uniq without compact sortAlpha sortByLength': selecting,
    where: filtering,
    typed: keepingTexts,
  }).flatMap(([names, tracer]) => names.split(' ').map((name) => [name, tracer] as const)),
);
