import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Hook } from '../../../../src/render/confdir/types.ts';
import { HistorySource, Host, hook } from './rig.ts';

const A = hook('a', ['/a']);

async function setup(...hooks: readonly Hook[]) {
  const source = new HistorySource();
  await source.put('/a/old');
  await source.put('/b/old');
  const disk = new Map<string, string>();
  return { source, clock: source.clock, disk, host: await new Host(source, disk).set(...hooks) };
}

const keysOf = (runs: readonly string[]): string[] => runs.flatMap((run) => run.split(' ').slice(1));

describe('delivery', () => {
  test('a hook runs for changes of its keys, but not for those that exist at its start', async () => {
    const { source, clock, host } = await setup(A, hook('b', ['/b', '/a/x']));
    await source.put('/a/x');
    await source.put('/b', null);
    await source.put('/b/2');
    await clock.advance(1_000);
    expect(host.attempts).toEqual(['a: /a/x', 'b: /a/x', 'b: -/b /b/2']);
  });

  test('suspended hooks run for nothing, and then get what they have missed, even without a saved position', async () => {
    const { source, clock, disk, host } = await setup(A);
    await host.hooks.suspend();
    await source.put('/a/1');
    await host.hooks.suspend();
    await clock.advance(1_000);
    expect([host.attempts, host.hooks.reports()]).toEqual([[], []]);
    disk.clear();
    await host.set(A);
    expect(host.attempts).toEqual(['a: /a/1']);
  });

  test('a failed run is retried together with newer events, with exponential backoff', async () => {
    const { source, clock, host } = await setup(A);
    host.fails = () => host.attempts.length < 10 || host.attempts.length === 11;
    await source.put('/a/1');
    await clock.advance(500);
    await source.put('/a/2');
    await clock.advance(300_000);
    expect(host.attempts.slice(0, 2)).toEqual(['a: /a/1', 'a: /a/1 /a/2']);
    await source.put('/a/3');
    await clock.advance(5_000);
    const delays = host.runs.slice(1).map(({ at }, index) => at - (host.runs[index]?.at ?? 0) - 100);
    expect(delays.slice(0, 9)).toEqual([1000, 2000, 4000, 8000, 16_000, 32_000, 60_000, 60_000, 60_000]);
    expect(delays.at(-1)).toBe(1_000);
  });

  test.each([
    ['a run', 50, 0],
    ['a backoff', 500, 1],
  ])(
    'closing during %s starts nothing more, and the next process gets the events',
    async (_, ms, attempts) => {
      const { source, clock, host } = await setup(A);
      host.fails = () => true;
      await source.put('/a/1');
      await clock.advance(ms);
      await host.hooks.close();
      await clock.advance(100_000);
      expect([host.running, host.attempts.length]).toEqual([0, attempts]);
      expect((await host.crash().set(A)).succeeded).toEqual(['a: /a/1']);
    },
  );

  test('no event is lost, reordered or repeated after a success, in any order of changes, failures and crashes', async () => {
    const step = fc.constantFrom('put', 'put', 'break', 'repair', 'wait', 'pause', 'crash', 'rename');
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), async (steps) => {
        const { source, clock, host: first } = await setup(A);
        const hosts = [first];
        const keys: string[] = [];
        let [host, isBroken] = [first, false];
        for (const [at, action] of steps.entries()) {
          host.fails = () => isBroken;
          if (action === 'put') await source.put(`/a/${keys.push(`/a/${keys.length + 1}`)}`);
          else if (action === 'wait' || action === 'pause')
            await clock.advance(action === 'wait' ? 60_000 : 50);
          else if (action === 'rename') await host.set({ ...A, name: `n${at}` });
          else if (action !== 'crash') isBroken = action === 'break';
          else {
            host = await host.crash().set(A);
            hosts.push(host);
          }
        }
        isBroken = false;
        await clock.advance(61_000);
        expect(keysOf(hosts.flatMap(({ succeeded }) => succeeded))).toEqual(keys);
      }),
      { numRuns: 50 },
    );
  });

  test('a run that throws is a failure, and loses no event', async () => {
    const { source, clock, host } = await setup(A);
    host.startError = new RangeError('out of memory');
    for (const key of ['/a/1', '/a/2', '/a/3']) {
      await source.put(key);
      await clock.advance(5_000);
    }
    const { state } = host;
    host.startError = undefined;
    await clock.advance(60_000);
    expect([host.succeeded, state]).toEqual([['a: /a/1 /a/2 /a/3'], 'Failed']);
  });

  test('the output of a sensitive hook is in no report', async () => {
    const { source, clock, host } = await setup({ ...A, sensitive: true });
    host.fails = () => true;
    await source.put('/a/1');
    await clock.advance(500);
    expect(host.state).toBe('Failed');
    expect(JSON.stringify([host.hooks.reports(), host.runs])).not.toContain('a: /a/1');
  });
});

