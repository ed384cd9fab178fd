import { ConfetdError, deferAsync, firstTermAfter } from '../../lib/index.ts';
import { type Clock, type Random, silentLog } from '../../lib/io/index.ts';
import { ConfChange, ConfState } from '../../proto/generated/raft.ts';
import { bootstrapEntries, hashClusterToken, type InitialCluster } from '../cluster/index.ts';
import {
  applyMemberChange,
  createMember,
  moveMember,
  type NewMemberDeps,
  prepareDirectory,
  randomId,
  stagingDirectory,
} from '../member/index.ts';
import { type Backend, CONF_STATE_ROW, encodeCompacted, Tables, tableRows } from '../mvcc/index.ts';
import type { BoltReader } from './bbolt/reader.ts';
import { importState, readLastEntry } from './import.ts';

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
  /** The path to which the directory's present member is moved, once the new one is complete. */
  readonly oldMemberPath?: string | undefined;
}

export interface RestoreDeps extends Omit<NewMemberDeps, 'walOptions'> {
  readonly clock: Clock;
  readonly random: Random;
}

/**
 * Creates one member of a new cluster that starts with the keys of a snapshot; the other members are created from the
 * same file. Returns the revision. After a failure no member is left behind.
 *
 * @throws `data_dir` if the directory already contains a member and `oldMemberPath` isn't set, and whatever
 * {@link importState} throws.
 */
export async function restoreMember(
  database: BoltReader,
  options: RestoreOptions,
  deps: RestoreDeps,
): Promise<number> {
  const { directory, cluster, clusterToken, oldMemberPath } = options;
  const { disk, clock, random } = deps;
  if (oldMemberPath === undefined && (await disk.exists(`${directory}/member`))) {
    throw new ConfetdError(
      'data_dir',
      `${directory}/member exists: move it away with --move-old-data, or set --data-dir to another directory`,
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
    directoryId: randomId(random),
    joinedExistingCluster: false,
    clusterTokenDigest: hashClusterToken(clusterToken),
  };
  // The term of the entries that add the initial members. Their effects are already part of the restored state.
  const term = firstTermAfter(await readLastEntry(database));
  let restoredRevision = 0;
  const initState = async (backend: Backend): Promise<void> => {
    const { promise: failure, reject: fail } = Promise.withResolvers<never>();
    failure.catch(() => {});
    const tables = new Tables({
      backend,
      clock,
      onFailure: fail,
      onDiskFull: (full, why) => {
        if (full) fail(new ConfetdError('disk', `can't write ${directory}: ${why}`));
      },
    });
    await using _ = deferAsync(() => tables.stopWithoutFlush());
    const { revision, compacted } = await Promise.race([
      importState(database, tables, options.dropAuth),
      failure,
    ]);
    restoredRevision = revision + options.bumpRevision;
    const compaction = options.bumpRevision > 0 ? restoredRevision : compacted;
    tables.beginEntry();
    if (compaction > 0) tables.put('meta', 'compacted', encodeCompacted(compaction));
    tables.put('meta', CONF_STATE_ROW, ConfState.encode(confState).finish());
    for (const { data } of entries)
      applyMemberChange({ table: (name) => tableRows(tables, name) }, ConfChange.decode(data));
    tables.endEntry({ index, term, revision: restoredRevision });
    await Promise.race([tables.flush(), failure]);
  };
  try {
    await createMember(
      directory,
      {
        identity,
        // As after a snapshot from a leader: members that join later receive a snapshot, because the log has no entries
        // for the restored keys.
        initLog: (wal) => wal.saveSnapshot({ index, term, confState }, { term, vote: 0n, commit: index }),
        initState,
        beforeRename: async () => {
          if (oldMemberPath !== undefined)
            await moveMember(directory, oldMemberPath, { disk, log: silentLog });
        },
      },
      { ...deps, walOptions: { clock } },
    );
  } catch (error) {
    await disk.remove(stagingDirectory(directory));
    throw error;
  }
  return restoredRevision;
}
