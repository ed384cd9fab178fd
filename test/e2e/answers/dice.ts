import { Prng } from '../../../src/store/raft/prng.ts';

/** The random choices of a seed. */
export class Dice extends Prng {
  pick<T>(items: readonly T[]): T {
    return items[this.below(items.length)] as T;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const left = [...items];
    return items.flatMap(() => left.splice(this.below(left.length), 1));
  }
}
