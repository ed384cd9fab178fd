import { refuseNewerFormat } from '../../lib/index.ts';
import type { Backend } from './backend/backend.ts';

/** Increased when older versions can no longer read the tables. */
const FORMAT = 2;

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
  const row = state.get('meta', 'applied');
  if (row === undefined) return NOTHING_APPLIED;
  const { format, index, term, revision } = JSON.parse(row.toString()) as AppliedPosition & {
    format: number;
  };
  refuseNewerFormat('the database', format, FORMAT);
  return { index, term, revision };
}

export function encodeApplied(applied: AppliedPosition): Buffer {
  return Buffer.from(JSON.stringify({ format: FORMAT, ...applied }));
}

/** Reads row `compacted` of table `meta`: the revision before which reads are rejected. 0 if nothing was compacted. */
export function readCompacted(state: Pick<Backend, 'get'>): number {
  const row = state.get('meta', 'compacted');
  return row === undefined ? 0 : Number(row.toString());
}

export function encodeCompacted(revision: number): Buffer {
  return Buffer.from(String(revision));
}
