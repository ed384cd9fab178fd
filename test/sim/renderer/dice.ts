import { Prng } from '../../../src/store/raft/prng.ts';

/** A generator with the draws that the simulation needs. */
export class Dice extends Prng {
  pick<T>(choices: readonly T[]): T {
    return choices[this.below(choices.length)] as T;
  }

  /** A duration from `minMs` to `maxMs`, of which each order of magnitude is equally likely. */
  duration(minMs: number, maxMs: number): number {
    return minMs * (maxMs / minMs) ** this.float();
  }
}