describe('gaps', () => {
  test('after a compaction, a hook is told, and gets the keys that have changed', async () => {
    const { source, host } = await setup(A);
    const next = host.crash();
    for (const key of ['/a/2', '/a/1', '/a/2']) await source.put(key);
    source.compact();
    expect((await next.set(A)).succeeded).toEqual(['a: (compacted) /a/1 /a/2']);
    expect((await next.crash().set(A)).attempts).toEqual([]);
  });

  test('the checkpoint of an idle hook keeps up with compaction', async () => {
    const { source, clock, host } = await setup(A);
    await source.put('/b/1');
    source.compact();
    await clock.advance(30_000);
    expect((await host.crash().set(A)).attempts).toEqual([]);
  });

  test('a backend without history tells a hook after each restart, until it has succeeded', async () => {
    const { source, clock, host } = await setup(A);
    source.canResume = false;
    const next = host.crash();
    next.fails = () => next.attempts.length === 1;
    await next.set(A);
    await clock.advance(100_000);
    expect(next.attempts).toEqual(['a: (no_history)', 'a: (no_history)']);
  });

  test('in a directory that a new container lacks, a missing file of checkpoints is a gap, once', async () => {
    const [source, disk] = [new HistorySource(), new Map<string, string>()];
    const first = await new Host(source, disk, 'host', true).set(A);
    expect(first.succeeded).toEqual(['a: (replaced)']);
    first.crash();
    await source.put('/a/1');
    expect((await new Host(source, disk, 'host', true).set(A)).succeeded).toEqual(['a: /a/1']);
  });

  test('such a gap swallows no change that was made since the daemon has started', async () => {
    const source = new HistorySource();
    const declaredAt = { origin: source.origin, revision: await source.put('/a/old') };
    await source.put('/a/1');
    const host = new Host(source, new Map(), 'host', true);
    await Promise.all([host.hooks.setHooks([A], Promise.resolve(declaredAt)), source.clock.advance(1_000)]);
    expect(keysOf(host.succeeded)).toEqual(['(replaced)', '/a/1']);
  });

  test('the first hook of a daemon that has kept such a directory gets no gap', async () => {
    const [source, disk] = [new HistorySource(), new Map<string, string>()];
    (await new Host(source, disk, 'host', true).set()).crash();
    expect((await new Host(source, disk, 'host', true).set(A)).succeeded).toEqual([]);
  });

  test('a damaged file of checkpoints is a gap', async () => {
    const { disk, host } = await setup(A);
    disk.set('hooks.json', '{"version":1,"hoo');
    expect((await host.crash().set(A)).succeeded).toEqual(['a: (replaced)']);
  });
});

