import type { Timer } from '../../../lib/io/index.ts';
import type { Invocation } from '../invocation/command.ts';
import { hostLines } from './host-lines.ts';
import { isDone } from './judge.ts';
import type { HostResult } from './report.ts';

/** Most waits end within this time after a failure, and their result then shows it. Failures that arrive meanwhile share lines. */
const DELAY_MS = 2_000;

/** Prints each host's failure once, while a wait or a drain goes on for other hosts. */
export class EarlyFailures {
  readonly #deps: Invocation['deps'];
  readonly #seen = new Set<string>();
  #unprinted: HostResult[] = [];
  #timer: Timer | undefined;

  constructor({ deps }: Invocation) {
    this.#deps = deps;
  }

  /** `answered` has the results of all hosts that have answered so far. */
  onResults(answered: readonly HostResult[]): void {
    for (const result of answered) {
      if (isDone(result) || this.#seen.has(result.name)) continue;
      this.#seen.add(result.name);
      this.#unprinted.push(result);
      this.#timer ??= this.#deps.clock.schedule(DELAY_MS, () => this.#print());
    }
  }

  /** Must be called when the wait ends. */
  close(): void {
    this.#timer?.cancel();
  }

  #print(): void {
    void this.#deps.stderr(`${hostLines(this.#unprinted)}still waiting for the other hosts\n`);
    this.#unprinted = [];
    this.#timer = undefined;
  }
}
