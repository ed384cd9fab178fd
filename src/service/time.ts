import type { Clock } from '../io/clock.js';

export interface Limit {
  /** Aborts when the time is up, or with the outer signal, if there is one. */
  readonly signal: AbortSignal;
  cancel(): void;
}

export function limitTo(ms: number, clock: Clock, outer?: AbortSignal): Limit {
  const controller = new AbortController();
  const timer = clock.schedule(ms, () => controller.abort());
  const signal = outer === undefined ? controller.signal : AbortSignal.any([controller.signal, outer]);
  return { signal, cancel: () => timer.cancel() };
}

/** Formats a duration for a sentence, such as `0.2 s`. */
export function seconds(ms: number): string {
  return `${Number((ms / 1000).toFixed(ms < 95 ? 2 : 1))} s`;
}