describe.each(['while it runs', 'while it is stopped'])('conf.d is edited %s', (when) => {
  /** Edits the hooks while `a` fails on /a/1 and after a change of /b/1. Returns the runs that succeed then. */
  async function redefined(...hooks: readonly Hook[]): Promise<readonly string[]> {
    const { source, clock, host } = await setup(A);
    host.fails = () => true;
    await source.put('/a/1');
    await source.put('/b/1');
    await clock.advance(500);
    host.fails = () => false;
    const next = await (when === 'while it runs' ? host : host.crash()).set(...hooks);
    await clock.advance(5_000);
    await source.put('/b/2');
    await clock.advance(500);
    return next.succeeded;
  }

  test('a renamed hook, and one with another command, get what is pending and nothing older', async () => {
    expect(await redefined({ ...A, name: 'z' })).toEqual(['a: /a/1']);
    expect(await redefined({ ...A, target: 'fixed' })).toEqual(['fixed: /a/1']);
  });

  test('added keys count from now on', async () => {
    expect(await redefined({ ...A, subtrees: ['/a', '/b'] })).toEqual(['a: /a/1', 'a: /b/2']);
  });

  test('a new hook starts at the present, even if it takes the name of another one', async () => {
    const inserted = hook('a', ['/a', '/b'], { target: 'new' });
    expect(await redefined(inserted, { ...A, name: 'a#2' })).toEqual(['a: /a/1', 'new: /b/2']);
  });
});

describe.each(['while it runs', 'while it is stopped'])("a hook's file gets an error %s", (when) => {
  const X = hook('x#1', ['/a']);

  /** Unloads X, which has yet to deliver /a/1. */
  async function unloaded() {
    const { source, clock, disk, host: first } = await setup(X);
    first.setPaused(true);
    await source.put('/a/1');
    const host = when === 'while it runs' ? first : first.crash();
    const setBeside = (...hooks: readonly Hook[]) =>
      Promise.all([host.hooks.setHooks(hooks, undefined, ['x#']), clock.advance(1_000)]);
    await setBeside();
    host.setPaused(false);
    return { source, disk, host, setBeside };
  }

  test('a new hook with the same keys leaves it its backlog, which outlasts an empty conf.d and a crash', async () => {
    const { source, host, setBeside } = await unloaded();
    const other = hook('y#1', ['/a']);
    await setBeside(other);
    await source.put('/a/2');
    await source.clock.advance(1_000);
    await host.hooks.suspend();
    await setBeside(other);
    const next = await host.crash().set(other, { ...X, target: 'fixed' });
    expect([host.succeeded, next.succeeded]).toEqual([['y#1: /a/2'], ['fixed: /a/1 /a/2']]);
  });

  test('it takes its backlog to another file', async () => {
    const { host, setBeside } = await unloaded();
    await setBeside({ ...X, name: 'y#1' });
    expect(host.succeeded).toEqual(['x#1: /a/1']);
  });

  test('it is forgotten when the file is removed', async () => {
    const { host } = await unloaded();
    await host.set();
    expect((await host.set(X)).attempts).toEqual([]);
  });

  test('it gets a gap if the checkpoints are lost meanwhile, unlike a hook that is added later', async () => {
    const { source, disk, host } = await unloaded();
    const next = host.crash();
    disk.set('hooks.json', 'damaged');
    await Promise.all([next.hooks.setHooks([], undefined, ['x#']), source.clock.advance(1_000)]);
    const last = await next.crash().set(X);
    await last.set(X, hook('y#1', ['/b']));
    expect(last.succeeded).toEqual(['x#1: (replaced)']);
  });
});

