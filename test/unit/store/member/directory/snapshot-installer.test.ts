import { expect, test } from 'vitest';
import { NodeClock } from '../../../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../../../src/lib/node/random.ts';
import { AuthState } from '../../../../../src/store/auth/state.ts';
import { Lessor } from '../../../../../src/store/lease/lessor.ts';
import { Alarms } from '../../../../../src/store/member/apply/alarms.ts';
import {
  SnapshotInstaller,
  type SnapshotInstallerDeps,
} from '../../../../../src/store/member/directory/snapshot-installer.ts';
import { quickAuthProviders } from '../../../../support/auth-providers.ts';
import { currentPair } from '../../../../support/current-pair.ts';
import { MemoryBackend } from '../../../../support/memory-backend.ts';
import { Cluster } from '../../auth/harness.ts';
import { openStore, put } from '../../mvcc/harness.ts';

test('the permissions of a snapshot apply as soon as its keys can be read', async () => {
  const leader = new Cluster();
  leader.enable();
  put(leader.store, 'secret', '1');
  const copy = await leader.store.copy();
  const received = await MemoryBackend.import(copy.chunks());

  const backend = new MemoryBackend();
  const store = openStore(backend);
  const auth = new AuthState(store, quickAuthProviders(new NodeClock(), new NodeRandom()));
  const seen: unknown[] = [];
  const close = backend.close.bind(backend);
  backend.close = () => {
    seen.push([currentPair(store, 'secret')?.value.toString(), auth.isEnabled]);
    return close();
  };
  const { index, term } = leader.store.applied;
  const staged = { index, term, confState: undefined };
  const installer = new SnapshotInstaller({
    raft: { pendingSnapshot: index },
    stateDirectory: { stage: async () => staged, accept: () => {}, install: async () => received },
    store,
    lessor: new Lessor({ clock: new NodeClock(), minTtlSeconds: 1 }),
    alarms: new Alarms(store.table('alarms')),
    auth,
  } as unknown as SnapshotInstallerDeps);
  await installer.stage(copy.chunks(), () => {});
  await installer.install({ index, term, confState: undefined });
  expect(seen).toEqual([['1', true]]);
});
