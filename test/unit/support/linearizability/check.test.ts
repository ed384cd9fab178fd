import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Prng } from '../../../../src/store/raft/prng.ts';
import { checkLinearizable } from '../../../support/linearizability/check.ts';
import {
  type Action,
  History,
  type Operation,
  type Output,
} from '../../../support/linearizability/history.ts';
import { anyHistory, bruteForce, followedBy, KEY, registerHistory } from './histories.ts';

const DONE: Output = { kind: 'done' };
const GET: Action = { kind: 'get' };
const put = (value: string): Action => ({ kind: 'put', value });
const found = (value: string | null): Output => ({ kind: 'found', value });
const known = (history: readonly Operation[]): Operation[] =>
  history.filter(({ output }) => output !== undefined);

function verdict(history: readonly Operation[]): string {
  return checkLinearizable(history).verdict;
}

describe('histories of a real register are linearizable', () => {
  test('random concurrent calls, some with an unknown outcome', async () => {
    await fc.assert(
      fc.property(registerHistory(60), (history) => verdict(history) === 'linearizable'),
      { numRuns: 500 },
    );
  });

  test('three thousand calls of one key by twenty clients, many of them of unknown outcome, in few steps', () => {
    const random = new Prng(7);
    const history = new History(() => 0);
    let held: string | null = null;
    const free = Array.from({ length: 20 }, (_, index) => index);
    const underWay: (() => void)[] = [];
    for (let number = 0; number < 3_000 || underWay.length > 0;) {
      const client = number < 3_000 && random.chance(0.5) ? free.pop() : undefined;
      if (client !== undefined) {
        const writes = random.chance(0.5);
        const value = `v${number++}`;
        const call = history.call(`c${client}`, KEY, writes ? put(value) : GET);
        const lost = random.chance(0.03);
        underWay.push(() => {
          if (writes && !(lost && random.chance(0.5))) held = value;
          const output = writes ? DONE : found(held);
          if (lost) call.unknown();
          else call.ok(output);
          free.push(client);
        });
      }
      const [end] = underWay.splice(random.below(Math.max(1, underWay.length)), random.below(2));
      end?.();
    }
    const result = checkLinearizable(history.operations);
    expect(result.verdict).toBe('linearizable');
    expect(result.steps).toBeLessThan(30_000);
  });
});

describe('anomalies are not linearizable', () => {
  const fails = async (change: (history: Operation[]) => Operation[]): Promise<void> => {
    await fc.assert(
      fc.property(registerHistory(40), (history) => {
        // A call with an unknown outcome could take effect after the appended calls, and so explain them.
        const result = checkLinearizable(change(known(history)));
        // Without those calls the history may already be invalid. It must fail in either case.
        return result.verdict === 'not linearizable';
      }),
      { numRuns: 300 },
    );
  };

  test('a stale read', async () => {
    await fails((history) =>
      followedBy(history, [put('old'), DONE], [put('new'), DONE], [GET, found('old')]),
    );
  });

  test('a lost write', async () => {
    await fails((history) =>
      followedBy(history, [{ kind: 'delete' }, DONE], [put('x'), DONE], [GET, found(null)]),
    );
  });

  test('an acknowledged compare-and-swap without effect', async () => {
    const swap: Action = { kind: 'compareAndSwap', expected: 'x', value: 'y' };
    await fails((history) =>
      followedBy(history, [put('x'), DONE], [swap, { kind: 'changed', changed: true }], [GET, found('x')]),
    );
  });

  test('two reads that see two overlapping writes in either order', async () => {
    await fails((history) => {
      const sequential = followedBy(
        history,
        [put('z'), DONE],
        [GET, found('p')],
        [GET, found('q')],
        [GET, found('p')],
      );
      const start = sequential.at(-4)?.returned ?? 0;
      const overlapping = ['p', 'q'].map(
        (value): Operation => ({
          client: value,
          key: KEY,
          action: put(value),
          called: start,
          returned: start + 90,
          output: DONE,
        }),
      );
      return [...sequential, ...overlapping];
    });
  });

  test('a value that nobody wrote, read anywhere', async () => {
    await fc.assert(
      fc.property(registerHistory(40), fc.nat(200), (history, at) => {
        const ghost: Operation = {
          client: 'g',
          key: KEY,
          action: GET,
          called: at,
          returned: at + 5,
          output: found('ghost'),
        };
        const result = checkLinearizable([...history, ghost]);
        return result.verdict === 'not linearizable' && result.prefix.some(({ client }) => client === 'g');
      }),
    );
  });
});

test('agrees with a brute-force search', async () => {
  const verdicts = { true: 0, false: 0 };
  await fc.assert(
    fc.property(fc.oneof(anyHistory(6), anyHistory(4), registerHistory(7)), (history) => {
      const expected = bruteForce(history);
      verdicts[`${expected}`]++;
      return verdict(history) === (expected ? 'linearizable' : 'not linearizable');
    }),
    { numRuns: 10_000 },
  );
  // Both verdicts must be frequent, or the comparison would prove little.
  expect(Math.min(verdicts.true, verdicts.false)).toBeGreaterThan(300);
});

