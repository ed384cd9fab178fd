import { ConfetdError } from '../lib/index.ts';
import type { FileSyntax } from '../lib/syntax/index.ts';
import { byteLength, truncatedList } from '../lib/text/index.ts';
import { isStoredPair, possibleCauses, withKeys } from './error-keys.ts';
import { type FunctionContext, FunctionError } from './function.ts';
import { useWhole } from './key-copies.ts';
import { describeUnanswered, LookupTracker } from './lookups.ts';
import { MemoryBudget } from './memory-budget.ts';
import { MissingVariables, missingVariableOf } from './missing-variables.ts';
import { type Phrase, plain } from './phrase.ts';
import { describeSkipped, SkippedKeys } from './skipped-keys.ts';
import { checkValues, describeRefusal } from './syntax/check.ts';
import { GRAMMARS } from './syntax/grammars.ts';
import { Marks, type Origin } from './syntax/marks.ts';
import type { KeyView, RenderContext, RenderResult } from './types.ts';
import { isList, type KvPair, realValue, Traced, type Value } from './values.ts';

/** Number of steps between two checks of the deadline and the memory. */
const TICKS_PER_CHECK = 64;
/** A string or list longer than this triggers a check of the limits immediately. */
const LARGE_VALUE_LENGTH = 16_384;
const MAX_NAMED_TAGS = 10;

const SCRIPT: FileSyntax = { name: 'shell', reason: 'the template begins with the #! of a shell' };
const LINES: FileSyntax = { name: 'lines', reason: 'no other is known for this file', isUnknown: true };

/** The syntax of a file of which nothing is known but its template's text. */
export function syntaxOfSource(source: string): FileSyntax {
  return /^(?:\{\{[^}]*\}\}\s*)*#!.*\b(?:ba|da|a|k|z)?sh\b/.test(source) ? SCRIPT : LINES;
}

/** A tag of a template, as errors describe it. */
export interface Tag {
  /** The file, the line and the column. */
  readonly position: string;
  readonly code: string;
  error(message: Phrase): unknown;
}

/**
 * The state of one render: the context for its functions, and the enforcement of its limits on time, memory and output.
 * Each template language has a subclass.
 */
export abstract class RenderRun implements FunctionContext {
  abstract readonly language: FunctionContext['language'];
  readonly keys: KeyView;
  readonly env: RenderContext['env'];
  readonly lookups: LookupTracker;
  readonly skipped: SkippedKeys;
  readonly maxSize: number;
  readonly isSensitive: boolean;
  readonly marks: Marks;
  literals: readonly string[] = [];
  readonly #syntax: FileSyntax;
  readonly #context: RenderContext;
  readonly #memory: MemoryBudget | undefined;
  /** Number of characters produced so far, whether or not they end up in the output. */
  #size = 0;
  #ticks = 0;
  /** What the render is doing, for {@link withKeys}. An error leaves both as they were when it was thrown. */
  #args: readonly Value[] | undefined;
  #pair: KvPair | undefined;
  /** The last list that a function has returned, and the text that it was made from, as by `split`. */
  #list: Value;
  #listInput: string | undefined;
  #translateError = (error: unknown): unknown => error;
  /** Set once the render has failed for lack of a variable, and only goes on to find the others. */
  #missingVariables: MissingVariables | undefined;

  /** `source` is the text of the main template. */
  constructor(context: RenderContext, source: string) {
    this.#syntax = context.syntax ?? syntaxOfSource(source);
    context.onSyntax?.(this.#syntax);
    this.marks = new Marks(GRAMMARS[this.#syntax.name].harmless, () => ({
      position: this.position(),
      pair: this.#pair,
    }));
    this.keys = context.keys;
    this.env = context.env;
    this.lookups = new LookupTracker(context.lookupCache);
    this.skipped = new SkippedKeys(context.keys);
    this.maxSize = context.maxBytes;
    this.isSensitive = context.isSensitive === true;
    this.#context = context;
    this.#memory = context.memory && new MemoryBudget(context.memory, context.maxBytes);
  }

