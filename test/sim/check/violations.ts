import type { Trace } from '../trace.ts';

/** A violation of a safety or liveness invariant. */
export interface Violation {
  /** The invariant, always in the same words, so that violations can be grouped. */
  readonly invariant: string;
  readonly detail: string;
}

/** A run ends with its first violation, because later ones may only be consequences. */
export class Violations {
  readonly #trace: Trace;
  #first: Violation | undefined;
  #onFound = (): void => {};
  /** Resolves at the first violation. */
  readonly found = new Promise<void>((resolve) => {
    this.#onFound = resolve;
  });

  constructor(trace: Trace) {
    this.#trace = trace;
  }

  get first(): Violation | undefined {
    return this.#first;
  }

  add(invariant: string, detail: string): void {
    this.#trace.add('!', `${invariant}: ${detail}`);
    this.#first ??= { invariant, detail };
    this.#onFound();
  }
}
