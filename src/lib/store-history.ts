import { crc32c } from './crc32c.ts';
import { RESERVED_DIRECTORY } from './keyspace.ts';

/**
 * A restored cluster keeps its ID, and its revisions soon exceed those of the lost one. Raft's term tells every client
 * that the history was replaced: each restore starts in its own range of terms. A history is the sequence of revisions
 * between two restores. A cluster that --force-new-cluster has rebuilt from one member counts as restored, because it
 * reuses the revisions that this member had missed.
 */
const TERMS_PER_HISTORY = 1_000_000_000;
const HISTORIES = 1_000_000;
/** Small enough that terms remain safe integers after 800 forced clusters in a row. */
const MAX_FORCED_STEP = 10_000;

/** The last log entry that a snapshot contains. */
export interface LastEntry {
  readonly index: bigint;
  readonly term: bigint;
}

/** The first term of a restored cluster: the same for all of its members, and different for each snapshot. */
export function firstTermAfter({ index, term }: LastEntry): number {
  return (1 + (digest(`${index} ${term}`) % HISTORIES)) * TERMS_PER_HISTORY + 1;
}

/**
 * The first term of a cluster that a member continues alone. The member keeps its log, so the term must be higher than
 * the present one. The step depends on the member and its log, so that two survivors begin different histories.
 */
export function firstForcedTerm(memberId: bigint, lastIndex: number, presentTerm: number): number {
  const step = 1 + (digest(`${memberId} ${lastIndex} ${presentTerm}`) % MAX_FORCED_STEP);
  return (historyOf(presentTerm) + step) * TERMS_PER_HISTORY + 1;
}

function digest(text: string): number {
  return crc32c(0, Buffer.from(text)) >>> 0;
}

/** The number of a term's history: 0 for a cluster that was never restored, or restored by another program. */
function historyOf(raftTerm: number): number {
  return Math.floor(raftTerm / TERMS_PER_HISTORY);
}

/** The lowest term of the history that a term belongs to. */
export function firstTermOf(raftTerm: number): number {
  return historyOf(raftTerm) * TERMS_PER_HISTORY + 1;
}

/** Whether no restore lies between two terms of a cluster. */
export function isSameHistory(oneTerm: number, otherTerm: number): boolean {
  return historyOf(oneTerm) === historyOf(otherTerm);
}

/** Identifies the store that revisions belong to, such as `96665294875da0e`, or `96665294875da0e-271828` if it was restored. */
export function storeOrigin(clusterId: bigint, raftTerm: number): string {
  const history = historyOf(raftTerm);
  return `${clusterId.toString(16)}${history === 0 ? '' : `-${history}`}`;
}

/** The cluster ID, in hexadecimal, in a result of {@link storeOrigin}. */
export function clusterOf(origin: string): string {
  return origin.replace(/-\d+$/, '');
}

/** Whether confetd has restored the cluster from a snapshot, or has rebuilt it with --force-new-cluster. */
export function isRestoredTerm(raftTerm: number): boolean {
  return historyOf(raftTerm) > 0;
}

/**
 * The key that shows that a store continues the history of the store `origin`. The final snapshot of that store adds it
 * in a revision of its own, with the previous revision as its value.
 */
export function predecessorKey(origin: string): string {
  return `${RESERVED_DIRECTORY}predecessors/${origin}`;
}

/** The files of the state directory that have positions in a store: that of the host, and those of its hooks. */
export const SOURCE_FILE = 'source.json';
export const HOOKS_FILE = 'hooks.json';
