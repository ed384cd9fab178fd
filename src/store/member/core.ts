import type { Hello } from '../../proto/generated/peer.js';
import { AuthState } from '../auth/index.js';
import { formatId, isRemoved, listMembers, memberName } from '../cluster/index.js';
import { LeaseClock, Lessor } from '../lease/index.js';
import { V2Stats } from '../v2/index.js';
import { Alarms } from './apply/alarms.js';
import { Proposals } from './consensus/proposals.js';
import { ResponseHeaders } from './consensus/response-headers.js';
import { Statistics } from './consensus/statistics.js';
import { randomId } from './directory/data-directory.js';
import { MemberLog } from './log/log-storage.js';
import { openRaft, readConfState } from './log/open-raft.js';
import type { Identity } from './member-service.js';
import type { Opened } from './open-storage.js';
import { LOG_VERSION, PEER_PROTOCOL } from './peers/admission.js';

/** Maximum size of the log in memory, in bytes; older entries are read back from the WAL. */
const MAX_LOG_BYTES = 16 * 1024 * 1024;
/** After this many heartbeat intervals without progress, the leader has stalled. Timers are often late by less. */
const STALL_HEARTBEATS = 3;

/** What all parts of a member share: its identity and settings, its ports, its log and its state. */
export type Core = Readonly<ReturnType<typeof createCore>>;

export function createCore(opened: Opened) {
  const { options, ports, directory, wal, contents, store, fullDisk, halt } = opened;
  const { clock, log, logins, network, random } = ports;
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
    peerUrls: [...options.peerUrls],
    protocol: PEER_PROTOCOL,
    logVersion: LOG_VERSION,
    boot,
    bootId: randomId(random),
    references: [],
  };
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
  const raft = openRaft(opened, storage);
  const leaseClock = new LeaseClock(clock, STALL_HEARTBEATS * options.heartbeatMs);
  const lessor = new Lessor({
    clock: leaseClock,
    minTtlSeconds: Math.ceil((1.5 * options.electionMs) / 1000),
  });
  lessor.load(store);
  const requestTimeoutMs = 5_000 + 2 * options.electionMs;
  const members = () => listMembers(store.table('members'));
  return {
    self,
    identity,
    directoryIdentity: own,
    hello,
    options,
    requestTimeoutMs,
    clock,
    log,
    logins,
    transport: network.transport,
    halt,
    fullDisk,
    states,
    local,
    wal,
    /** The durable log as raft reads it. */
    storage,
    raft,
    store,
    leaseClock,
    lessor,
    alarms: new Alarms(store.table('alarms')),
    auth: new AuthState(store, logins),
    proposals: new Proposals({ member: self, boot }, requestTimeoutMs),
    headers: new ResponseHeaders(identity, raft),
    statistics: new Statistics(identity, clock),
    v2Counts: new V2Stats(),
    /** The members of the cluster, as far as this one has applied the log. */
    members,
    /** Whether this is a lone member: the only one of its cluster. */
    isAlone: () => {
      const [first, second] = members();
      return first?.id === self && second === undefined;
    },
    isRemoved: (id: bigint) => isRemoved(store.table('removedMembers'), id),
    /** For the log. While the member is stopping, its state can't be read. */
    nameOf: (id: bigint) => {
      try {
        return memberName(store.table('members'), id, options.cluster.members);
      } catch {
        return formatId(id);
      }
    },
  };
}
