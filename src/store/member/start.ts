import { etcdError, messageOf } from '../../lib/index.ts';
import { type Log, rateLimitedLog } from '../../lib/io/index.ts';
import type { Hello } from '../../proto/generated/peer.ts';
import { ConfState } from '../../proto/generated/raft.ts';
import { AuthState, MemberAuthenticator } from '../auth/index.ts';
import { RaftCluster } from '../cluster/index.ts';
import { LeaseClock, Lessor } from '../lease/index.ts';
import { CONF_STATE_ROW, type Store } from '../mvcc/index.ts';
import { Prng, RawNode } from '../raft/index.ts';
import { V2Stats } from '../v2/index.ts';
import { Alarms } from './apply/alarms.ts';
import { EntryApplier } from './apply/entry-applier.ts';
import { OperationCounts } from './apply/operation-counts.ts';
import { ApplyAuthorizer } from './apply/permissions.ts';
import type { BackgroundTask } from './consensus/events.ts';
import { Leadership } from './consensus/leadership.ts';
import { PendingProposals } from './consensus/proposals.ts';
import { Proposer } from './consensus/proposer.ts';
import { Quota } from './consensus/quota.ts';
import { RaftLoop } from './consensus/raft-loop.ts';
import { ResponseHeaders } from './consensus/response-headers.ts';
import { Statistics } from './consensus/statistics.ts';
import { type DataDirectory, randomId } from './directory/data-directory.ts';
import { Defragmenter } from './directory/defragmenter.ts';
import type { MemberIdentity } from './directory/identity.ts';
import { SnapshotInstaller } from './directory/snapshot-installer.ts';
import { toFatalError } from './halt.ts';
import { LogRetention } from './log/log-retention.ts';
import { RaftLogStorage } from './log/log-storage.ts';
import { Member } from './member.ts';
import { type MemberStorage, openStorage } from './open-storage.ts';
import type { MemberOptions, StartMemberDeps } from './options.ts';
import { MemberPeerHandler } from './peer-handler.ts';
import { LOG_VERSION, PEER_PROTOCOL, PeerAdmission } from './peers/admission.ts';
import { ForeignClaims } from './peers/foreign-claims.ts';
import { PeerClient } from './peers/peer-client.ts';
import { Leases } from './services/leases.ts';
import { Membership } from './services/membership.ts';
import { createTokenReplicator, Users } from './services/users.ts';
import { MemberV2Keys } from './services/v2-keys.ts';
import { AttributePublisher } from './tasks/attribute-publisher.ts';
import { AutoCompactor } from './tasks/auto-compactor.ts';
import { CatchUp } from './tasks/catch-up.ts';
import { CorruptionChecker } from './tasks/corruption-checker.ts';
import { Departure } from './tasks/departure.ts';
import { ElectionMonitor } from './tasks/election-monitor.ts';
import { HealthNotifier } from './tasks/health-notifier.ts';
import { LeaseExpiry } from './tasks/lease-expiry.ts';
import { MembershipLogger, PeerUpdater } from './tasks/membership-changes.ts';
import { StallMonitor } from './tasks/stall-monitor.ts';
import { StorageMonitor } from './tasks/storage-monitor.ts';

const KiB = 1024;
const MiB = 1024 * KiB;
/** Maximum size of the log in memory; older entries are read back from the WAL. */
const MAX_LOG_BYTES = 4 * MiB;
/** Bytes of entries in one append message, which sender and receiver each handle in one iteration of the event loop. */
const MAX_APPEND_BYTES = 128 * KiB;
/** After this many heartbeat intervals without progress, the leader has stalled. Timers are often late by less. */
const STALL_HEARTBEATS = 3;

/**
 * Starts a member on its data directory, whose lock the caller must hold. In a single-member cluster, this resolves
 * when the member can serve requests. In a larger one it may take long until there is a leader, so there it resolves as
 * soon as the member participates; clients must then wait for {@link Member.ready}.
 *
 * @throws `data_dir`, `wal_corrupt` or `disk`, whose message names the file and what to do; and the errors of
 * {@link bootstrap} at the first start.
 */
export async function startMember(options: MemberOptions, deps: StartMemberDeps): Promise<Member> {
  try {
    return await run(options, deps, await openStorage(options, deps));
  } catch (error) {
    throw toFatalError(error);
  }
}

/**
 * Wires a member together, each component from those that exist already. Every class declares its dependencies in its
 * `Deps` interface, and is passed a superset of them. No callback runs before the end, when the network and the raft
 * loop start. Rejects if the member halts before it participates.
 */