test('reports the shortest prefix that is not linearizable', async () => {
  let failures = 0;
  await fc.assert(
    fc.property(anyHistory(12), (history) => {
      const result = checkLinearizable(history);
      if (result.verdict !== 'not linearizable') return;
      failures++;
      const last = known(result.prefix).reduce((a, b) => (b.returned >= a.returned ? b : a));
      expect(bruteForce(result.prefix)).toBe(false);
      const before = result.prefix.map((one) =>
        one === last ? { ...one, returned: Number.POSITIVE_INFINITY, output: undefined } : one,
      );
      expect(bruteForce(before)).toBe(true);
    }),
    { numRuns: 500 },
  );
  expect(failures).toBeGreaterThan(25);
});

describe('unknown outcomes', () => {
  const lost = (action: Action, called: number): Operation => ({
    client: 'lost',
    key: KEY,
    action,
    called,
    returned: Number.POSITIVE_INFINITY,
    output: undefined,
  });

  test('take effect long after the call', () => {
    const history = followedBy(
      [lost(put('late'), 0)],
      [put('x'), DONE],
      [GET, found('x')],
      [GET, found('late')],
    );
    expect(verdict(history)).toBe('linearizable');
  });

  test('take effect once', () => {
    const read = followedBy(
      [lost(put('late'), 0)],
      [GET, found('late')],
      [put('x'), DONE],
      [GET, found('late')],
    );
    expect(verdict(read)).toBe('not linearizable');
  });

  test('take no effect before the call', () => {
    const history = followedBy([], [GET, found('late')]);
    expect(verdict([...history, lost(put('late'), 50)])).toBe('not linearizable');
  });
});

test('checks keys separately, and fails if any key fails', () => {
  const good = followedBy([], [put('x'), DONE], [GET, found('x')]);
  const other = good.map((operation) => ({ ...operation, key: 'other' }));
  expect(verdict([...good, ...other])).toBe('linearizable');
  const result = checkLinearizable([
    ...good,
    ...followedBy(other, [GET, found('z')]).map((one) => ({ ...one, key: 'other' })),
  ]);
  expect(result).toMatchObject({ verdict: 'not linearizable', key: 'other' });
});

test('starts from the given initial values', () => {
  const history = followedBy([], [GET, found('x')]);
  expect(verdict(history)).toBe('not linearizable');
  expect(checkLinearizable(history, { initial: new Map([[KEY, 'x']]) }).verdict).toBe('linearizable');
});

test('explains a failure with one line per operation, and an arrow at the culprit', () => {
  const history = followedBy(
    [],
    [put('old'), DONE],
    [put('new'), DONE],
    [GET, found('old')],
    [put('next'), DONE],
  );
  const result = checkLinearizable(history);
  expect('explanation' in result ? result.explanation : '').toBe(
    [
      'key "k": no linearization explains the operation marked by an arrow',
      '  after0 1–1.5 put "old": done',
      '  after1 3–3.5 put "new": done',
      '→ after2 5–5.5 get: "old"',
    ].join('\n'),
  );
  const short = checkLinearizable(history, { maxLines: 1 });
  expect('explanation' in short ? short.explanation.split('\n')[1] : '').toBe(
    '  (2 operations before these)',
  );
});

test('is undecided if the search exceeds its limit', () => {
  const writes = Array.from(
    { length: 30 },
    (_, index): Operation => ({
      client: `w${index}`,
      key: KEY,
      action: put(`${index}`),
      called: 0,
      returned: Number.POSITIVE_INFINITY,
      output: undefined,
    }),
  );
  // Each of them matters to some read, and the last read fits none.
  const reads = writes.map((_, index): [Action, Output] => [GET, found(`${index}`)]);
  const history = followedBy(writes, ...reads, [GET, found('0')]);
  const limited = checkLinearizable(history.toReversed(), { maxSteps: 20 });
  expect(limited).toMatchObject({ verdict: 'undecided', key: KEY });
  expect(checkLinearizable(history).verdict).toBe('not linearizable');
});

test("throws if an output doesn't fit its action, or precedes its call", () => {
  expect(() => verdict(followedBy([], [GET, DONE]))).toThrow('done is not a valid output of a get');
  const [backwards] = followedBy([], [GET, found(null)]);
  expect(() => verdict(backwards === undefined ? [] : [{ ...backwards, called: 99 }])).toThrow(
    'before it was called',
  );
});

describe('History', () => {
  test('keeps timestamps distinct if the clock stands still, even at the size of Date.now()', () => {
    for (const now of [0, Date.UTC(2030, 0)]) {
      const history = new History(() => now);
      for (let count = 0; count < 3; count++) history.call('c', KEY, GET).ok(found(null));
      const times = history.operations.flatMap(({ called, returned }) => [called, returned]);
      expect(new Set(times).size).toBe(6);
      expect(times).toEqual(times.toSorted((a, b) => a - b));
    }
  });

  test('drops failed calls, and keeps pending ones with an unknown outcome', () => {
    const history = new History(() => 0);
    history.call('a', KEY, put('1')).fail();
    history.call('b', KEY, put('2')).unknown();
    history.call('c', KEY, put('3'));
    expect(history.operations.map(({ client, output, returned }) => [client, output, returned])).toEqual([
      ['b', undefined, Number.POSITIVE_INFINITY],
      ['c', undefined, Number.POSITIVE_INFINITY],
    ]);
  });

  test('a call can be completed only once', () => {
    const call = new History(() => 0).call('a', KEY, GET);
    call.ok(found(null));
    expect(() => call.unknown()).toThrow('ended already');
  });
});
