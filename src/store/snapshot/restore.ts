import { ConfetdError, firstTermAfter } from '../../lib/index.js';
import type { Clock, Random } from '../../lib/io/index.js';
import { ConfChange, ConfState } from '../../proto/generated/raft.js';
import { bootstrapEntries, type InitialCluster, tokenDigest } from '../cluster/index.js';
import {
  applyMemberChange,
  createMember,
  type NewMemberPorts,
  prepareDirectory,
  randomId,
  stagingDirectory,
} from '../member/index.js';
import type { Backend } from '../mvcc/index.js';
import { CONF_STATE_ROW, encodeCompacted, Tables, tableRows } from '../mvcc/index.js';
import type { BoltReader } from './bbolt/reader.js';
import { importState, lastEntryOf } from './import.js';

export interface RestoreOptions {
  /** Data directory; created if missing. */
  readonly directory: string;
  readonly cluster: InitialCluster;
  readonly clusterToken: string;
  /**
   * Added to the revision. All earlier revisions are compacted, so that clients of the lost cluster never see a
   * revision twice. 0 to disable.
   */
  readonly bumpRevision: number;
  /** Restore the snapshot without its users and roles. */
  readonly dropAuth: boolean;
}

export interface RestorePorts extends Omit<NewMemberPorts, 'walOptions'> {
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Creates one member of a new cluster that starts with the keys of a snapshot; the other members are created from the
 * same file. Returns the revision. Fails with `data_dir` if the directory already contains a member, and like
 * `importState`. After a failure no member is left behind.
 */
export async function restoreMember(
  database: BoltReader,
  options: RestoreOptions,
  ports: RestorePorts,
): Promise<number> {
  const { directory, cluster, clusterToken } = options;
  const { disk, clock, random } = ports;
  if (await disk.exists(`${directory}/member`)) {
    throw new ConfetdError(
      'data_dir',
      `${directory}/member exists: move it away, or set --data-dir to another directory`,
    );
  }
  await prepareDirectory(disk, directory);
  await disk.remove(stagingDirectory(directory));
  const entries = bootstrapEntries(cluster);
  const index = entries.length;
  const voters = cluster.members.map(({ id }) => id);
  const confState: ConfState = { voters, learners: [] };
  const identity = {
    memberId: cluster.self.id,
    clusterId: cluster.clusterId,
    instance: randomId(random),
    joined: false,
    tokenDigest: tokenDigest(clusterToken),
  };
  // Of the entries that add the first members; their effects are already part of the restored state.
  const term = firstTermAfter(await lastEntryOf(database));
  let restored = 0;
  const fillState = async (backend: Backend): Promise<void> => {
    let failed: (error: unknown) => void = () => undefined;
    const failure = new Promise<never>((_resolve, reject) => {
      failed = reject;
    });
    failure.catch(() => {});
    const tables = new Tables({
      backend,
      clock,
      onFailure: failed,
      onDiskFull: (full, why) => {
        if (full) failed(new ConfetdError('disk', `can't write ${directory}: ${why}`));
      },
    });
    try {
      const { revision, compacted } = await Promise.race([
        importState(database, tables, options.dropAuth),
        failure,
      ]);
      restored = revision + options.bumpRevision;
      const compaction = options.bumpRevision > 0 ? restored : compacted;
      tables.beginEntry();
      if (compaction > 0) tables.put('meta', 'compacted', encodeCompacted(compaction));
      tables.put('meta', CONF_STATE_ROW, ConfState.encode(confState).finish());
      for (const { data } of entries)
        applyMemberChange({ table: (name) => tableRows(tables, name) }, ConfChange.decode(data));
      tables.endEntry({ index, term, revision: restored });
      await Promise.race([tables.flush(), failure]);
    } finally {
      await tables.halt();
    }
  };
  try {
    await createMember(
      directory,
      {
        identity,
        // As after a snapshot from a leader: members that join later receive the state instead of a log without its
        // beginning.
        fillLog: (wal) => wal.saveSnapshot({ index, term, confState }, { term, vote: 0n, commit: index }),
        fillState,
      },
      { ...ports, walOptions: { clock } },
    );
  } catch (error) {
    await disk.remove(stagingDirectory(directory));
    throw error;
  }
  return restored;
}