describe('an operator', () => {
  async function stuck() {
    const rig = await setup(A);
    rig.host.fails = (run) => run.includes('bad');
    await rig.source.put('/a/bad');
    await rig.clock.advance(200);
    await rig.source.put('/a/good');
    await rig.clock.advance(10_000);
    return rig;
  }

  test('skips only the events of the first failed run, for good', async () => {
    const { clock, host } = await stuck();
    expect(await host.hooks.skip('a')).toMatchObject({ keys: ['/a/bad'], changes: 1 });
    await clock.advance(100);
    expect([host.succeeded, host.state]).toEqual([['a: /a/good'], 'Idle']);
    expect(await host.hooks.skip('a')).toBeUndefined();
    expect((await host.crash().set(A)).attempts).toEqual([]);
  });

  test('skips during a retry, which is terminated', async () => {
    const { clock, host } = await stuck();
    expect(host.hooks.retry(undefined)).toEqual(['a']);
    await clock.advance(50);
    expect([host.running, host.state]).toEqual([1, 'Failed']);
    await host.hooks.skip('a');
    await clock.advance(100);
    expect([host.succeeded, host.state]).toEqual([['a: /a/good'], 'Idle']);
  });

  test('waits for the hooks of a key, without waiting for their backoff', async () => {
    const { source, clock, host } = await stuck();
    const wait = async (key: string) => {
      const waited = host.hooks.wait(await source.put(key), { keys: [key] }, new AbortController().signal);
      await clock.advance(100);
      return (await waited).map(({ outcome }) => outcome);
    };
    expect(await wait('/b/1')).toEqual(['failedEarlier']);
    expect(await wait('/a/1')).toEqual(['failed']);
    host.fails = () => false;
    expect(await wait('/a/2')).toEqual(['delivered']);
  });

  test.each([
    ['/a/1', 'failed'],
    ['/b/1', 'failedEarlier'],
  ])('that waits for any key after a change of %s gets the outcome %s', async (key, outcome) => {
    const { source, clock, host } = await stuck();
    const waited = host.hooks.wait(await source.put(key), {}, new AbortController().signal);
    await clock.advance(100);
    expect(await waited).toMatchObject([{ outcome }]);
  });
});

describe('a wait for a hook that was blocked', () => {
  test.each([{ keys: ['/a/old'] }, {}, { includesEarlier: true }])(
    'continues if the block ends just as the source returns: %j',
    async (change) => {
      const { source, clock, host } = await setup(hook('a', ['/a'], { minEntries: 1 }));
      const revision = await source.put('/a/old', null);
      source.notify((listener) => listener.disconnected('lost'));
      const waited = host.hooks
        .wait(revision, change, new AbortController().signal)
        .then((outcomes) => [outcomes.map(({ outcome }) => outcome), [...host.succeeded]]);
      await clock.advance(0);
      source.notify((listener) => listener.connected('history'));
      await source.put('/a/new');
      expect(await clock.until(waited)).toEqual([['delivered'], ['a: (blocked) -/a/old /a/new']]);
    },
  );

  test.each([{ keys: ['/a/new'] }, {}])(
    'fails if a held gap may stand for its change: %j',
    async (change) => {
      const { source, clock, host } = await setup(hook('a', ['/a']));
      const revision = source.revision + 1;
      source.notify((listener) =>
        listener.snapshot({ origin: source.origin, revision: revision + 1, pairs: [] }),
      );
      const waited = host.hooks.wait(revision, change, new AbortController().signal);
      expect(await clock.until(waited)).toMatchObject([{ outcome: 'failed' }]);
    },
  );

  test.each([false, true])(
    'includes the run for a released gap, with after_files = %s',
    async (afterFiles) => {
      const { source, clock, host } = await setup(hook('a', ['/a'], { afterFiles }));
      host.verdict = async () => ({ is: 'pending' });
      // The key vanishes in a revision that has been compacted.
      const revision = source.revision + 1;
      source.notify((listener) => listener.snapshot({ origin: source.origin, revision, pairs: [] }));
      await source.put('/b/old');
      await source.put('/a/old');
      const waited = host.hooks
        .wait(revision, {}, new AbortController().signal)
        .then((outcomes) => [outcomes.map(({ outcome }) => outcome), [...host.succeeded]]);
      await clock.advance(0);
      host.verdict = async () => ({ is: 'applied', revision: 0 });
      expect(await clock.until(waited)).toEqual([['delivered'], ['a: (compacted)']]);
    },
  );
});

test('a hook with a name keeps its progress when its place, command and keys change at once', async () => {
  const source = new HistorySource();
  const named = (defaultName: string, target: string, subtrees: readonly string[]) =>
    hook('named', subtrees, { defaultName, target });
  const host = (await new Host(source).set(named('h#1', 'old', ['/a']))).crash();
  await source.put('/a/1');
  await host.set(hook('h#1', ['/a']), named('h#2', 'new', ['/a', '/b']));
  expect(host.succeeded).toEqual(['new: /a/1']);
});
