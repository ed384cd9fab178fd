import { describe, expect, test } from 'vitest';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { RenderStatusResponse } from '../../../../src/proto/generated/render.ts';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { withHooks } from '../../../../src/render/status/hooks.ts';
import { fleetStore } from '../../fleet/support.ts';
import { HistorySource, Host, hook } from './rig.ts';

const A = hook('a', ['/a']);
const EACH = { ...A, batch: false };

async function setup(one: Hook) {
  const source = new HistorySource();
  return { source, clock: source.clock, host: await new Host(source).set(one) };
}

function reasonOf({ hooks }: Host) {
  return withHooks(RenderStatusResponse.fromPartial({}), hooks.reports()).hooks[0]?.status?.reason;
}

describe('a failed hook names its change', () => {
  test.each([
    [EACH, '/a/1 of revision 2, and 5 later changes wait', ['/a/1']],
    [
      A,
      '4 changes up to revision 2 (/a/1, /a/2, /a/3, …), and 2 later changes wait',
      ['/a/1', '/a/2', '/a/3'],
    ],
  ])('which is the one that accept would skip: %#', async (one, text, keys) => {
    const { source, clock, host } = await setup(one);
    host.fails = () => true;
    await source.putAll(['/a/1', '/a/2', '/a/3', '/a/4']);
    await clock.advance(200);
    for (const key of ['/a/1', '/a/5']) await source.put(key, 'corrected');
    await clock.advance(5_000);
    const message = expect.stringContaining(`hook failed on ${text} behind it: exit 1`);
    expect(reasonOf(host)).toMatchObject({ message, keys });
    expect(host.logged.at(-1)).toEqual(message);
    expect(host.logged.at(-1)).not.toContain('accept');
    expect(reasonOf(host)?.steps[1]?.text).toContain(
      one.batch ? "a key doesn't remove" : "the key doesn't help",
    );
  });

  test('and reports each change that joins the queue', async () => {
    const { source, clock, host } = await setup(EACH);
    host.fails = () => true;
    await source.put('/a/1\u001b');
    await clock.advance(200);
    expect(reasonOf(host)?.message).toMatch(/^hook failed on \/a\/1\ufffd of revision 2: exit 1/);
    const reported: unknown[] = [];
    host.onReport = () => void reported.push(reasonOf(host)?.message);
    await source.put('/a/2');
    expect(reported.at(-1)).toContain('and 1 later change waits behind it');
  });

  test.each([
    { one: EACH, value: 'bad', returns: false },
    { one: { ...EACH, onStart: 'run' }, value: 'bad', returns: true },
    { one: { ...EACH, onStart: 'run' }, value: null, returns: false },
  ] as const)('and says whether a skipped value returns: %#', async ({ one, value, returns }) => {
    const { source, clock, host } = await setup(one);
    await source.put('/a/1');
    await clock.advance(200);
    host.fails = () => true;
    await source.put('/a/1', value);
    await clock.advance(200);
    expect(reasonOf(host)?.steps.at(-1)?.text.includes('returns at each start')).toBe(returns);
  });

  test('and that skipping a batch of existing keys leaves out the good ones', async () => {
    const source = new HistorySource();
    await source.putAll(['/a/1', '/a/2']);
    const host = new Host(source);
    host.fails = () => true;
    await host.set({ ...A, onStart: 'run' });
    await source.clock.advance(200);
    expect(reasonOf(host)?.steps.at(-1)?.text).toContain('correct or delete the key, and restart confetd');
  });

  test('or its gap', async () => {
    const { source, host } = await setup(EACH);
    const next = host.crash();
    next.fails = () => true;
    for (const key of ['/b/1', '/b/2']) await source.put(key);
    source.compact();
    expect(reasonOf(await next.set(EACH))?.message).toContain('hook failed on a gap up to revision 3:');
  });
});

