import type { Random } from './io/random.ts';

/** The limits of an exponential backoff. */
export interface Backoff {
  /** Delay before the first retry. */
  readonly initialMs: number;
  readonly maxMs: number;
}

/**
 * Returns the delay in milliseconds before a retry; `retries` is the number of earlier retries. The delay doubles with
 * each retry, up to `maxMs`. With `jitter`, it is a random time between half and all of that, so that hosts that failed
 * together don't retry together.
 */
export function backoffMs(
  retries: number,
  { initialMs, maxMs }: Backoff,
  jitter?: Pick<Random, 'float'>,
): number {
  const full = Math.min(maxMs, initialMs * 2 ** Math.min(retries, 30));
  return jitter === undefined ? full : full / 2 + (jitter.float() * full) / 2;
}
