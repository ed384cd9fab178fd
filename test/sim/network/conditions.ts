import type { Prng } from '../../../src/store/raft/prng.ts';

/** The delays and faults of the network. Probabilities apply to one message or one batch. */
export interface NetworkConditions {
  readonly loss: number;
  readonly duplication: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  /** Probability that a message takes longer, as after retransmissions, and the maximum factor. */
  readonly delaySpike: number;
  readonly delaySpikeFactor: number;
  /** Whether messages are delayed independently. Otherwise those of one connection arrive in order. */
  readonly reordering: boolean;
  /** Probabilities that the connection breaks at a part of a snapshot, and that a byte of the part is changed. */
  readonly snapshotInterruption: number;
  readonly snapshotCorruption: number;
}

export const RELIABLE: NetworkConditions = {
  loss: 0,
  duplication: 0,
  minDelayMs: 0.2,
  maxDelayMs: 2,
  delaySpike: 0,
  delaySpikeFactor: 10,
  reordering: false,
  snapshotInterruption: 0,
  snapshotCorruption: 0,
};

export function randomDelayMs(conditions: NetworkConditions, prng: Prng): number {
  return conditions.delaySpike > 0 && prng.chance(conditions.delaySpike)
    ? spikeDelayMs(conditions, prng)
    : conditions.minDelayMs + prng.float() * (conditions.maxDelayMs - conditions.minDelayMs);
}

/** Delay of a late message, or of the second copy of a message. */
export function spikeDelayMs({ maxDelayMs, delaySpikeFactor }: NetworkConditions, prng: Prng): number {
  return maxDelayMs * (1 + (delaySpikeFactor - 1) * prng.float());
}
