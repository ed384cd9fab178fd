import { createHash } from 'node:crypto';
import type { Clock } from '../../src/lib/io/clock.ts';
import type { Random } from '../../src/lib/io/random.ts';
import type { Bcrypt } from '../../src/store/auth/bcrypt.ts';
import { Passwords } from '../../src/store/auth/passwords.ts';
import { SimpleTokens } from '../../src/store/auth/simple-tokens.ts';
import type { AuthProviders } from '../../src/store/auth/tokens.ts';

/** A fast fake of bcrypt, whose hashes have the same format. */
export class QuickBcrypt implements Bcrypt {
  /** Number of passwords that were checked. */
  checked = 0;

  async hash(password: string, cost: number): Promise<string> {
    return quickHash(password, cost);
  }

  async matches(password: string, hash: string): Promise<boolean> {
    this.checked++;
    return quickHash(password, Number(hash.slice(4, 6))) === hash;
  }
}

export function quickHash(password: string, cost = 10): string {
  const digest = createHash('sha512').update(password).digest('base64').replaceAll('+', '.');
  return `$2b$${String(cost).padStart(2, '0')}$${digest.slice(0, 53)}`;
}

export function quickAuthProviders(
  clock: Clock,
  random: Random,
  bcrypt: Bcrypt = new QuickBcrypt(),
): AuthProviders {
  return {
    tokens: new SimpleTokens({ clock, random, ttlMs: 300_000 }),
    passwords: new Passwords({ bcrypt, cost: 10, random, clock }),
    acceptsCertificates: true,
  };
}