async function run(options: MemberOptions, deps: StartMemberDeps, storage: MemberStorage): Promise<Member> {
  const { directory, halt } = storage;
  const components = createConsensus(createBase(options, deps, storage));
  const { clock, log, authProviders, transport, raft, auth, loop } = components;

  const leases = new Leases(components);
  const membership = new Membership(components);
  const authenticator = new MemberAuthenticator({
    state: auth,
    authProviders,
    replicator: createTokenReplicator(components),
    failureLog: rateLimitedLog(log, clock),
  });
  const corruptionChecker = new CorruptionChecker(components);
  const departure = new Departure({ ...components, drainClients: deps.drainClients ?? (async () => {}) });
  const catchUp = new CatchUp({ ...components, membership });
  const healthNotifier = new HealthNotifier(components);
  const tasks = [...createTasks(components), departure, healthNotifier];
  const member = new Member({
    ...components,
    leases,
    membership,
    authenticator,
    catchUp,
    healthNotifier,
    users: new Users({ ...components, authenticator }),
    v2: new MemberV2Keys(components),
    defragmenter: new Defragmenter(components),
    close: (cleanly) => close(components, corruptionChecker, cleanly),
  });
  const peerLog = rateLimitedLog(log, clock);
  const peerHandler = new MemberPeerHandler({
    ...components,
    log: peerLog,
    halt,
    departure,
    leases,
    membership,
    admission: createAdmission(components, directory, peerLog),
    clusterTokenDigest: directory.identity.clusterTokenDigest,
  });

  await new Promise<void>((resolve, reject) => {
    halt.onHalt((reason) => {
      log.error({ code: reason.code }, `the member halts: ${reason.message}`);
      reject(reason);
      deps.halted(reason);
      void member.halt();
    });
    tasks.push({
      onEvent(event) {
        if (event.type === 'members' && raft.status.confState.voters.length > 1) resolve();
      },
    });
    deps.network.connect(peerHandler);
    transport.setPeers(directory.peers);
    loop.start(tasks);
    corruptionChecker.start();
    for (const task of tasks) task.onEvent({ type: 'members' });
    // A joining member can't reach anyone until the leader contacts it.
    if (directory.identity.joinedExistingCluster) resolve();
    void catchUp.run().then(resolve);
  });
  return member;
}

type BaseComponents = ReturnType<typeof createBase>;
type Components = ReturnType<typeof createConsensus>;

/** Loads the member's identity, its raft node and its state machine from the storage. */
function createBase(options: MemberOptions, deps: StartMemberDeps, storage: MemberStorage) {
  const { clock, log, authProviders, network, random } = deps;
  const { directory, wal, contents, store, diskMonitor, reserve } = storage;
  const { identity: directoryIdentity, localState, stateDirectory, boot } = directory;
  const { memberId: self, clusterId, directoryId } = directoryIdentity;
  const identity: MemberIdentity = {
    memberId: self,
    clusterId,
    directoryId,
    name: options.cluster.self.name,
  };
  const hello: Hello = {
    clusterId,
    memberId: self,
    instance: directoryId,
    peerUrls: [...options.peerUrls],
    protocol: PEER_PROTOCOL,
    logVersion: LOG_VERSION,
    boot,
    bootId: randomId(random),
    references: [],
  };
  const onFatalError = (error: unknown): void => storage.halt.trigger(error);
  const logStorage = new RaftLogStorage({
    wal,
    base: store.applied,
    entries: contents.entries,
    maxBytes: MAX_LOG_BYTES,
    snapshot: () => {
      const { index, term } = store.applied;
      return { data: Buffer.alloc(0), metadata: { index, term, confState: readConfState(store) } };
    },
    onReadError: onFatalError,
  });
  const raft = createRaftNode(options, storage, logStorage, new Prng(random.uint32()));
  const leaseClock = new LeaseClock(clock, STALL_HEARTBEATS * options.heartbeatMs);
  const lessor = new Lessor({
    clock: leaseClock,
    minTtlSeconds: Math.ceil((1.5 * options.electionMs) / 1000),
  });
  lessor.load(store);
  return {
    self,
    boot,
    identity,
    directoryIdentity,
    hello,
    options,
    requestTimeoutMs: 5_000 + 2 * options.electionMs,
    clock,
    log,
    authProviders,
    transport: network.transport,
    onFatalError,
    diskMonitor,
    reserve,
    stateDirectory,
    localState,
    wal,
    logStorage,
    raft,
    store,
    cluster: new RaftCluster(store, self, options.cluster.members),
    leaseClock,
    lessor,
    alarms: new Alarms(store.table('alarms')),
    auth: new AuthState(store, authProviders),
    operations: new OperationCounts(),
    v2Stats: new V2Stats(),
  };
}

