import { crc32c } from './crc32c.js';

/**
 * A restored cluster keeps its ID, and its revisions soon exceed those of the lost one. What shows every client that the
 * history was replaced is raft's term: a restore starts in a range of terms of its own.
 */
const TERMS_PER_HISTORY = 1_000_000_000;
const HISTORIES = 1_000_000;

/** The last log entry that a snapshot contains. */
export interface LastEntry {
  readonly index: bigint;
  readonly term: bigint;
}

/** The first term of a restored cluster: the same for all of its members, and another one for another snapshot. */
export function firstTermAfter({ index, term }: LastEntry): number {
  const digest = crc32c(0, Buffer.from(`${index} ${term}`)) >>> 0;
  return (1 + (digest % HISTORIES)) * TERMS_PER_HISTORY + 1;
}

/** 0 for a cluster that was never restored, or restored by another program. */
function historyOf(raftTerm: number): number {
  return Math.floor(raftTerm / TERMS_PER_HISTORY);
}

export function isSameHistory(oneTerm: number, otherTerm: number): boolean {
  return historyOf(oneTerm) === historyOf(otherTerm);
}

/** Identifies the store that revisions belong to, such as `96665294875da0e`, or `96665294875da0e-271828` if it was restored. */
export function storeOrigin(clusterId: bigint, raftTerm: number): string {
  const history = historyOf(raftTerm);
  return `${clusterId.toString(16)}${history === 0 ? '' : `-${history}`}`;
}

export function clusterOf(origin: string): string {
  return origin.replace(/-\d+$/, '');
}

/** Whether confetd has restored the cluster from a snapshot. */
export function isRestoredTerm(raftTerm: number): boolean {
  return historyOf(raftTerm) > 0;
}
