import { createHmac, timingSafeEqual } from 'node:crypto';
import { ConfetdError, etcdError } from '../../lib/index.ts';
import type { Clock, Random } from '../../lib/io/index.ts';
import { type Bcrypt, MAX_BCRYPT_COST, MIN_BCRYPT_COST } from './bcrypt.ts';
import { FairQueue, type LoginClient } from './fair-queue.ts';

/** Bcrypt ignores the rest of a longer password. */
const MAX_PASSWORD_BYTES = 72;

/** A well-formed salt and hash that match no password, for users who don't exist. */
const DUMMY_SALT_AND_HASH = `${'N'.repeat(21)}u${'N'.repeat(31)}`;

/** Decodes the base64 hash of a request into the form that the state stores. */
export function decodeHash(base64: string): Buffer {
  const hash = Buffer.from(base64, 'base64');
  if (hash.toString('base64') !== base64) throw etcdError('noPassword');
  return hash;
}

export interface PasswordsOptions {
  readonly bcrypt: Bcrypt;
  readonly cost: number;
  readonly random: Random;
  readonly clock: Clock;
}

/** Hashes and verifies passwords, and caches successful verifications. */
export class Passwords {
  readonly #bcrypt: Bcrypt;
  readonly #cost: number;
  readonly #queue: FairQueue;
  readonly #random: Random;
  /** Random HMAC key of the digests below, so that they can't be attacked offline without it. */
  #hmacKey: Buffer | undefined;
  /** By user: a digest of the last verified password together with its hash. */
  readonly #verified = new Map<string, Buffer>();
  /**
   * Verifications in progress, by digest and address. They are shared, because many clients may log in as one user at
   * once.
   */
  readonly #checks = new Map<string, Promise<boolean>>();

  constructor({ bcrypt, cost, random, clock }: PasswordsOptions) {
    this.#bcrypt = bcrypt;
    this.#cost = cost;
    this.#random = random;
    this.#queue = new FairQueue(clock);
  }

  /** Returns the hash in base64, as requests contain it. */
  async hash(user: string, password: string): Promise<string> {
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES)
      throw new ConfetdError('unknown', `bcrypt: password length exceeds ${MAX_PASSWORD_BYTES} bytes`);
    const hash = await this.#queue.run({ address: '', user }, () => this.#bcrypt.hash(password, this.#cost));
    return Buffer.from(hash).toString('base64');
  }

  /**
   * Returns a promise that rejects like {@link check} if the client's queue is full, otherwise undefined. It takes the
   * same time whether or not the user exists.
   */
  rejectIfOverloaded(
    client: LoginClient,
    hash: Buffer | undefined,
    password: string,
  ): Promise<never> | undefined {
    if (!this.#queue.isFullFor(client)) return undefined;
    const digest = this.#digest(client.user, this.#hashOrDummy(hash), password);
    const needsNoWork = this.#isCached(client.user, digest) || this.#checks.has(checkKey(digest, client));
    return needsNoWork ? undefined : this.#queue.rejectLater();
  }

  /**
   * Verifies a password; returns synchronously if it is cached. Without a hash the result is false but takes just as
   * long, so that timing doesn't reveal which users exist.
   * @throws `failed_precondition` if the hash's cost is too high; rejects with etcd's `tooManyRequests`.
   */
  check(client: LoginClient, hash: Buffer | undefined, password: string): boolean | Promise<boolean> {
    const { user } = client;
    const cost = parseCost(hash);
    if (cost !== undefined && cost > MAX_BCRYPT_COST) {
      throw new ConfetdError(
        'failed_precondition',
        `confetd: the password was hashed with a bcrypt cost of ${cost}, and confetd checks at most ${MAX_BCRYPT_COST}: set it again`,
      );
    }
    const expected = this.#hashOrDummy(hash);
    const digest = this.#digest(user, expected, password);
    if (this.#isCached(user, digest)) return true;
    const key = checkKey(digest, client);
    return this.#checks.getOrInsertComputed(key, () =>
      this.#queue
        .run(client, async () => {
          // The same password may have been verified for another address while this task was queued.
          if (this.#isCached(user, digest)) return true;
          const matches = await this.#bcrypt.matches(password, expected);
          if (matches) this.#verified.set(user, digest);
          return matches;
        })
        .finally(() => this.#checks.delete(key)),
    );
  }

  /** Removes the cached password of a user, or of all users. */
  invalidate(user: string | undefined): void {
    if (user === undefined) this.#verified.clear();
    else this.#verified.delete(user);
  }

  /** The stored hash, or a dummy of the configured cost if there is no valid one. */
  #hashOrDummy(hash: Buffer | undefined): string {
    return parseCost(hash) === undefined
      ? `$2b$${String(this.#cost).padStart(2, '0')}$${DUMMY_SALT_AND_HASH}`
      : String(hash);
  }

  /**
   * Includes the user name: otherwise two unknown users would share a verification, and its timing would reveal that.
   */
  #digest(user: string, hash: string, password: string): Buffer {
    this.#hmacKey ??= Buffer.from(Uint32Array.from({ length: 8 }, () => this.#random.uint32()).buffer);
    return createHmac('sha256', this.#hmacKey)
      .update(JSON.stringify([hash, user, password]))
      .digest();
  }

  #isCached(user: string, digest: Buffer): boolean {
    const verified = this.#verified.get(user);
    return verified !== undefined && timingSafeEqual(verified, digest);
  }
}

function checkKey(digest: Buffer, { address }: LoginClient): string {
  return digest.toString('latin1') + address;
}

/** The cost that a bcrypt hash encodes; undefined if it isn't a valid hash. */
function parseCost(hash: Buffer | undefined): number | undefined {
  const [, cost] = /^\$2[aby]?\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(hash?.toString() ?? '') ?? [];
  return cost === undefined || Number(cost) < MIN_BCRYPT_COST ? undefined : Number(cost);
}