function createRaftNode(
  options: MemberOptions,
  { directory, contents, store }: MemberStorage,
  logStorage: RaftLogStorage,
  prng: Prng,
): RawNode {
  const { hardState = { term: 0, vote: 0n, commit: 0 } } = contents;
  return new RawNode({
    id: directory.identity.memberId,
    electionTicks: Math.max(2, Math.round(options.electionMs / options.heartbeatMs)),
    heartbeatTicks: 1,
    storage: logStorage,
    // Whatever the state has applied was committed, even if the WAL's last hard state is older.
    hardState: { ...hardState, commit: Math.max(hardState.commit, store.applied.index) },
    confState: readConfState(store),
    applied: store.applied.index,
    maxMessageBytes: MAX_APPEND_BYTES,
    maxInflightMessages: 512,
    maxInflightBytes: 64 * MiB,
    maxUncommittedBytes: 256 * MiB,
    maxCommittedBytes: 4 * MiB,
    random: () => prng.uint32(),
  });
}

/** Reads raft's configuration at the applied index. */
function readConfState(store: Store): ConfState {
  const row = store.table('meta').get(CONF_STATE_ROW);
  return row === undefined ? { voters: [], learners: [] } : ConfState.decode(row);
}

/** Adds the raft loop, and the components through which the member reads, writes and calls its peers. */
function createConsensus(base: BaseComponents) {
  const { self, boot, identity, options, requestTimeoutMs, clock, log, raft, store, auth } = base;
  const proposals = new PendingProposals({ member: self, boot }, requestTimeoutMs);
  const headers = new ResponseHeaders(identity, raft);
  const statistics = new Statistics(identity, clock, options.heartbeatMs);
  const retention = new LogRetention(base);
  const authorizer = new ApplyAuthorizer(auth, (lease, from) => store.nextLeaseKey(lease, from));
  const applier = new EntryApplier({ ...base, authorizer, proposals });
  const installer = new SnapshotInstaller(base);
  const loop = new RaftLoop({ ...base, proposals, headers, statistics, retention, applier, installer });
  const quota = new Quota({ limitBytes: options.quotaBytes, clock, log, store });
  const stall = new StallMonitor({ ...base, proposals, loop });
  return {
    ...base,
    proposals,
    headers,
    statistics,
    retention,
    installer,
    loop,
    quota,
    stall,
    proposer: new Proposer({ ...base, proposals, loop, quota, stall }),
    leadership: new Leadership({ ...base, loop }),
    peerClient: new PeerClient(base),
    foreignClaims: new ForeignClaims(base),
  };
}

/** The tasks receive each event in this order. */
function createTasks(components: Components): readonly BackgroundTask[] {
  return [
    components.stall,
    new ElectionMonitor(components),
    new PeerUpdater(components),
    new AttributePublisher(components),
    new StorageMonitor({ ...components, autoCompactor: new AutoCompactor(components) }),
    new LeaseExpiry(components),
    new MembershipLogger(components),
    components.statistics,
  ];
}

function createAdmission(
  base: BaseComponents,
  { identity, peers }: DataDirectory,
  peerLog: Log,
): PeerAdmission {
  const { hello, requestTimeoutMs, log, localState, cluster, transport } = base;
  return new PeerAdmission({
    hello,
    log: peerLog,
    localState,
    cluster: {
      isMember: (id) => cluster.member(id) !== undefined || peers.some((peer) => peer.id === id),
      isRemoved: (id) => cluster.isRemoved(id),
      isSingleMember: () => cluster.isSingleMember(),
      nameOf: (id) => cluster.nameOf(id),
    },
    knowsNoMembers: () =>
      identity.joinedExistingCluster && peers.length === 0 && cluster.members().length === 0,
    isConnected: (id) => transport.isResponsive(id),
    onDuplicate: ({ memberId, peerUrls }) => {
      const kind = { $case: 'duplicate' as const, value: { peerUrls } };
      transport.call(memberId, { hello, to: memberId, kind }, requestTimeoutMs).catch((error) => {
        log.warn({}, `could not notify a member that another daemon has its identity: ${messageOf(error)}`);
      });
    },
  });
}

/** Stops the components, and then closes the storage that they use. */
async function close(
  components: Components,
  corruptionChecker: CorruptionChecker,
  cleanly: boolean,
): Promise<void> {
  const { loop, proposals, transport, store, stateDirectory, wal, reserve } = components;
  const reason = etcdError('stopped');
  await loop.stop(reason);
  proposals.failAll(reason);
  corruptionChecker.stop();
  reserve.close();
  await transport.close();
  if (cleanly) {
    await store.close();
  } else {
    await store.stopWithoutFlush();
    await stateDirectory.backend.close();
  }
  await wal.close();
}
