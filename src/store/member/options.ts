import type { ConfetdError } from '../../lib/index.ts';
import type { Clock, Random } from '../../lib/io/index.ts';
import type { AuthProviders } from '../auth/index.ts';
import type { InitialCluster } from '../cluster/index.ts';
import type { PeerNetwork } from '../transport/index.ts';
import type { StateDirectoryDeps } from './directory/state-directory.ts';
import type { PeerListener } from './peers/peer-listener.ts';
import type { CompactionPolicy } from './tasks/auto-compactor.ts';

export interface MemberOptions {
  readonly directory: string;
  /** The absolute path of the WAL's directory. If undefined, the WAL stays where it is: initially in `member/wal`. */
  readonly walDirectory?: string | undefined;
  /** The cluster according to the flags; used only if the directory contains no member yet. */
  readonly cluster: InitialCluster;
  /** `existing`: the member joins a running cluster, to which `member add` has added it. */
  readonly clusterState: 'new' | 'existing';
  readonly clusterToken: string;
  /** URLs at which the other members reach this one. */
  readonly peerUrls: readonly string[];
  /** Who can connect to the peer port, if there is one. */
  readonly peerListener: PeerListener;
  /** Whether {@link peerUrls} were set explicitly: a default doesn't replace the URLs that the cluster has stored. */
  readonly peerUrlsGiven: boolean;
  /**
   * Continue as the only member with the data of this directory, at {@link peerUrls} if given. All other members are
   * removed.
   */
  readonly forceNewCluster: boolean;
  /** Reject membership changes that would leave no quorum of started members (etcd's strict-reconfig-check). */
  readonly strictReconfigCheck: boolean;
  /** The client URLs that this member advertises. */
  readonly clientUrls: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  /** Maximum size of one request, in bytes. */
  readonly maxRequestBytes: number;
  /** Maximum size of the state on disk, in bytes; beyond it the NOSPACE alarm is raised. */
  readonly quotaBytes: number;
  readonly autoCompaction: CompactionPolicy;
  /** Entries kept in the log after they are applied, for followers that lag. */
  readonly catchUpEntries: number;
  /** Interval between two comparisons of the members' states, in milliseconds; 0 turns them off. */
  readonly hashCheckMs: number;
  /** Size of a WAL segment, and of the reserve of disk space, in bytes; etcd's 64,000,000 by default. */
  readonly walSegmentBytes?: number;
  /**
   * Rows of a large entry, such as the deletion of a range, that are applied in one iteration of the event loop; by
   * default as many as take about a millisecond.
   */
  readonly applySliceRows?: number;
}

/** The dependencies that the daemon, or the simulator, injects into a member. */
export interface StartMemberDeps extends StateDirectoryDeps {
  readonly clock: Clock;
  readonly random: Random;
  /** Issues tokens and verifies passwords. */
  readonly authProviders: AuthProviders;
  /** Connects to the other members. */
  readonly network: PeerNetwork;
  /**
   * Called once if the member halts after a fatal error. It no longer participates in the cluster or serves requests.
   */
  halted(reason: ConfetdError): void;
  /**
   * Called once if the member is removed from its cluster. It halts when this has resolved: clients should be sent away,
   * and their requests finished.
   */
  readonly drainClients?: () => Promise<void>;
  /** For metrics: called with the duration of each fdatasync of the log. */
  readonly walSynced?: (durationMs: number) => void;
  /** For metrics: called with the duration of each durable write of the state. */
  readonly stateWritten?: (durationMs: number) => void;
}
