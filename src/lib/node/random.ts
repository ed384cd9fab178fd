import { randomInt } from 'node:crypto';
import type { Random } from '../io/random.ts';

/** Random numbers from the kernel. */
export class NodeRandom implements Random {
  uint32(): number {
    // Unlike randomBytes, this draws from a buffer, and doesn't call OpenSSL for each number.
    return randomInt(0x1_0000_0000);
  }

  float(): number {
    return this.uint32() / 0x1_0000_0000;
  }
}
