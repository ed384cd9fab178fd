import { type FunctionContext, FunctionError } from './function.js';
import { LookupTracker } from './lookups.js';
import { SkippedKeys } from './skipped-keys.js';
import type { KeyView, RenderContext, RenderResult } from './types.js';
import type { Value } from './values.js';

/** Number of steps between two checks of the deadline. */
const TICKS = 64;

/** One render: what the functions get from it, and its limits. Each template language has a class of its own. */
export abstract class RenderRun implements FunctionContext {
  abstract readonly language: FunctionContext['language'];
  readonly keys: KeyView;
  readonly env: RenderContext['env'];
  readonly lookups: LookupTracker;
  readonly skipped: SkippedKeys;
  readonly maxSize: number;
  readonly #context: RenderContext;
  /** Number of characters produced so far, whether or not they end up in the output. */
  #size = 0;
  #ticks = 0;

  constructor(context: RenderContext) {
    this.keys = context.keys;
    this.env = context.env;
    this.lookups = new LookupTracker(context.answers);
    this.skipped = new SkippedKeys(context.keys);
    this.maxSize = context.maxBytes;
    this.#context = context;
  }

  abstract include(name: string, data: Value): string;

  /** Throws the error of a limit that was exceeded. */
  protected abstract refuse(message: string): never;

  /** Returns what `produce` renders. `explain` makes an error of the template from what it has thrown. */
  complete(produce: () => string, explain: (error: unknown) => unknown): RenderResult {
    const { asked } = this.#context;
    try {
      const text = produce();
      // Earlier checks counted characters.
      if (text.length * 3 > this.maxSize && Buffer.byteLength(text) > this.maxSize)
        this.refuse(this.#tooLarge());
      const missing = this.lookups.missing();
      if (missing !== undefined) throw missing;
      return { text, warnings: this.skipped.warnings() };
    } catch (error) {
      // An error caused by placeholder results isn't an error of the template.
      throw this.lookups.missing() ?? explain(error);
    } finally {
      if (asked !== undefined) for (const lookup of this.lookups.used) asked(lookup);
    }
  }

  nowMs(name: string): number {
    this.#context.readTime?.(name);
    return this.#context.nowMs;
  }

  reserve(size: number): void {
    if (size > this.maxSize) throw new FunctionError(this.#tooLarge());
  }

  tick(): void {
    if (++this.#ticks % TICKS === 0) this.checkDeadline();
  }

  checkDeadline(): void {
    if (this.#context.monotonicMs() > this.#context.deadlineMs)
      this.refuse('the render exceeded its deadline: the template loops over too much data');
  }

  /** Counts characters that were printed. */
  printed(size: number): void {
    this.#size += size;
    if (this.#size > this.maxSize) this.refuse(this.#tooLarge());
  }

  #tooLarge(): string {
    return `the output exceeds its limit of ${this.maxSize} bytes`;
  }
}
