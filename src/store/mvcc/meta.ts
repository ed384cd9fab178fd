import { refuseNewerFormat } from '../../lib/index.ts';
import type { Backend, Write } from './backend/backend.ts';

/** Increased when older versions can no longer read the tables. */
const FORMAT = 2;
/** The format while the tables also have a part of the next revision, which older versions wouldn't undo. */
const UNFINISHED_FORMAT = 3;

/** Row of table `meta`: raft's configuration as of the applied entry. */
export const CONF_STATE_ROW = 'confState';

/** The last entry whose effects the tables contain. Written in the same batch as those effects. */
export interface AppliedPosition {
  readonly index: number;
  readonly term: number;
  /** The store's newest revision; an empty store has revision 1. */
  readonly revision: number;
}

const NOTHING_APPLIED: AppliedPosition = { index: 0, term: 0, revision: 1 };

/**
 * Reads row `applied` of table `meta`.
 * @throws `data_dir` if the tables are in a newer format.
 */
export function readApplied(state: Pick<Backend, 'get'>): AppliedPosition {
  const { index, term, revision } = parseApplied(state);
  return { index, term, revision };
}

/** Whether the tables have some steps of a deletion after the applied position: see deletion-steps.ts. */
export function hasUnfinishedDeletion(state: Pick<Backend, 'get'>): boolean {
  return parseApplied(state).format === UNFINISHED_FORMAT;
}

function parseApplied(state: Pick<Backend, 'get'>): AppliedPosition & { readonly format: number } {
  const row = state.get('meta', 'applied');
  const stored = row === undefined ? { format: FORMAT, ...NOTHING_APPLIED } : JSON.parse(row.toString());
  refuseNewerFormat('the database', stored.format, UNFINISHED_FORMAT);
  return stored;
}

export function appliedRow(applied: AppliedPosition, { isUnfinished = false } = {}): Write {
  const format = isUnfinished ? UNFINISHED_FORMAT : FORMAT;
  return { table: 'meta', key: 'applied', value: Buffer.from(JSON.stringify({ format, ...applied })) };
}

/** Reads row `compacted` of table `meta`: the revision before which reads are rejected. 0 if nothing was compacted. */
export function readCompacted(state: Pick<Backend, 'get'>): number {
  const row = state.get('meta', 'compacted');
  return row === undefined ? 0 : Number(row.toString());
}

export function encodeCompacted(revision: number): Buffer {
  return Buffer.from(String(revision));
}
