import { MemberAuthenticator } from '../auth/authenticator.js';
import { AuthState } from '../auth/state.js';
import { messageOf } from '../base/errors.js';
import { etcdError } from '../base/etcd-errors.js';
import { formatId } from '../cluster/identity.js';
import { getMember, isRemoved, listMembers, memberName } from '../cluster/members.js';
import { sparingLog } from '../io/sparing-log.js';
import { Lessor } from '../lease/lessor.js';
import { AlarmRequest_AlarmAction, AlarmType } from '../proto/generated/etcd_rpc.js';
import type { Hello } from '../proto/generated/peer.js';
import { V2Counts } from '../v2/counts.js';
import { SEGMENT_BYTES } from '../wal/segment.js';
import { Alarms } from './apply/alarms.js';
import type { AppliedCompaction } from './apply/apply.js';
import { EntryApplier } from './apply/entry.js';
import { AppliedPermissions } from './apply/permissions.js';
import { drawId } from './directory/data-directory.js';
import { Defragmentation } from './directory/defragmentation.js';
import { KnownPeers, PEER_PROTOCOL } from './directory/known-peers.js';
import { SnapshotInstall } from './directory/snapshot-install.js';
import { failureOf } from './halt.js';
import { LeaseIds, Leases } from './leases.js';
import { LogRetention } from './log/log-retention.js';
import { MemberLog } from './log/log-storage.js';
import { AUTH_LOG_VERSION, LOG_VERSION } from './log/log-version.js';
import { openRaft, readConfState } from './log/open-raft.js';
import { RaftLoop } from './loop.js';
import { Member } from './member.js';
import { LeaderCalls } from './membership/leader-calls.js';
import { Leadership } from './membership/leadership.js';
import { Membership } from './membership/membership.js';
import { type Opened, openState } from './open-state.js';
import type { MemberOptions, MemberPorts } from './options.js';
import { Peers } from './peers.js';
import { Proposals } from './proposals/proposals.js';
import { Proposer } from './proposals/proposer.js';
import { ResponseHeaders } from './response-headers.js';
import type { Identity } from './types.js';
import { AutoCompaction } from './upkeep/auto-compaction.js';
import { catchUp } from './upkeep/catch-up.js';
import { Connections } from './upkeep/connections.js';
import { Downgrade } from './upkeep/downgrade.js';
import type { Duty, News } from './upkeep/duty.js';
import { Elections } from './upkeep/elections.js';
import { HashCheck, hashKv } from './upkeep/hash-check.js';
import { Introduction } from './upkeep/introduction.js';
import { LeaseExpiry } from './upkeep/lease-expiry.js';
import { Quota } from './upkeep/quota.js';
import { Removal } from './upkeep/removal.js';
import { Space } from './upkeep/space.js';
import { Statistics } from './upkeep/statistics.js';
import { tokenLog, Users } from './users.js';
import { MemberV2Keys } from './v2-keys.js';

const MiB = 1024 * 1024;

/** Maximum size of the log in memory, in bytes; older entries are read back from the WAL. */
const MAX_LOG_BYTES = 16 * MiB;
/** Maximum size of the log on disk that is kept for members that are receiving a snapshot, in bytes. */
const MAX_HELD_LOG_BYTES = 4 * 1024 * MiB;

/**
 * Starts a member on its data directory. In a cluster of one, this resolves when the member can serve requests. With
 * other members it may take long until there is a leader, so there it resolves as soon as the member takes part. The
 * caller must hold the directory's lock. Fails with `data_folder`, `wal_corrupt` or `disk`; the message names the file
 * and what to do.
 */
export async function startMember(options: MemberOptions, ports: MemberPorts): Promise<Member> {
  try {
    return await run(await openState(options, ports));
  } catch (error) {
    throw failureOf(error);
  }
}

/**
 * Builds the parts of a member, each from parts that exist already. No callback runs before the end, when the network,
 * the log and the loop start to deliver. Resolves when the member takes part, and rejects if it halts before that.
 */
