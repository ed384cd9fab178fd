import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Failure } from '../../../../../src/render/model/index.ts';
import {
  afterFailure,
  afterSuccess,
  dueBatch,
  NO_RETRIES,
  type Retries,
  type RetryBatch,
  retryAtMs,
} from '../../../../../src/render/reconcile/rules/retries.ts';
import { at, CHECK_FAILED, change, NOW, REJECTED, RELOAD_FAILED, VERIFY_FAILED } from './fixtures.ts';

const CONTENT: Failure = { reason: VERIFY_FAILED, cause: 'content' };
const UNKNOWN: Failure = { reason: VERIFY_FAILED, cause: 'unknown' };
const REJECTION: Failure = { reason: REJECTED, cause: 'rejection' };
const COMMAND: Failure = { reason: RELOAD_FAILED, cause: 'command' };

/** Tries batches of files against a service that accepts some sets of new files. */
class Search {
  readonly applied = new Set<string>();
  /** Such as `a+b` for each batch that was put in place, and the seconds at which it was. */
  readonly tried: string[] = [];
  readonly seconds: number[] = [];
  retries: Retries = NO_RETRIES;
  /** While it is set, the verification fails whatever the files are. */
  isDown = false;
  durationMs = 0;
  #nowMs = NOW;
  readonly #accepts: (files: ReadonlySet<string>) => boolean;
  readonly #failureOf: (dests: readonly string[]) => Failure;

  constructor(
    accepts: (files: ReadonlySet<string>) => boolean,
    failure: Failure | ((dests: readonly string[]) => Failure) = CONTENT,
  ) {
    this.#accepts = accepts;
    this.#failureOf = typeof failure === 'function' ? failure : () => failure;
  }

  change(...dests: readonly string[]): this {
    this.#try(dests, undefined);
    return this.run(0);
  }

  run(forMs: number): this {
    const endMs = this.#nowMs + forMs;
    while (this.retries.isCombinedDue || retryAtMs(this.retries) <= endMs) {
      if (!this.retries.isCombinedDue) this.#nowMs = Math.max(this.#nowMs, retryAtMs(this.retries));
      const batch = dueBatch(this.retries, at(this.#nowMs)) as RetryBatch;
      this.#try(batch.changesets, batch);
    }
    this.#nowMs = endMs;
    return this;
  }

  #try(dests: readonly string[], batch: RetryBatch | undefined): void {
    const isAccepted = !this.isDown && this.#accepts(new Set([...this.applied, ...dests]));
    const attempt = { changes: dests.map((dest) => change(dest)), batch, durationMs: this.durationMs };
    this.tried.push(dests.join('+'));
    this.seconds.push((this.#nowMs - NOW) / 1000);
    if (isAccepted) for (const dest of dests) this.applied.add(dest);
    const now = at(this.#nowMs);
    this.retries = isAccepted
      ? afterSuccess(this.retries, attempt, now)
      : afterFailure(this.retries, attempt, this.isDown ? UNKNOWN : this.#failureOf(dests), now);
  }
}

const HOUR = 3_600_000;
const isValid = (files: ReadonlySet<string>): boolean =>
  files.has('crt') === files.has('key') && ![...files].some((name) => name.startsWith('bad'));

describe.each([
  ['a verify command', CONTENT],
  ['the service', REJECTION],
  ['a reload command', COMMAND],
])('when %s finds the fault', (_who, failure) => {
  test('a pair that arrives separately is applied at once', () => {
    const search = new Search(isValid, failure).change('crt').change('key');
    expect(search.tried).toEqual(['crt', 'key', 'crt+key']);
    expect(search.retries).toBe(NO_RETRIES);
  });

  test('a new change is tried without those that have failed', () => {
    expect(new Search(isValid, failure).change('bad').change('a').tried.slice(0, 2)).toEqual(['bad', 'a']);
  });

  test('a pair is found after a broken file', () => {
    const search = new Search(isValid, failure).change('bad').change('crt').change('key');
    expect([...search.run(HOUR).applied].sort()).toEqual(['crt', 'key']);
  });

  test('all files of a batch are applied but the broken ones', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 200 }),
        fc.uniqueArray(fc.nat(199), { maxLength: 3 }),
        (count, broken) => {
          const names = Array.from(
            { length: count },
            (_, index) => `${broken.includes(index) ? 'bad' : 'ok'}${index}`,
          );
          const { applied } = new Search(isValid, failure).change(...names).run(HOUR);
          expect([...applied].sort()).toEqual(names.filter((name) => name.startsWith('ok')).sort());
        },
      ),
    );
  });
});

test('content that fails the verification returns only after something else has changed', () => {
  const search = new Search(isValid).change('bad').run(HOUR);
  expect(search.tried).toEqual(['bad']);
  expect(search.change('a').run(HOUR).tried).toEqual(['bad', 'a', 'bad']);
});

test.each([
  ['a verify command', CONTENT],
  ['the service', REJECTION],
])('no retry is scheduled for content that %s has rejected', (_who, failure) => {
  const search = new Search(isValid, failure).change('bad');
  expect(retryAtMs(search.retries)).toBe(Number.POSITIVE_INFINITY);
  expect(retryAtMs(search.change('bad2').run(HOUR).retries)).toBe(Number.POSITIVE_INFINITY);
});

test.each([
  ['a verification that fails with the previous files too', UNKNOWN],
  ['a reload command', COMMAND],
])('%s is repeated after 1 to 60 s', (_what, failure) => {
  expect(new Search(isValid, failure).change('bad').run(200_000).seconds).toEqual([
    0, 1, 3, 7, 15, 31, 63, 123, 183,
  ]);
});

