import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import type { CommandResult, RunCommand } from '../../../../src/lib/subprocess/types.js';
import type {
  Change,
  Pair,
  Snapshot,
  Source,
  SourceListener,
} from '../../../../src/render/backends/source.js';
import type { Hook } from '../../../../src/render/confdir/types.js';
import { HookSet, toHookBatch } from '../../../../src/render/hooks/hook-set.js';
import { VirtualClock } from '../../../sim/clock.js';

/** A source driven by the test. */
class ManualSource implements Source {
  readonly name = 'manual';
  listener: SourceListener | undefined;
  subtrees: readonly string[] = [];

  load(): Promise<Snapshot> {
    return Promise.reject(new Error('not used'));
  }

  subscribe(subtrees: readonly string[], listener: SourceListener) {
    this.subtrees = subtrees;
    this.listener = listener;
    return { close: () => Promise.resolve() };
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

const ok: CommandResult = { ok: true, outcome: 'exit 0', exitCode: 0, output: '', durationMs: 1 };

function hook(name: string, ...subtrees: string[]): Hook {
  return {
    name,
    position: { file: 'h.toml', line: 1, column: 1 },
    prefix: '',
    sensitive: false,
    subtrees,
    command: name,
    timeoutMs: 1000,
  };
}

function pair(key: string, value: string, modRevision: number): Pair {
  return { key, value, modRevision };
}

function setup() {
  const runs: string[] = [];
  const run: RunCommand = async (spec, { input }) => {
    const keys = (input ?? '')
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { key: string }).key);
    runs.push(`${String(spec)}: ${keys.join(' ')}`);
    return ok;
  };
  const clock = new VirtualClock();
  const source = new ManualSource();
  const hooks = new HookSet({ source, run, clock, log: silentLog });
  const snapshot = (revision: number, ...pairs: Pair[]) =>
    source.listener?.snapshot({ origin: 'c', revision, pairs });
  const changes = (revision: number, ...list: Change[]) =>
    source.listener?.changes({ revision, changes: list, committedAtMs: undefined });
  return { runs, clock, source, hooks, snapshot, changes };
}

test('a hook runs for changes of its keys, but not for the initial snapshot', async () => {
  const { runs, clock, source, hooks, snapshot, changes } = setup();
  await hooks.setHooks([hook('a', '/a'), hook('b', '/b', '/a/x')]);
  expect(source.subtrees).toEqual(['/a', '/b']);
  snapshot(5, pair('/a/1', 'v', 3));
  await clock.advance(0);
  expect(runs).toEqual([]);
  changes(6, { type: 'put', pair: pair('/a/x', 'v', 6) }, { type: 'delete', key: '/b', modRevision: 6 });
  await clock.advance(0);
  expect(runs).toEqual(['a: /a/x', 'b: /a/x /b']);
});

test('changes during a disconnection are found in the next snapshot', async () => {
  const { runs, clock, hooks, snapshot } = setup();
  await hooks.setHooks([hook('a', '/a')]);
  snapshot(5, pair('/a/1', 'v', 3), pair('/a/2', 'v', 4), pair('/a/3', 'v', 5));
  snapshot(9, pair('/a/1', 'v', 3), pair('/a/2', 'w', 8), pair('/a/4', 'v', 9));
  await clock.advance(0);
  expect(runs).toEqual(['a: /a/2 /a/4 /a/3']);
});

test('a snapshot of another cluster triggers no hook', async () => {
  const { runs, clock, source, hooks, snapshot } = setup();
  await hooks.setHooks([hook('a', '/a')]);
  snapshot(5, pair('/a/1', 'v', 3));
  source.listener?.snapshot({ origin: 'other', revision: 2, pairs: [pair('/a/9', 'v', 2)] });
  await clock.advance(0);
  expect(runs).toEqual([]);
});

test('replacing hooks loses no change for a kept hook, and replays none to a new one', async () => {
  const { runs, clock, hooks, snapshot } = setup();
  await hooks.setHooks([hook('a', '/a')]);
  snapshot(5, pair('/a/1', 'v', 3));
  await hooks.setHooks([hook('a', '/a'), hook('b', '/b')]);
  // /a/1 changed in between; /b/1 had been there all the time.
  snapshot(6, pair('/a/1', 'w', 6), pair('/b/1', 'v', 2));
  await clock.advance(0);
  expect(runs).toEqual(['a: /a/1']);
});

test('toHookBatch keeps only the changes in the hook’s subtrees', () => {
  const changes = [
    { type: 'put', pair: { key: '/a/x', value: '1', modRevision: 5 } },
    { type: 'put', pair: { key: '/ab', value: '2', modRevision: 5 } },
    { type: 'delete', key: '/a', modRevision: 6 },
  ] as const;
  expect(toHookBatch({ revision: 6, changes, committedAtMs: undefined }, ['/a'])).toEqual({
    revision: 6,
    events: [
      { type: 'put', key: '/a/x', value: '1', modRevision: 5 },
      { type: 'delete', key: '/a', value: '', modRevision: 6 },
    ],
  });
});
