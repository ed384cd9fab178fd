import { expect, test } from 'vitest';
import type { Snapshot, SourceListener } from '../../../../../src/backends/index.ts';
import { observedSource, SourceGuard } from '../../../../../src/render/desired/index.ts';
import { StateDirectory } from '../../../../../src/render/disk/index.ts';
import { Rig } from '../../scenarios/support/rig.ts';

/** A guard whose subscriptions are driven one by one. `snapshots` has what their hooks have got. */
function setUp() {
  const { files, clock, deps, source } = new Rig();
  const { log } = deps;
  const guard = new SourceGuard({
    directory: new StateDirectory(files, '/state', log),
    clock,
    log,
    acceptsSource: false,
  });
  const listeners: SourceListener[] = [];
  const snapshots: Snapshot[] = [];
  source.subscribe = (_subtrees, listener) => {
    listeners.push(listener);
    return { close: async () => {} };
  };
  const subscribe = () => {
    const index = listeners.length;
    observedSource(source, guard).subscribe([''], {
      resumeFrom: () => undefined,
      snapshot: (snapshot) => snapshots.push(snapshot),
      changes: () => {},
      connected: () => {},
      disconnected: () => {},
    });
    return {
      read(revision: number, more: Partial<Snapshot> = {}): void {
        listeners[index]?.snapshot({ origin: 'c', revision, pairs: [], ...more });
        listeners[index]?.newest?.(revision);
      },
      reach: (revision: number) =>
        listeners[index]?.changes({ revision, changes: [], committedAtMs: undefined }),
    };
  };
  return { guard, subscribe, snapshots };
}

test('a snapshot that another subscription has overtaken blocks nothing', () => {
  const { guard, subscribe } = setUp();
  const [fast, slow] = [subscribe(), subscribe()];
  fast.read(11);
  slow.read(10);
  expect([guard.reason, guard.neededRevision]).toEqual([undefined, 0]);
  subscribe().read(10);
  expect(guard.reason).toMatchObject({ kind: 'lostRevision' });
});

test('a subscription that meets a restore only after it was accepted does not block the host again', async () => {
  const { guard, subscribe } = setUp();
  const [fast, slow] = [subscribe(), subscribe()];
  fast.read(100);
  slow.read(100);
  fast.read(10);
  expect(guard.reason).toMatchObject({ kind: 'lostRevision' });
  await guard.accept();
  fast.reach(11);
  slow.read(10);
  expect(guard.reason).toBeUndefined();
});

test('a second restore blocks the host again, although no key has changed since the first', async () => {
  const { guard, subscribe } = setUp();
  const files = subscribe();
  files.read(100);
  files.read(10);
  await guard.accept();
  files.read(5);
  expect(guard.reason).toMatchObject({ kind: 'lostRevision' });
});

test('a snapshot that is repeated for another backend is no sign of a member that lags', () => {
  const { guard, subscribe } = setUp();
  const resumed = subscribe();
  resumed.read(10, { currentRevision: 10 });
  resumed.reach(20);
  resumed.read(20, { currentRevision: 10 });
  expect([guard.reason, guard.neededRevision]).toEqual([undefined, 0]);
});

test('hooks keep their positions in a later store that has the ID of an abandoned one', () => {
  const { subscribe, snapshots } = setUp();
  const hook = subscribe();
  hook.read(1);
  hook.read(5, { origin: 'd' });
  hook.read(9);
  expect(snapshots.map(({ abandoned }) => abandoned)).toEqual([undefined, 'c', undefined]);
});