test.each([
  ['a verification', CONTENT, VERIFY_FAILED],
  ['a reload', REJECTION, REJECTED],
])('%s that lacks something on the host is repeated', (_what, { cause }, reason) => {
  const seconds = [0, 1, 3, 7, 15, 31, 63, 127];
  const failure = { cause, reason: { ...reason, mayHeal: true } };
  expect(new Search(isValid, failure).change('bad').run(200_000).seconds).toEqual(seconds);
});

test('a slow attempt is followed by a rest of ten times its duration', () => {
  const search = new Search(isValid, UNKNOWN);
  search.durationMs = 8_000;
  expect(search.change('bad').run(200_000).seconds).toEqual([0, 80, 160]);
});

test('the first pair of a host is applied at once, although the verification fails without it too', () => {
  const search = new Search(isValid, UNKNOWN).change('key').change('crt');
  expect([search.tried, search.seconds]).toEqual([
    ['key', 'crt', 'key+crt'],
    [0, 0, 0],
  ]);
});

test('the first pair of a host is applied at once with the main file whose check has lacked it', () => {
  const search = new Search(
    (files) => files.size === 3,
    (dests) => (dests.join() === 'main' ? { reason: CHECK_FAILED, cause: 'command' } : UNKNOWN),
  );
  expect(search.change('main').change('crt', 'key').tried).toEqual(['main', 'crt+key', 'main+crt+key']);
  expect(search.retries).toBe(NO_RETRIES);
});

test.each([2, 5, 1_000])('%i files that fail during an outage back off as one does', (files) => {
  const search = new Search(isValid);
  search.isDown = true;
  search.change(...Array.from({ length: files }, (_, index) => `ok${index}`)).run(200_000);
  expect(search.seconds).toEqual([0, 1, 3, 7, 15, 31, 63, 123, 183]);
});

test("a failed check of a staged file doesn't end the backoff of an outage", () => {
  const attempt = (dest: string, batch?: RetryBatch) => ({
    changes: [change(dest)],
    batch,
    durationMs: 0,
  });
  const during = { ...afterFailure(NO_RETRIES, attempt('a'), UNKNOWN, at()), failures: 5 };
  const retried = attempt('main', { changesets: ['main'], dueAtMs: NOW });
  expect(afterFailure(during, retried, { reason: CHECK_FAILED, cause: 'command' }, at()).failures).toBe(6);
});

test.each([
  ['a verify command', CONTENT],
  ['the service', REJECTION],
])('files that %s fails together back off, although neither has a clear result alone', (_who, together) => {
  const alone: Record<string, Failure> = { main: { reason: CHECK_FAILED, cause: 'command' }, site: UNKNOWN };
  const search = new Search(
    () => false,
    (dests) => alone[dests.join()] ?? together,
  );
  expect(search.change('main', 'site').run(HOUR).tried.length).toBeLessThan(120);
});

test('the good files are applied within one backoff and one bisection after an outage', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 2, max: 500 }),
      fc.nat(),
      fc.integer({ min: 0, max: HOUR }),
      (count, bad, outageMs) => {
        const names = Array.from(
          { length: count },
          (_, index) => `${index === bad % count ? 'bad' : 'ok'}${index}`,
        );
        const search = new Search(isValid);
        search.isDown = true;
        search.change(...names).run(outageMs);
        search.isDown = false;
        expect(search.run(60_000 + 15_000).applied.size).toBe(count - 1);
      },
    ),
  );
});

test('a rejection is repeated only after another change, and a backoff', () => {
  const search = new Search(isValid, REJECTION).change('bad').run(HOUR);
  expect(search.tried).toEqual(['bad']);
  search.change('a').change('b').run(HOUR);
  expect(search.tried).toEqual(['bad', 'a', 'bad', 'b', 'bad']);
  expect(search.seconds.slice(-1)).toEqual([3_720]);
});

test('the search among rejected files ends, even if all are broken', () => {
  const names = Array.from({ length: 1_000 }, (_, index) => `bad${index}`);
  expect(new Search(isValid, REJECTION).change(...names).run(1_000 * HOUR).tried.length).toBeLessThanOrEqual(
    65,
  );
});

test('a failed change keeps the reason that it has got alone', () => {
  const first = afterFailure(
    NO_RETRIES,
    { changes: [change('a')], batch: undefined, durationMs: 0 },
    CONTENT,
    at(),
  );
  const second = afterFailure(
    first,
    { changes: [change('b')], batch: undefined, durationMs: 0 },
    REJECTION,
    at(),
  );
  const combined = afterFailure(
    second,
    { changes: [change('a'), change('b')], batch: dueBatch(second, at()), durationMs: 0 },
    REJECTION,
    at(),
  );
  expect([...combined.failed.values()].map(({ reason }) => reason.code)).toEqual([
    'VerifyFailed',
    'ServiceRejected',
  ]);
});

test('a changeset that fails alone gets its own reason in place of that of its batch', () => {
  const attempt = {
    changes: [change('a'), change('b')],
    batch: undefined,
    durationMs: 0,
  };
  const together = afterFailure(NO_RETRIES, attempt, CONTENT, at());
  const reason = { ...VERIFY_FAILED, output: 'b is broken' };
  const alone = { ...attempt, changes: [change('b')], batch: together.queue[0] };
  expect(afterFailure(together, alone, { reason, cause: 'content' }, at()).failed.get('b')?.reason).toBe(
    reason,
  );
});
