import type { Random } from './io/random.js';

/**
 * Returns the delay in milliseconds before attempt n + 1 (n starts at 0): it doubles up to a maximum, and half of it is
 * random.
 */
export function backoffMs(random: Random, attempt: number, firstMs = 50, maxMs = 5_000): number {
  const full = Math.min(maxMs, firstMs * 2 ** Math.min(attempt, 20));
  return full / 2 + (random.float() * full) / 2;
}
