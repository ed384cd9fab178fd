import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  afterFailure,
  afterSuccess,
  dueBatch,
  NO_RETRIES,
  type Retries,
} from '../../../../../src/render/engine/core/batch.js';
import type { Failure } from '../../../../../src/render/engine/core/types.js';
import { at, change, NOW, REJECTED, VERIFY_FAILED } from './fixtures.js';

const CONTENT: Failure = { reason: VERIFY_FAILED, blame: 'content' };
const REJECTION: Failure = { reason: REJECTED, blame: 'rejection' };

/** Tries batches of files against a service that accepts some sets of new files. */
class Search {
  readonly applied = new Set<string>();
  /** Such as `a+b` for each batch, and the seconds at which it was tried. */
  readonly tried: string[] = [];
  readonly seconds: number[] = [];
  retries: Retries = NO_RETRIES;
  #nowMs = NOW;
  readonly #accepts: (files: ReadonlySet<string>) => boolean;
  readonly #failure: Failure;
  readonly #isAtomic: boolean;

  constructor(accepts: (files: ReadonlySet<string>) => boolean, failure = CONTENT, isAtomic = false) {
    this.#accepts = accepts;
    this.#failure = failure;
    this.#isAtomic = isAtomic;
  }

  change(...dests: readonly string[]): this {
    this.#try(dests, false);
    return this.run(0);
  }

  run(forMs: number): this {
    const endMs = this.#nowMs + forMs;
    while (this.retries.isJointDue || this.retries.dueAtMs <= endMs) {
      if (!this.retries.isJointDue) this.#nowMs = Math.max(this.#nowMs, this.retries.dueAtMs);
      this.#try(dueBatch(this.retries, at(this.#nowMs)), true);
    }
    this.#nowMs = endMs;
    return this;
  }

  #try(dests: readonly string[], isRetry: boolean): void {
    const attempt = { changes: dests.map((dest) => change(dest)), isRetry, isAtomic: this.#isAtomic };
    const isAccepted = this.#accepts(new Set([...this.applied, ...dests]));
    this.tried.push(dests.join('+'));
    this.seconds.push((this.#nowMs - NOW) / 1000);
    if (isAccepted) for (const dest of dests) this.applied.add(dest);
    const now = at(this.#nowMs);
    this.retries = isAccepted
      ? afterSuccess(this.retries, attempt, now)
      : afterFailure(this.retries, attempt, this.#failure, now);
  }
}

const HOUR = 3_600_000;
const isValid = (files: ReadonlySet<string>): boolean =>
  files.has('crt') === files.has('key') && ![...files].some((name) => name.startsWith('bad'));

describe.each([
  ['a verify command', CONTENT],
  ['the service', REJECTION],
])('when %s finds the fault', (_who, failure) => {
  it('a pair that arrives separately is applied at once', () => {
    const search = new Search(isValid, failure).change('crt').change('key');
    expect(search.tried).toEqual(['crt', 'key', 'crt+key']);
    expect(search.retries).toBe(NO_RETRIES);
  });

  it('a new change is tried without the suspects', () => {
    expect(new Search(isValid, failure).change('bad').change('a').tried.slice(0, 2)).toEqual(['bad', 'a']);
  });

  it('a pair is found next to a broken file, wherever that is', () => {
    for (const order of [
      ['bad', 'crt', 'key'],
      ['crt', 'bad', 'key'],
      ['crt', 'key', 'bad'],
    ]) {
      const search = new Search(isValid, failure);
      for (const dest of order) search.change(dest);
      expect([...search.run(5 * HOUR).applied].sort()).toEqual(['crt', 'key']);
    }
  });

  it('all files of a batch are applied but the broken ones', () => {
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 200 }),
        fc.uniqueArray(fc.nat(199), { maxLength: 3 }),
        (count, broken) => {
          const names = Array.from(
            { length: count },
            (_, index) => `${broken.includes(index) ? 'bad' : 'ok'}${index}`,
          );
          const { applied } = new Search(isValid, failure)
            .change(...names)
            .run(failure === CONTENT ? HOUR : 200 * HOUR);
          expect([...applied].sort()).toEqual(names.filter((name) => name.startsWith('ok')).sort());
        },
      ),
    );
  });

  it('the files of a [[group]] are never tried apart', () => {
    expect(new Set(new Search(isValid, failure, true).change('a', 'b', 'bad').run(HOUR).tried)).toEqual(
      new Set(['a+b+bad']),
    );
  });
});

it('a failed verification is repeated after 1 to 60 s', () => {
  expect(new Search(isValid).change('bad').run(200_000).seconds).toEqual([0, 1, 3, 7, 15, 31, 63, 123, 183]);
});

it.each([
  { files: 2, firstRound: 2 },
  { files: 5, firstRound: 13 },
  { files: 1_000, firstRound: 64 },
])('after the first round, $files files that all fail back off as one does', ({ files, firstRound }) => {
  const names = Array.from({ length: files }, (_, index) => `bad${index}`);
  const { seconds } = new Search(isValid).change(...names).run(HOUR);
  const delays = seconds.slice(1).map((second, index) => second - (seconds[index] ?? 0));
  expect(delays.slice(0, firstRound + 8)).toEqual([...Array(firstRound).fill(1), 1, 2, 4, 8, 16, 32, 60, 60]);
});

it('a batch that succeeds after an outage resets the backoff', () => {
  let isDown = true;
  const search = new Search((files) => !isDown && isValid(files)).change('a', 'b', 'c', 'd', 'bad').run(HOUR);
  isDown = false;
  for (let second = 0; second < 600 && search.applied.size === 0; second++) search.run(1_000);
  expect([...search.run(20_000).applied].sort()).toEqual(['a', 'b', 'c', 'd']);
});

it('a rejection is repeated only after another change, and a backoff', () => {
  const search = new Search(isValid, REJECTION).change('bad').run(HOUR);
  expect(search.tried).toEqual(['bad']);
  search.change('a').change('b').run(HOUR);
  expect(search.tried).toEqual(['bad', 'a', 'bad', 'b', 'bad']);
  expect(search.seconds.slice(-1)).toEqual([3_720]);
});

it('the search among rejected files ends, even if all are broken', () => {
  const names = Array.from({ length: 1_000 }, (_, index) => `bad${index}`);
  expect(new Search(isValid, REJECTION).change(...names).run(1_000 * HOUR).tried.length).toBeLessThanOrEqual(
    65,
  );
});

it('a suspect keeps the reason that it has got alone', () => {
  const first = afterFailure(
    NO_RETRIES,
    { changes: [change('a')], isRetry: false, isAtomic: false },
    CONTENT,
    at(),
  );
  const second = afterFailure(
    first,
    { changes: [change('b')], isRetry: false, isAtomic: false },
    REJECTION,
    at(),
  );
  const joint = afterFailure(
    second,
    { changes: [change('a'), change('b')], isRetry: true, isAtomic: false },
    REJECTION,
    at(),
  );
  expect([...joint.suspects.values()].map(({ reason }) => reason.code)).toEqual([
    'VerifyFailed',
    'ServiceRejected',
  ]);
});
