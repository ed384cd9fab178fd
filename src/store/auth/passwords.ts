import { createHmac, timingSafeEqual } from 'node:crypto';
import { ConfetdError } from '../../lib/index.js';
import type { Clock, Random } from '../../lib/io/index.js';
import { type Bcrypt, MAX_BCRYPT_COST, MIN_BCRYPT_COST } from './bcrypt.js';
import { FairQueue, type LoginClient } from './fair-queue.js';

/** Bcrypt ignores the rest of a longer password. */
const MAX_PASSWORD_BYTES = 72;

/** The salt and the hash of no password. */
const NOBODYS = `${'N'.repeat(21)}u${'N'.repeat(31)}`;

/** etcd's refusal for users without a password. */
export function noPasswordError(): ConfetdError {
  return new ConfetdError('unknown', 'auth: authentication failed, password was given for no password user');
}

/** The hash in a request, which is in base64, as the state stores it. */
export function decodeHash(base64: string): Buffer {
  const hash = Buffer.from(base64, 'base64');
  if (hash.toString('base64') !== base64) throw noPasswordError();
  return hash;
}

export interface PasswordsOptions {
  readonly bcrypt: Bcrypt;
  readonly cost: number;
  readonly random: Random;
  readonly clock: Clock;
}

/** Hashes and checks passwords. */
export class Passwords {
  readonly #bcrypt: Bcrypt;
  readonly #cost: number;
  readonly #turns: FairQueue;
  readonly #random: Random;
  /** Key of the digests below, which are worthless without it. */
  #key: Buffer | undefined;
  /** By user: a digest of the last password that was right, and of its hash. */
  readonly #right = new Map<string, Buffer>();
  /** Checks in progress, by digest and address: many clients may log in as one user at once. */
  readonly #checks = new Map<string, Promise<boolean>>();

  constructor({ bcrypt, cost, random, clock }: PasswordsOptions) {
    this.#bcrypt = bcrypt;
    this.#cost = cost;
    this.#random = random;
    this.#turns = new FairQueue(clock);
  }

  /** Returns the hash in base64, as requests contain it. */
  async hash(user: string, password: string): Promise<string> {
    if (Buffer.byteLength(password) > MAX_PASSWORD_BYTES)
      throw new ConfetdError('unknown', `bcrypt: password length exceeds ${MAX_PASSWORD_BYTES} bytes`);
    const hash = await this.#turns.run({ address: '', user }, () => this.#bcrypt.hash(password, this.#cost));
    return Buffer.from(hash).toString('base64');
  }

  /**
   * Rejects like {@link check} if too many passwords are waiting to be checked; otherwise returns undefined. It takes as
   * long for users that don't exist.
   */
  rejectIfOverloaded(
    client: LoginClient,
    hash: Buffer | undefined,
    password: string,
  ): Promise<never> | undefined {
    if (!this.#turns.isFullFor(client)) return undefined;
    const digest = this.#digest(client.user, this.#textOf(hash), password);
    const isKnown = this.#isRight(client.user, digest) || this.#checks.has(checkName(digest, client));
    return isKnown ? undefined : this.#turns.refuse();
  }

  /**
   * Whether a password is right. Returns immediately if it was right the last time and hasn't changed. Without a hash it
   * is wrong, but that takes as long, so that nobody can find out the names of users.
   */
  check(client: LoginClient, hash: Buffer | undefined, password: string): boolean | Promise<boolean> {
    const { user } = client;
    const cost = costOf(hash);
    if (cost !== undefined && cost > MAX_BCRYPT_COST) {
      throw new ConfetdError(
        'failed_precondition',
        `confetd: the password was hashed with a bcrypt cost of ${cost}, and confetd checks at most ${MAX_BCRYPT_COST}: set it again`,
      );
    }
    const text = this.#textOf(hash);
    const digest = this.#digest(user, text, password);
    if (this.#isRight(user, digest)) return true;
    const name = checkName(digest, client);
    let check = this.#checks.get(name);
    if (check === undefined) {
      check = this.#turns
        .run(client, async () => {
          // It may have been checked for another address meanwhile.
          if (this.#isRight(user, digest)) return true;
          const matches = await this.#bcrypt.matches(password, text);
          if (matches) this.#right.set(user, digest);
          return matches;
        })
        .finally(() => this.#checks.delete(name));
      this.#checks.set(name, check);
    }
    return check;
  }

  /** Forgets the password of a user, or of all users. */
  invalidate(user: string | undefined): void {
    if (user === undefined) this.#right.clear();
    else this.#right.delete(user);
  }

  /** The hash to check a password with. */
  #textOf(hash: Buffer | undefined): string {
    return costOf(hash) === undefined
      ? `$2b$${String(this.#cost).padStart(2, '0')}$${NOBODYS}`
      : String(hash);
  }

  /** With the name of the user: otherwise a shared check would tell that two users don't exist. */
  #digest(user: string, hash: string, password: string): Buffer {
    this.#key ??= Buffer.from(Uint32Array.from({ length: 8 }, () => this.#random.uint32()).buffer);
    return createHmac('sha256', this.#key)
      .update(JSON.stringify([hash, user, password]))
      .digest();
  }

  #isRight(user: string, digest: Buffer): boolean {
    const right = this.#right.get(user);
    return right !== undefined && timingSafeEqual(right, digest);
  }
}

function checkName(digest: Buffer, { address }: LoginClient): string {
  return digest.toString('latin1') + address;
}

/** Undefined if it isn't a hash that bcrypt can check. */
function costOf(hash: Buffer | undefined): number | undefined {
  const [, cost] = /^\$2[aby]?\$(\d\d)\$[./A-Za-z0-9]{53}$/.exec(hash?.toString() ?? '') ?? [];
  return cost === undefined || Number(cost) < MIN_BCRYPT_COST ? undefined : Number(cost);
}
