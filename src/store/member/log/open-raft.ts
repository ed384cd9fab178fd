import { Prng } from '../../../lib/index.js';
import { ConfState } from '../../../proto/generated/raft.js';
import type { Store } from '../../mvcc/index.js';
import { CONF_STATE_ROW } from '../../mvcc/index.js';
import { RawNode } from '../../raft/index.js';
import type { Opened } from '../open-storage.js';
import type { MemberLog } from './log-storage.js';

const KiB = 1024;
const MiB = 1024 * KiB;
/** Bytes of entries in one append message, which sender and receiver each handle in one turn of the event loop. */
const APPEND_BYTES = 128 * KiB;

/** Opens raft with the log and the state found on the disk. */
export function openRaft(
  { options, ports, directory, contents, store }: Opened,
  storage: MemberLog,
): RawNode {
  const { hardState = { term: 0, vote: 0n, commit: 0 } } = contents;
  const draw = new Prng(ports.random.uint32());
  return new RawNode({
    id: directory.identity.memberId,
    electionTicks: Math.max(2, Math.round(options.electionMs / options.heartbeatMs)),
    heartbeatTicks: 1,
    storage,
    // Whatever LMDB has applied was committed, even if the log's last hard state is older.
    hardState: { ...hardState, commit: Math.max(hardState.commit, store.applied.index) },
    confState: readConfState(store),
    applied: store.applied.index,
    maxMessageBytes: APPEND_BYTES,
    maxInflightMessages: 512,
    maxInflightBytes: 64 * MiB,
    maxUncommittedBytes: 256 * MiB,
    maxCommittedBytes: 4 * MiB,
    random: () => draw.uint32(),
  });
}

/** The configuration at the applied index. */
export function readConfState(store: Store): ConfState {
  const row = store.table('meta').get(CONF_STATE_ROW);
  return row === undefined ? { voters: [], learners: [] } : ConfState.decode(row);
}