  abstract include(name: string, data: Value): string;

  /** Aborts the render because a limit was exceeded. The message must quote no value. */
  protected abstract abort(message: string): never;

  /** Returns the current position in the template, cheaply. */
  protected abstract position(): Origin['position'];

  protected abstract tagAt(position: Origin['position']): Tag;

  /** Returns the marked text for a tag that prints `text`, which is the text of `operand`. */
  print(text: string, operand: unknown, isRaw = false): string {
    const { marks } = this;
    this.countOutput(text.length);
    useWhole(realValue(operand));
    if (!(operand instanceof Traced))
      return isRaw || typeof operand === 'number' ? marks.own(text) : marks.value(text);
    let marked = marks.of(text, operand);
    // A tracer that has missed how a text was made must not change it.
    if (marked !== text && marks.fill(marked) !== text) marked = marks.value(text, 'mixed');
    return isRaw ? marks.raw(marked) : marked;
  }

  /** Returns the real text of the output, unless the file's reader would take a value for syntax. */
  protected checked(output: string): string {
    if (this.marks.isEmpty) return output;
    // Such an output lacks parts, and won't be used.
    if (this.#missingVariables !== undefined || this.lookups.missing() !== undefined) return '';
    const { text, refusals } = checkValues(this.marks.split(output), this.#syntax, this.language === 'go');
    const tags = new Map<unknown, Tag>();
    const refused = refusals.map((refusal) => {
      const { origin, source, text: value } = refusal.mark;
      const tag = tags.get(origin.position) ?? this.tagAt(origin.position);
      tags.set(origin.position, tag);
      const site = { input: source, pair: origin.pair, tag: tag.code };
      const error = (): ConfetdError => {
        const described = this.#translateError(
          tag.error(describeRefusal(refusal, this.#syntax, this.language)),
        );
        return withKeys(described, this, site) as ConfetdError;
      };
      return { tag: tag.position, text: value, keys: () => possibleCauses(this.keys, site), error };
    });
    if (refused[0] === undefined) return text;
    for (const value of refused) this.#context.onRefusal?.(value);
    const { code, message, summary, cause, position } = refused[0].error();
    const [, ...others] = new Set(refused.map(({ tag }) => tag));
    const suffix =
      others.length === 0 ? '' : `; values are also refused at ${truncatedList(others, MAX_NAMED_TAGS)}`;
    throw new ConfetdError(code, message + suffix, { cause, position, summary: summary && summary + suffix });
  }

  /**
   * Runs `produce` and checks its output. `translateError` converts whatever it throws to the engine's error.
   *
   * @throws {MissingLookups} Instead of any output or other error, if the result of a lookup was missing.
   */
  complete(produce: () => string, translateError: (error: unknown) => unknown): RenderResult {
    const { lookupCache, onLookup } = this.#context;
    this.#translateError = translateError;
    try {
      const text = produce();
      if (this.#missingVariables !== undefined) throw this.#missingVariables.toError();
      // Earlier checks counted UTF-16 code units, each of which can take up to three bytes.
      if (text.length * 3 > this.maxSize && byteLength(text) > this.maxSize)
        this.abort(this.#outputLimitMessage());
      // Callers keep the output in buffers, which V8's limit doesn't count.
      if (text.length > LARGE_VALUE_LENGTH) this.checkLimits();
      const missing = this.lookups.missing();
      if (missing !== undefined) throw missing;
      const { all: skipped } = this.skipped;
      const unanswered = lookupCache?.unanswered(this.lookups.used) ?? [];
      const warnings = unanswered.length === 0 ? [] : [describeUnanswered(unanswered)];
      if (skipped.size === 0) return { text, warnings };
      const { lines } = describeSkipped([...skipped.values()]);
      return { text, warnings: [...warnings, ...lines], skipped, invalidLists: this.skipped.invalidLists };
    } catch (error) {
      this.#memory?.release();
      // An error caused by placeholder results isn't an error of the template.
      throw this.lookups.missing() ?? this.#missingVariables?.toError() ?? this.#explained(error);
    } finally {
      if (onLookup !== undefined) for (const lookup of this.lookups.used) onLookup(lookup);
    }
  }

  /**
   * Must be called with the error of a statement. From the first missing environment variable on, it returns, and the
   * engine skips the statement, so that the render's error can name all such variables. Otherwise it throws the error.
   */
  skipOrThrow(error: unknown): void {
    if (this.#missingVariables !== undefined) this.#missingVariables.add(error);
    else if (missingVariableOf(error) === undefined) throw error;
    else this.#missingVariables = new MissingVariables(this.#explained(error));
    if (this.#missingVariables.isFull) throw error;
    this.checkLimits();
  }

  nowMs(name: string): number {
    this.#context.onTimeRead?.(name);
    return this.#context.nowMs;
  }

  reportMistake(message: string): void {
    throw new FunctionError(plain(message));
  }

  reserve(size: number): void {
    if (size > this.maxSize) throw new FunctionError(plain(this.#outputLimitMessage()));
  }

  tick(): void {
    if (++this.#ticks % TICKS_PER_CHECK === 0) this.checkLimits();
  }

  /** Must be called before each function, because a function may allocate a multiple of its arguments at once. */
  beforeCall(args: readonly Value[], literals: readonly string[] = []): void {
    this.literals = literals;
    let characters = 0;
    for (const arg of args) if (typeof arg === 'string') characters += arg.length;
    if (characters > LARGE_VALUE_LENGTH) this.checkLimits(characters);
    else this.tick();
    this.#args = args;
  }

  /** Must be called with the result of each function, so that values that double in a loop are stopped in time. */
  afterCall(result: Value): void {
    if (isList(result)) {
      this.#listInput = this.#input();
      this.#list = result;
    }
    this.#args = undefined;
    if (typeof result === 'string') this.reserve(result.length);
    if ((typeof result === 'string' || isList(result)) && result.length > LARGE_VALUE_LENGTH)
      this.checkLimits();
  }

  /** Must be called before each iteration of a loop. Returns the argument for {@link afterIteration}. */
  beforeIteration(item: Value): KvPair | undefined {
    this.tick();
    const outer = this.#pair;
    if (isStoredPair(item)) this.#pair = item;
    return outer;
  }

  afterIteration(outer: KvPair | undefined): void {
    this.#pair = outer;
  }

  /** Checks the deadline and the memory. For `characters`, see {@link MemoryBudget.check}. */
  checkLimits(characters = 0): void {
    const exceeded =
      this.#context.monotonicMs() > this.#context.deadlineMs
        ? 'the render exceeded its deadline: the template loops over too much data'
        : this.#memory?.check(characters);
    if (exceeded === undefined) return;
    // The current key isn't at fault, and would be another one at each retry.
    this.#args = undefined;
    this.#pair = undefined;
    this.abort(exceeded);
  }

  /** Counts characters that were printed. */
  countOutput(size: number): void {
    this.#size += size;
    if (this.#size > this.maxSize) this.abort(this.#outputLimitMessage());
  }

  #explained(error: unknown): unknown {
    return withKeys(this.#translateError(error), this, { input: this.#input(), pair: this.#pair });
  }

  /** The text behind the running function's first argument, if the template spells out all other arguments. */
  #input(): string | undefined {
    const [first, ...others] = this.#args ?? [];
    if (!others.every((arg) => typeof arg === 'string' && this.literals.includes(arg))) return undefined;
    if (typeof first === 'string') return first;
    return first === this.#list ? this.#listInput : undefined;
  }

  #outputLimitMessage(): string {
    return `the output exceeds its limit of ${this.maxSize} bytes`;
  }
}
