import type { Prng } from '../../../src/lib/prng.js';

/** How messages travel. Probabilities apply to one message or one batch. */
export interface Weather {
  readonly loss: number;
  readonly duplication: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Probability that a message takes longer, as after retransmissions, and the maximum factor. */
  readonly straggling: number;
  readonly straggleFactor: number;
  /** Whether messages travel independently. Otherwise those of one connection arrive in order. */
  readonly reordering: boolean;
  /** Probabilities that the connection breaks at a part of a snapshot, and that a byte of the part is changed. */
  readonly cutTransfer: number;
  readonly corruptTransfer: number;
}

export const FAIR: Weather = {
  loss: 0,
  duplication: 0,
  minDelayMs: 0.2,
  maxDelayMs: 2,
  straggling: 0,
  straggleFactor: 10,
  reordering: false,
  cutTransfer: 0,
  corruptTransfer: 0,
};

export function travelMs(weather: Weather, prng: Prng): number {
  return weather.straggling > 0 && prng.chance(weather.straggling)
    ? lateMs(weather, prng)
    : weather.minDelayMs + prng.float() * (weather.maxDelayMs - weather.minDelayMs);
}

/** Delay of a late message, or of the second copy of a message. */
export function lateMs({ maxDelayMs, straggleFactor }: Weather, prng: Prng): number {
  return maxDelayMs * (1 + (straggleFactor - 1) * prng.float());
}