async function run(opened: Opened): Promise<Member> {
  const { options, ports, directory, wal, contents, store, fullDisk, halt } = opened;
  const { clock, log, logins, network, random } = ports;
  const { electionMs, heartbeatMs, maxRequestBytes, clientUrls, reportedVersion } = options;
  const { transport } = network;
  const { identity: own, local, states, boot } = directory;
  const self = own.memberId;
  const identity: Identity = {
    memberId: self,
    clusterId: own.clusterId,
    instance: own.instance,
    name: options.cluster.self.name,
  };
  const hello: Hello = {
    clusterId: own.clusterId,
    memberId: self,
    instance: own.instance,
    tokenDigest: own.tokenDigest,
    peerUrls: [...options.peerUrls],
    protocol: PEER_PROTOCOL,
    logVersion: LOG_VERSION,
    boot,
    bootId: drawId(random),
  };
  // For the log. While the member is stopping, its state can't be read.
  const nameOf = (id: bigint) => {
    try {
      return memberName(store.table('members'), id, options.cluster.members);
    } catch {
      return formatId(id);
    }
  };
  const isRemovedMember = (id: bigint) => isRemoved(store.table('removedMembers'), id);

  // The log, and what applies it.
  const storage = new MemberLog({
    wal,
    base: store.applied,
    entries: contents.entries,
    maxBytes: MAX_LOG_BYTES,
    snapshot: () => {
      const { index, term } = store.applied;
      return { data: Buffer.alloc(0), metadata: { index, term, confState: readConfState(store) } };
    },
    failed: (error) => halt.because(error),
  });
  const raft = openRaft({
    self,
    electionMs,
    heartbeatMs,
    random,
    storage,
    hardState: contents.hardState,
    store,
  });
  const alarms = new Alarms(store.table('alarms'));
  const auth = new AuthState(store, logins);
  const lessor = new Lessor({ clock, minTtlSeconds: Math.ceil((1.5 * electionMs) / 1000) });
  lessor.load(store);
  // What most parts need. Each declares in its own type what it takes from these.
  const base = { self, identity, clock, log, halt, nameOf, transport, raft, store, local, alarms, lessor };
  const requestTimeoutMs = 5_000 + 2 * electionMs;
  const proposals = new Proposals({ member: self, boot }, requestTimeoutMs);
  const retention = new LogRetention({
    raft,
    wal,
    storage,
    store,
    catchUpEntries: options.catchUpEntries,
    maxHeldBytes: MAX_HELD_LOG_BYTES,
    walSegmentBytes: options.walSegmentBytes ?? SEGMENT_BYTES,
  });
  const v2Counts = new V2Counts();
  const permissions = new AppliedPermissions(auth, (lease, from) => store.nextLeaseKey(lease, from));
  const applier = new EntryApplier({ ...base, auth, permissions, v2Counts });
  const install = new SnapshotInstall({ ...base, states, auth });
  const statistics = new Statistics(identity, clock);
  const headers = new ResponseHeaders(identity, raft);
  const loop = new RaftLoop(
    { ...base, storage, wal, retention, applier, install, proposals, headers, statistics },
    { member: self, boot, tickMs: heartbeatMs, requestTimeoutMs, electionTimeoutMs: electionMs },
  );

  // What handles requests from clients and peers.
  const quota = new Quota({ limitBytes: options.quotaBytes, clock, log, store });
  const proposer = new Proposer({ ...base, loop, proposals, quota, maxRequestBytes });
  const leadership = new Leadership({ ...base, loop, electionMs });
  const serving = { ...base, loop, headers, proposer, leadership };
  const leader = () => raft.status.leader;
  const leaderCalls = new LeaderCalls({ hello, clock, transport, timeoutMs: requestTimeoutMs, leader });
  const leases = new Leases({ ...serving, ids: new LeaseIds(self, clock.wallMs()), leaderCalls });
  const refusals = sparingLog(log, clock);
  const authenticator = new MemberAuthenticator({ state: auth, logins, log: tokenLog(serving), refusals });
  const users = new Users({ ...serving, state: auth, passwords: logins.passwords, authenticator });
  const v2 = new MemberV2Keys({ ...serving, counts: v2Counts });
  const membership = new Membership({
    identity,
    token: options.clusterToken,
    clock,
    strictReconfigCheck: options.strictReconfigCheck,
    status: () => raft.status,
    members: () => listMembers(store.table('members')),
    isRemoved: isRemovedMember,
    activeSince: (id) => transport.activeSince(id),
    linearizable: () => loop.readIndex(),
    propose: async (change) => (await proposer.changeMembers(change)).members,
    askLeader: (kind) => leaderCalls.ask(kind),
  });

  // What the member does on its own.
  const autoCompaction = new AutoCompaction({
    ...base,
    policy: options.autoCompaction,
    compact: async (revision) => {
      const value = { revision, physical: false };
      const applied = await proposer.proposeAsLeader<AppliedCompaction>({ $case: 'compaction', value });
      await applied.physical;
    },
  });
  const hashCheck = new HashCheck({
    ...base,
    intervalMs: options.hashCheckMs,
    leader,
    others: () => {
      const { voters, learners } = raft.status.confState;
      return [...voters, ...learners].filter((id) => id !== self);
    },
    isCorrupt: () => alarms.isRaised(AlarmType.Corrupt),
    linearizable: () => loop.readIndex(),
    hash: (revision) => hashKv(store, revision),
    ask: (id, revision) => leaderCalls.askHash(id, revision),
    raise: async (memberID) => {
      const value = { action: AlarmRequest_AlarmAction.Activate, alarm: AlarmType.Corrupt, memberID };
      await proposer.propose({ $case: 'alarm', value });
    },
  });
  const duties: readonly Duty[] = [
    new Elections({
      ...serving,
      electionMs,
      unreachable: () =>
        listMembers(store.table('members'))
          .map(({ id }) => id)
          .filter((id) => id !== self && transport.activeSince(id) === undefined),
    }),
    new Connections(serving),
    new Introduction({ ...base, clientUrls, intervalMs: electionMs, requests: proposer }),
    new Downgrade({
      ...base,
      intervalMs: electionMs,
      requests: proposer,
      versionOf: async (id) => (id === self ? reportedVersion : await leaderCalls.askVersion(id)),
    }),
    new Space({ self, log, fullDisk, quota, autoCompaction, leadership }),
    new LeaseExpiry(self, lessor, proposer),
    new Removal({ ...serving, electionMs }),
    statistics,
  ];

  const member = new Member({
    ...serving,
    proposals,
    quota,
    leases,
    rules: auth,
    authenticator,
    users,
    v2,
    membership,
    statistics,
    defragmentation: new Defragmentation({ ...base, states }),
    close: async (cleanly) => {
      const reason = etcdError('stopped');
      await loop.stop(reason);
      proposals.failAll(reason);
      hashCheck.stop();
      await transport.close();
      if (cleanly) {
        await store.close();
      } else {
        await store.halt();
        await states.backend.close();
      }
      await wal.close();
    },
  });
  const peerLog = sparingLog(log, clock);
  const knownPeers = new KnownPeers({
    hello,
    local,
    log: peerLog,
    standing: {
      isRemoved: isRemovedMember,
      isMember: (id) => getMember(store.table('members'), id) !== undefined,
    },
    nameOf,
    // An older member would serve everybody: the state that it receives means nothing to it.
    requiredLogVersion: () => (auth.isEnabled ? AUTH_LOG_VERSION : 0),
    isConnected: (id) => transport.answers(id),
    duplicate: ({ memberId, peerUrls }) => {
      const kind = { $case: 'duplicate' as const, value: { peerUrls } };
      transport.call(memberId, { hello, to: memberId, kind }, requestTimeoutMs).catch((error) => {
        log.warn({}, `could not tell a member that another daemon has its identity: ${messageOf(error)}`);
      });
    },
  });
  const peers = new Peers({
    ...serving,
    log: peerLog,
    hello,
    knownPeers,
    membership,
    retention,
    install,
    leases,
    reportedVersion,
  });

  await new Promise<void>((takesPart, failed) => {
    halt.hear((reason) => {
      log.error({ code: reason.code }, `the member halts: ${reason.message}`);
      failed(reason);
      ports.halted(reason);
      void member.halt();
    });
    const hear = (news: News): void => {
      for (const duty of duties) duty.hear(news);
      if (news.is === 'members' && raft.status.confState.voters.length > 1) takesPart();
    };
    network.connect(peers);
    transport.setPeers(directory.peers);
    loop.start(hear);
    hashCheck.start();
    hear({ is: 'members' });
    // A joining member can't reach anyone until the leader contacts it.
    if (own.joined) takesPart();
    void catchUp(serving).then(takesPart);
  });
  return member;
}
