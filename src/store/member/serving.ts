import { EntryApplier } from './apply/entry-applier.js';
import { AppliedPermissions } from './apply/permissions.js';
import { Leadership } from './consensus/leadership.js';
import { Proposer } from './consensus/proposer.js';
import { Quota } from './consensus/quota.js';
import { RaftLoop } from './consensus/raft-loop.js';
import type { Core } from './core.js';
import { SnapshotInstall } from './directory/snapshot-install.js';
import { LogRetention } from './log/log-retention.js';
import { LeaderCalls } from './peers/peer-client.js';

/** The core of a member, and the parts through which it reads, writes and leads. */
export type Serving = Readonly<ReturnType<typeof createServing>>;

export function createServing(core: Core) {
  const { options, clock, log, store, auth } = core;
  const retention = new LogRetention(core);
  const permissions = new AppliedPermissions(auth, (lease, from) => store.nextLeaseKey(lease, from));
  const applier = new EntryApplier({ ...core, permissions });
  const install = new SnapshotInstall(core);
  const loop = new RaftLoop({ ...core, retention, applier, install });
  const quota = new Quota({ limitBytes: options.quotaBytes, clock, log, store });
  const proposer = new Proposer({ ...core, loop, quota });
  const leadership = new Leadership({ ...core, loop });
  const leaderCalls = new LeaderCalls(core);
  return { ...core, retention, install, loop, quota, proposer, leadership, leaderCalls };
}
