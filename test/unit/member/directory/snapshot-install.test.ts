import { expect, test } from 'vitest';
import { AuthState } from '../../../../src/auth/state.js';
import { NodeClock } from '../../../../src/io/node/clock.js';
import { NodeRandom } from '../../../../src/io/node/random.js';
import { Lessor } from '../../../../src/lease/lessor.js';
import { Alarms } from '../../../../src/member/apply/alarms.js';
import type { Core } from '../../../../src/member/core.js';
import { SnapshotInstall } from '../../../../src/member/directory/snapshot-install.js';
import { currentPair } from '../../../current-pair.js';
import { quickLogins } from '../../../logins.js';
import { MemoryBackend } from '../../../memory-backend.js';
import { Cluster } from '../../auth/harness.js';
import { openStore, put } from '../../store/harness.js';

test('the permissions of a received state count as soon as its keys can be read', async () => {
  const leader = new Cluster();
  leader.enable();
  put(leader.store, 'secret', '1');
  const copy = await leader.store.copy();
  const received = await MemoryBackend.import(copy.chunks());

  const backend = new MemoryBackend();
  const store = openStore(backend);
  const auth = new AuthState(store, quickLogins(new NodeClock(), new NodeRandom()));
  const seen: unknown[] = [];
  const close = backend.close.bind(backend);
  backend.close = () => {
    seen.push([currentPair(store, 'secret')?.value.toString(), auth.isEnabled]);
    return close();
  };
  const { index, term } = leader.store.applied;
  const staged = { index, term, confState: undefined };
  const install = new SnapshotInstall({
    raft: { pendingSnapshot: index },
    states: { stage: async () => staged, accept: () => {}, install: async () => received },
    store,
    lessor: new Lessor({ clock: new NodeClock(), minTtlSeconds: 1 }),
    alarms: new Alarms(store.table('alarms')),
    auth,
  } as unknown as Core);
  await install.stage(copy.chunks(), () => {});
  await install.install({ index, term, confState: undefined });
  expect(seen).toEqual([['1', true]]);
});