test.each([
  [{ subtrees: ['/db'] }, '/db/password', true],
  [{ subtrees: ['/db/host'] }, '/db', true],
  [{ subtrees: ['/db'] }, '', true],
  [{ subtrees: [''] }, '/db', true],
  [{ subtrees: ['/db2'] }, '/db//', true],
  [{ subtrees: ['/db2'] }, '/db', false],
  [{ subtrees: ['/db'], sensitive: false }, '/db', false],
  [{ subtrees: ['/db'], sensitive: true }, '/other', true],
  [{ subtrees: ['/s'], patterns: ['/s/*/cert'] }, '/s/a', true],
  [{ subtrees: ['/s'], patterns: ['/s/*/cert'] }, '/s/a/cert/key', true],
  [{ subtrees: ['/s'], patterns: ['/s/*/cert'] }, '/s/a/password', false],
])(
  'the output of a run without events, for %j and a sensitive file of %j, is hidden: %s',
  async (keys, file, isHidden) => {
    const one = { ...A, sensitive: undefined, ...keys };
    const { source, host } = await setup(one);
    const next = host.crash();
    next.sensitiveSubtrees = [file];
    for (const key of ['/_confetd/1', '/_confetd/2']) await source.put(key);
    source.compact();
    expect((await next.set(one)).runs[0]?.result.output).toMatch(
      isHidden ? /^\[redacted/ : /^a: \(compacted\)$/,
    );
  },
);

test('wait: a hook runs when its keys are quiet, or after max', async () => {
  const { source, clock, host } = await setup({ ...A, wait: { minMs: 1_000, maxMs: 2_000 } });
  for (const key of ['/a/1', '/a/2', '/a/3', '/a/4']) {
    await source.put(key);
    expect(host.state).toBe('Debouncing');
    await clock.advance(800);
  }
  expect(host.attempts).toEqual(['a: /a/1 /a/2 /a/3']);
  await clock.advance(400);
  expect(host.attempts.slice(1)).toEqual(['a: /a/4']);
});

test('a wait ends only when the status of the hook is up to date', async () => {
  const { source, clock, host } = await setup(A);
  host.saved = sleep(clock, 1_000);
  const revision = await source.put('/a/1');
  await clock.advance(200);
  const waited = host.hooks.wait(revision, {}, new AbortController().signal);
  expect(await clock.until(waited.then(() => host.state))).toBe('Idle');
});

test.each([
  [A, true],
  [EACH, false],
])('the retry of a failed hook tries a newer change only in a batch: %#', async (one, expected) => {
  const { source, clock, host } = await setup(one);
  const triesNewer = () =>
    withHooks(RenderStatusResponse.fromPartial({}), host.hooks.reports()).hooks[0]?.status
      ?.triesNewerChange ?? false;
  const retry = async (): Promise<boolean> => {
    await clock.advance(200);
    host.hooks.retry('a');
    await clock.advance(50);
    return triesNewer();
  };
  host.fails = () => true;
  await source.put('/a/1');
  expect(await retry()).toBe(false);
  await source.put('/a/2');
  expect([await retry(), await retry()]).toEqual([expected, false]);
});

describe('a pause', () => {
  test('lets a run end, keeps the other changes, and fails a wait for them', async () => {
    const { source, clock, host } = await setup(EACH);
    const wait = (revision: number) =>
      clock.until(host.hooks.wait(revision, {}, new AbortController().signal));
    await source.putAll(['/a/1', '/a/2']);
    host.setPaused(true);
    const revision = await source.put('/a/3');
    await clock.advance(60_000);
    expect([host.state, host.succeeded]).toEqual(['Paused', ['a: /a/1']]);
    expect(await wait(revision)).toMatchObject([{ outcome: 'failed' }]);
    expect(await wait(await source.put('/other'))).toEqual([]);
    host.setPaused(false);
    expect(await wait(revision)).toMatchObject([{ outcome: 'delivered' }]);
    expect(host.succeeded).toEqual(['a: /a/1', 'a: /a/2', 'a: /a/3']);
  });

  test('loses nothing at a restart', async () => {
    const { source, clock, host } = await setup(A);
    host.setPaused(true);
    await source.put('/a/1');
    await source.put('/other');
    await clock.advance(60_000);
    expect((await host.crash().set(A)).succeeded).toEqual(['a: /a/1']);
  });

  test('leaves a hook with once = "cluster" to the other hosts', async () => {
    const source = new HistorySource(await fleetStore());
    const start = (name: string) => new Host(source, new Map(), name).set({ ...A, once: 'cluster' });
    const [paused, other] = [await start('a'), await start('b')];
    paused.setPaused(true);
    await source.put('/a/1');
    await source.clock.advance(3_000);
    paused.setPaused(false);
    await source.clock.advance(3_000);
    expect([paused.attempts, other.attempts]).toEqual([[], ['a: /a/1']]);
  });

  test('fails a wait both before and after another host has run the hook', async () => {
    const source = new HistorySource(await fleetStore());
    const start = (name: string) => new Host(source, new Map(), name).set({ ...A, once: 'cluster' });
    const [paused, other] = [await start('a'), await start('b')];
    const wait = (revision: number) =>
      source.clock.until(paused.hooks.wait(revision, {}, new AbortController().signal));
    paused.setPaused(true);
    const revision = await source.put('/a/1');
    expect(await wait(revision)).toMatchObject([{ outcome: 'failed' }]);
    await source.clock.advance(3_000);
    expect(other.succeeded).toEqual(['a: /a/1']);
    expect(await wait(revision)).toMatchObject([{ outcome: 'failed' }]);
    expect(await wait(await source.put('/other'))).toEqual([]);
    paused.setPaused(false);
    expect(await wait(revision)).toMatchObject([{ outcome: 'delivered' }]);
  });
});

test('a wait fails for a deletion that a later poll reveals to a failing hook', async () => {
  const source = new HistorySource();
  source.canResume = false;
  const deletedAt = (await source.put('/a/1')) + 1;
  const host = await new Host(source).set({ ...A, minEntries: 0 });
  host.fails = () => true;
  const waited = host.hooks.wait(deletedAt, {}, new AbortController().signal);
  await source.clock.advance(1_000);
  source.notify((listener) =>
    listener.snapshot({ origin: source.origin, revision: deletedAt + 5, pairs: [] }),
  );
  expect(await source.clock.until(waited)).toMatchObject([{ outcome: 'failed' }]);
});

describe('loops', () => {
  test('a hook that writes its own keys is slowed down and reported, until it stops', async () => {
    const { source, clock, host } = await setup(A);
    await source.put('/a/start');
    for (let ms = 0, answered = -1; ms < 20_000; ms += 10) {
      if (host.running > 0 && answered < host.attempts.length) {
        answered = host.attempts.length;
        await source.put('/a/own', String(ms));
      }
      await clock.advance(10);
    }
    expect(host.attempts.length).toBeLessThan(16);
    expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Looping' }, loopKey: '/a/own' }]);
    expect(host.hooks.retry('a')).toEqual(['a']);
    await clock.advance(200);
    expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Idle' }, loopKey: undefined, backlog: 0 }]);
  });

  test('changes that come a little more often than a slow hook runs are none', async () => {
    const { source, clock, host } = await setup(A);
    host.commandMs = 30_000;
    for (let n = 0; n < 60; n++) {
      await source.put(`/a/${n}`);
      await clock.advance(25_000);
      expect(host.hooks.reports()[0]?.loopKey).toBeUndefined();
    }
  });

  test("a steady stream of changes is none, and its end isn't late", async () => {
    const { source, clock, host } = await setup(A);
    for (let n = 0; n < 300; n++) {
      await source.put(`/a/${n}`);
      await clock.advance(30);
      expect(host.hooks.reports()[0]?.loopKey).toBeUndefined();
    }
    await clock.advance(300);
    expect(host.state).toBe('Idle');
  });
});

test.each([
  [1_000, []],
  [10, ['a: /a/1']],
])('a shutdown gives a run %i ms, and the next process repeats %j', async (graceMs, repeated) => {
  const { source, clock, host } = await setup(A);
  await source.put('/a/1');
  await clock.until(host.hooks.close(graceMs));
  expect(host.running).toBe(0);
  const interruptions = host.logged.filter((line) => line.includes('interrupted on /a/1 of revision 2'));
  expect(interruptions).toHaveLength(repeated.length);
  expect((await host.crash().set(A)).attempts).toEqual(repeated);
});

test("without a history, an interrupted run isn't said to be repeated", async () => {
  const source = new HistorySource();
  source.canResume = false;
  const host = await new Host(source).set(A);
  await source.put('/a/1');
  await source.clock.until(host.hooks.close(10));
  expect(host.logged.at(-1)).toBe('hook interrupted on /a/1 of revision 2');
});

describe('one run for each change', () => {
  const keys = ['/a/3', '/a/1', '/a/4', '/a/2', '/a/5'];
  const runs = keys.map((key) => `a: ${key}`);

  test.each(['one revision', 'several revisions'])(
    'a crash within %s repeats no finished run',
    async (kind) => {
      const { source, clock, host: first } = await setup(EACH);
      if (kind === 'one revision') await source.putAll(keys);
      else for (const key of keys) await source.put(key);
      await clock.advance(150);
      const second = await first.crash().set(EACH);
      await clock.advance(50);
      const third = await second.crash().set(EACH);
      await clock.advance(1_000);
      expect([first, second, third].map(({ succeeded }) => succeeded)).toEqual([
        runs.slice(0, 1),
        runs.slice(1, 3),
        runs.slice(3),
      ]);
    },
  );

  test('only the change that fails is skipped, also if a batch has failed before the setting', async () => {
    const { source, clock, host } = await setup(A);
    host.fails = (run) => run.includes('/a/4');
    await source.putAll(keys);
    await clock.advance(200);
    await host.set(EACH);
    await clock.advance(5_000);
    expect(host.hooks.reports()).toMatchObject([{ state: { is: 'Failed' }, backlog: 3 }]);
    await host.hooks.skip('a');
    await clock.advance(1_000);
    expect(host.succeeded).toEqual(runs.toSpliced(2, 1));
  });

  test("a gap has a run of its own, and the checkpoint doesn't pass it earlier", async () => {
    const { source, clock, host } = await setup(EACH);
    const second = host.crash();
    for (const key of ['/a/1', '/a/2']) await source.put(key);
    source.compact();
    const third = await (await second.set(EACH)).crash().set(EACH);
    await clock.advance(1_000);
    expect(third.succeeded).toEqual(['a: /a/1', 'a: /a/2', 'a: (compacted)']);
  });

  test('in a cluster, each change is delivered once', async () => {
    const source = new HistorySource(await fleetStore());
    const hosts = ['h1', 'h2'].map((name) => new Host(source, new Map(), name));
    for (const host of hosts) await host.set({ ...EACH, once: 'cluster' });
    for (const key of keys) await source.put(key);
    await source.clock.advance(10_000);
    expect(hosts.flatMap(({ succeeded }) => succeeded).sort()).toEqual(runs.toSorted());
    expect(hosts.map(({ state }) => state)).toEqual(['Idle', 'Idle']);
  });
});

describe('after_files', () => {
  const AFTER = { ...EACH, afterFiles: true };

  async function held() {
    const rig = await setup(AFTER);
    rig.host.verdict = async () => ({ is: 'rejected', by: '/etc/app' });
    for (const key of ['/a/bad', '/a/other']) await rig.source.put(key);
    await rig.clock.advance(60_000);
    expect([rig.host.state, rig.host.attempts]).toEqual(['Held', []]);
    return rig;
  }

  test('a rejected value is replaced by the one that is applied, and other changes are kept', async () => {
    const { source, clock, host } = await held();
    host.verdict = async () => ({ is: 'applied', revision: 0 });
    await source.put('/a/bad', null);
    await clock.advance(1_000);
    expect([host.state, host.attempts]).toEqual(['Idle', ['a: /a/other', 'a: -/a/bad']]);
  });

  test('held changes survive a restart', async () => {
    const { clock, host } = await held();
    const next = await host.crash().set(AFTER);
    await clock.advance(1_000);
    expect(next.attempts).toEqual(['a: /a/bad', 'a: /a/other']);
  });

  test("an operator can't skip changes that the hook hasn't tried", async () => {
    const { clock, host } = await held();
    expect(await host.hooks.skip('a')).toBeUndefined();
    host.verdict = async () => ({ is: 'applied', revision: 0 });
    await clock.advance(2_000);
    expect(host.attempts).toEqual(['a: /a/bad', 'a: /a/other']);
  });

  test('the advice names the file, or the keys that it skips', async () => {
    const { clock, host } = await held();
    expect(reasonOf(host)?.steps).toMatchObject([{ text: expect.stringContaining('/etc/app'), command: '' }]);
    host.verdict = async () => ({ is: 'rejected', by: '/etc/app', keys: ['/a/bad'] });
    await clock.advance(2_000);
    expect(reasonOf(host)?.steps).toMatchObject([{ text: expect.stringContaining('delete /a/bad.') }]);
    expect(host.logged.at(-1)).toContain('delete /a/bad.');
  });

  test("an operator can't skip the changes that wait for the files of a paused host", async () => {
    const { clock, host } = await held();
    host.setPaused(true);
    expect(await host.hooks.skip('a')).toBeUndefined();
    host.verdict = async () => ({ is: 'applied', revision: 0 });
    host.setPaused(false);
    await clock.advance(60_000);
    expect(host.attempts).toEqual(['a: /a/bad', 'a: /a/other']);
  });

  test("the key of an item that was deleted before it had a file isn't delivered", async () => {
    const { source, clock, host } = await setup(AFTER);
    host.hasReceived = ({ type }) => type === 'delete';
    await source.put('/a/1');
    await clock.advance(100);
    await source.put('/a/1', null);
    await clock.advance(2_000);
    expect(host.attempts).toEqual(['a: -/a/1']);
  });

  test("a value that the files have passed over isn't delivered", async () => {
    const { source, clock, host } = await setup(AFTER);
    host.verdict = () => sleep(clock, 500).then(() => ({ is: 'applied', revision: source.revision }));
    await source.put('/a/1');
    await source.put('/a/1', null);
    expect(host.state).toBe('AwaitingFiles');
    await clock.advance(2_000);
    expect(host.attempts).toEqual(['a: -/a/1']);
  });
});
