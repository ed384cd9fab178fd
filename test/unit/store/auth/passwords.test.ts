import { expect, test } from 'vitest';
import { type Clock, sleep } from '../../../../src/lib/io/clock.js';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import { NodeRandom } from '../../../../src/lib/node/random.js';
import { Passwords } from '../../../../src/store/auth/passwords.js';
import { VirtualClock } from '../../../sim/clock.js';
import { QuickBcrypt, quickHash } from '../../../support/logins.js';

const HASH = Buffer.from(quickHash('secret'));

const by = (user: string, address = '10.0.0.1') => ({ user, address });

function passwords(clock: Clock = new NodeClock(), bcrypt = new QuickBcrypt()) {
  return { bcrypt, passwords: new Passwords({ bcrypt, cost: 10, random: new NodeRandom(), clock }) };
}

test('a password that was right is checked again only when it has changed', async () => {
  const { bcrypt, passwords: checker } = passwords();
  expect(await checker.check(by('u'), HASH, 'secret')).toBe(true);
  expect(checker.check(by('u'), HASH, 'secret')).toBe(true);
  expect(bcrypt.checked).toBe(1);
  expect(await checker.check(by('u'), HASH, 'wrong')).toBe(false);
  expect(await checker.check(by('u'), Buffer.from(quickHash('new')), 'secret')).toBe(false);
  checker.invalidate('u');
  expect(checker.check(by('u'), HASH, 'secret')).toBeInstanceOf(Promise);
});

test('clients that log in at once with the same password share one check', async () => {
  const { bcrypt, passwords: checker } = passwords();
  const all = await Promise.all(
    Array.from({ length: 100 }, async () => checker.check(by('u'), HASH, 'secret')),
  );
  expect(all.every(Boolean)).toBe(true);
  expect(bcrypt.checked).toBe(1);
});

test('a user who does not exist, or has no hash, costs as much as a wrong password', async () => {
  const { bcrypt, passwords: checker } = passwords();
  for (const hash of [undefined, Buffer.alloc(0), Buffer.from('no hash')])
    expect(await checker.check(by('nobody'), hash, 'secret')).toBe(false);
  expect(bcrypt.checked).toBe(3);
});

test('whoever tries many passwords for one user does not keep others from logging in', async () => {
  const { passwords: checker } = passwords();
  const order: string[] = [];
  const tries = Array.from({ length: 40 }, (_, n) =>
    Promise.resolve(checker.check(by('victim'), HASH, `guess${n}`)).then(
      () => order.push('wrong'),
      (error: Error) => order.push(error.message),
    ),
  );
  const other = Promise.resolve(checker.check(by('other'), HASH, 'secret')).then((right) =>
    order.push(`other ${right}`),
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

test('whoever invents users delays only his own network, and not for long', async () => {
  const clock = new VirtualClock();
  const { bcrypt, passwords: checker } = passwords(clock, new SlowBcrypt(clock));
  const guesses = ['10.0.0.1', '2001:db8::1', '2001:db8::2'].flatMap((address) =>
    Array.from({ length: 300 }, (_, n) =>
      Promise.resolve(checker.check(by(`u${n}`, address), undefined, 'guess')).catch(() => 'refused'),
    ),
  );
  const startMs = clock.monotonicMs();
  const right = (user: string, address: string) =>
    clock.until(Promise.resolve(checker.check(by(user, address), HASH, 'secret')));
  expect(await right('u', '10.0.0.2')).toBe(true);
  expect(clock.monotonicMs() - startMs).toBeLessThanOrEqual(3 * 60);
  await clock.until(Promise.all(guesses));
  expect(clock.monotonicMs() - startMs).toBeLessThan(5_000);
  expect(bcrypt.checked).toBe(1 + 2 * 5);
  expect(await right('v', '10.0.0.1')).toBe(true);
});

test('whoever keeps trying passwords for one user does not lock out others at the same address', async () => {
  const clock = new VirtualClock();
  const { passwords: checker } = passwords(clock, new SlowBcrypt(clock));
  let guesses = 0;
  const guess = (): void => {
    Promise.resolve(checker.check(by('victim'), HASH, `guess${guesses++}`)).catch(() => {});
    if (guesses < 2_000) clock.schedule(5, guess);
  };
  guess();
  await clock.until(sleep(clock, 3_000));
  expect(await clock.until(Promise.resolve(checker.check(by('other'), HASH, 'secret')))).toBe(true);
  expect(clock.monotonicMs()).toBeLessThan(6_000);
});

test('equal guesses for two users are two checks, so that their time says nothing about the users', async () => {
  const { bcrypt, passwords: checker } = passwords();
  await Promise.all(['root', 'nobody'].map(async (user) => checker.check(by(user), undefined, 'guess')));
  expect(bcrypt.checked).toBe(2);
});

test('a password that bcrypt would cut off, and a hash that would take minutes, are refused', async () => {
  const { passwords: checker } = passwords();
  await expect(checker.hash('u', 'é'.repeat(37))).rejects.toThrow('bcrypt: password length exceeds 72 bytes');
  expect(() => checker.check(by('u'), Buffer.from(quickHash('secret', 17)), 'secret')).toThrow('cost of 17');
});
