import { expect, test } from 'vitest';
import { type Clock, sleep } from '../../../../src/lib/io/clock.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../src/lib/node/random.ts';
import { Passwords } from '../../../../src/store/auth/passwords.ts';
import { VirtualClock } from '../../../sim/clock.ts';
import { QuickBcrypt, quickHash } from '../../../support/auth-providers.ts';

const HASH = Buffer.from(quickHash('secret'));

const client = (user: string, address = '10.0.0.1') => ({ user, address });

function passwords(clock: Clock = new NodeClock(), bcrypt = new QuickBcrypt()) {
  return { bcrypt, passwords: new Passwords({ bcrypt, cost: 10, random: new NodeRandom(), clock }) };
}

test('a verified password is cached until its hash changes', async () => {
  const { bcrypt, passwords: checker } = passwords();
  expect(await checker.check(client('u'), HASH, 'secret')).toBe(true);
  expect(checker.check(client('u'), HASH, 'secret')).toBe(true);
  expect(bcrypt.checked).toBe(1);
  expect(await checker.check(client('u'), HASH, 'wrong')).toBe(false);
  expect(await checker.check(client('u'), Buffer.from(quickHash('new')), 'secret')).toBe(false);
  checker.invalidate('u');
  expect(checker.check(client('u'), HASH, 'secret')).toBeInstanceOf(Promise);
});

test('clients that log in at once with the same password share one check', async () => {
  const { bcrypt, passwords: checker } = passwords();
  const all = await Promise.all(
    Array.from({ length: 100 }, async () => checker.check(client('u'), HASH, 'secret')),
  );
  expect(all.every(Boolean)).toBe(true);
  expect(bcrypt.checked).toBe(1);
});

test('a user who does not exist, or has no hash, costs as much as a wrong password', async () => {
  const { bcrypt, passwords: checker } = passwords();
  for (const hash of [undefined, Buffer.alloc(0), Buffer.from('no hash')])
    expect(await checker.check(client('nobody'), hash, 'secret')).toBe(false);
  expect(bcrypt.checked).toBe(3);
});

test("guessing one user's password does not keep others from logging in", async () => {
  const { passwords: checker } = passwords();
  const order: string[] = [];
  const tries = Array.from({ length: 40 }, (_, n) =>
    Promise.resolve(checker.check(client('victim'), HASH, `guess${n}`)).then(
      () => order.push('wrong'),
      (error: Error) => order.push(error.message),
    ),
  );
  const other = Promise.resolve(checker.check(client('other'), HASH, 'secret')).then((matches) =>
    order.push(`other ${matches}`),
  );
  await Promise.all([...tries, other]);
  const checked = order.filter((entry) => !entry.includes('too many requests'));
  expect(checked.indexOf('other true')).toBeLessThan(3);
  expect(checked).toHaveLength(4);
});

/** Takes 60 ms for each check. */
class SlowBcrypt extends QuickBcrypt {
  readonly #clock: Clock;

  constructor(clock: Clock) {
    super();
    this.#clock = clock;
  }

  override async matches(password: string, hash: string): Promise<boolean> {
    await sleep(this.#clock, 60);
    return super.matches(password, hash);
  }
}

test('guessing user names delays only the same network, and not for long', async () => {
  const clock = new VirtualClock();
  const { bcrypt, passwords: checker } = passwords(clock, new SlowBcrypt(clock));
  const guesses = ['10.0.0.1', '2001:db8::1', '2001:db8::2'].flatMap((address) =>
    Array.from({ length: 300 }, (_, n) =>
      Promise.resolve(checker.check(client(`u${n}`, address), undefined, 'guess')).catch(() => 'rejected'),
    ),
  );
  const startMs = clock.monotonicMs();
  const verify = (user: string, address: string) =>
    clock.until(Promise.resolve(checker.check(client(user, address), HASH, 'secret')));
  expect(await verify('u', '10.0.0.2')).toBe(true);
  expect(clock.monotonicMs() - startMs).toBeLessThanOrEqual(3 * 60);
  await clock.until(Promise.all(guesses));
  expect(clock.monotonicMs() - startMs).toBeLessThan(5_000);
  expect(bcrypt.checked).toBe(1 + 2 * 5);
  expect(await verify('v', '10.0.0.1')).toBe(true);
});

test('continuous guessing for one user does not lock out other users at the same address', async () => {
  const clock = new VirtualClock();
  const { passwords: checker } = passwords(clock, new SlowBcrypt(clock));
  let guesses = 0;
  const guess = (): void => {
    Promise.resolve(checker.check(client('victim'), HASH, `guess${guesses++}`)).catch(() => {});
    if (guesses < 2_000) clock.schedule(5, guess);
  };
  guess();
  await clock.until(sleep(clock, 3_000));
  expect(await clock.until(Promise.resolve(checker.check(client('other'), HASH, 'secret')))).toBe(true);
  expect(clock.monotonicMs()).toBeLessThan(6_000);
});

test('equal guesses for two users are separate checks, so that timing reveals nothing about the users', async () => {
  const { bcrypt, passwords: checker } = passwords();
  await Promise.all(['root', 'nobody'].map(async (user) => checker.check(client(user), undefined, 'guess')));
  expect(bcrypt.checked).toBe(2);
});

test('a password that bcrypt would truncate, and a hash that would take minutes, are rejected', async () => {
  const { passwords: checker } = passwords();
  await expect(checker.hash('u', 'é'.repeat(37))).rejects.toThrow('bcrypt: password length exceeds 72 bytes');
  expect(() => checker.check(client('u'), Buffer.from(quickHash('secret', 17)), 'secret')).toThrow(
    'cost of 17',
  );
});
