import { lstat, realpath } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { SnapshotFiles } from '../../cli/index.ts';
import { readMemberIdentity } from '../../config/index.ts';
import { becomeOwnerOf, describeUser, lockDirectory, NodeDisk, openSourceFile } from '../../lib/fs/index.ts';
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import { silentLog } from '../../lib/io/index.ts';
import { NodeClock, NodeRandom } from '../../lib/node/index.ts';
import { parseInitialCluster } from '../../store/cluster/index.ts';
import {
  archiveUnusedMember,
  findUnusedMember,
  prepareDirectory,
  stagingDirectory,
} from '../../store/index.ts';
import {
  fileError,
  openSnapshot,
  restoreMember,
  type SnapshotFile,
  saveSnapshot,
  snapshotMembers,
  snapshotStatus,
  verifiedChunks,
} from '../../store/snapshot/index.ts';
import { sqliteStateDeps } from './sqlite-state.ts';
import { convertDatabase, findDatabase, openDatabase, type StoppedDatabase } from './stopped-database.ts';

const disk = new NodeDisk();
const sources = { open: async (path: string) => openSourceFile(path) };

/** Reads and writes snapshot files on local disks. */
export const snapshotFiles: SnapshotFiles = {
  identity: readMemberIdentity,

  // Any error is left to `save`.
  canReplace: async (path) => (await lstat(path).catch(() => undefined))?.isFile() ?? true,

  verified: verifiedChunks,

  save: (path, chunks) => saveSnapshot(disk, path, chunks, 'remote'),

  async status(path) {
    if ((await findDatabase(disk, path)) !== undefined) throw notSnapshotError(path);
    const file = await openSnapshot(disk, path, 'optional');
    return await inspect(path, file, snapshotStatus).finally(() => file.close());
  },

  async restore(path, options) {
    const { name, advertisePeerUrls, clusterToken, bumpRevision, dropAuth } = options;
    const singleMember = advertisePeerUrls.map((url) => `${name}=${url}`).join(',');
    const initialCluster = options.initialCluster || singleMember;
    const cluster = parseInitialCluster({ initialCluster, token: clusterToken, name, advertisePeerUrls });
    const directory = resolve(options.dataDir);
    const scratch = scratchDirectory(directory);
    const databasePath = await findDatabase(disk, path);
    if (databasePath !== undefined && !options.skipHashCheck) throw notSnapshotError(path);
    let file: SnapshotFile | undefined;
    let database: StoppedDatabase | undefined;
    let owner: number | undefined;
    const open = async (snapshot: string) => {
      file = await openSnapshot(sources, snapshot, options.skipHashCheck ? 'ignored' : 'required');
      options.checkMembers?.(await inspect(path, file, snapshotMembers));
      return file;
    };
    try {
      // A snapshot is checked before anything is created, whereas a database needs the directory for its copy.
      if (databasePath !== undefined) database = await openDatabase(disk, databasePath);
      const source = database ?? (await open(path));
      const isFromDatabase = 'wal' in source;
      const realSource = await realpath(databasePath ?? path);
      // Only now, because the source may be a backup that only root can read.
      owner = await becomeOwnerOf(directory);
      await prepareDirectory(disk, directory);
      rejectTemporarySource(realSource, await realpath(directory));
      const lock = await lockDirectory(directory);
      try {
        await disk.remove(scratch);
        const snapshot = isFromDatabase ? await open(await convertDatabase(disk, source, scratch)) : source;
        const deps = { ...sqliteStateDeps(disk), clock: new NodeClock(), log: silentLog };
        const date = new Date().toISOString().replace(/:|\.\d+/g, '');
        const movesMember = options.moveOldData && (await disk.exists(`${directory}/member`));
        const oldMemberPath = movesMember ? `${directory}/member.${date}` : undefined;
        // This opens the present member and deletes an earlier unused one, and either may be the source.
        if (!movesMember && !isFromDatabase && (await findUnusedMember(directory, deps)) !== undefined)
          await archiveUnusedMember(directory, deps);
        options.onImport?.(() => snapshot.database.fractionRead);
        const revision = await restoreMember(
          snapshot.database,
          { directory, cluster, clusterToken, bumpRevision, dropAuth, oldMemberPath },
          { ...deps, random: new NodeRandom() },
        );
        return { directory, revision, oldMemberPath, isFromDatabase };
      } finally {
        await file?.close();
        file = undefined;
        await disk.remove(scratch).finally(() => lock.release());
      }
    } catch (cause) {
      if (owner === undefined || systemCode(cause) !== 'EACCES') throw cause;
      throw new ConfetdError(
        'data_dir',
        `${messageOf(cause)}: a restore into ${directory} runs as its owner, ${describeUser(owner)}: give that account access, or set --data-dir to another directory`,
        { cause },
      );
    } finally {
      await file?.close();
      await database?.close();
    }
  },
};

/** Where a database is converted. Unlike /tmp, the data directory is private, and meant for data of this size. */
function scratchDirectory(directory: string): string {
  return `${directory}/restore.tmp`;
}

/** Both paths must be real paths. */
function rejectTemporarySource(source: string, directory: string): void {
  for (const temporary of [scratchDirectory(directory), stagingDirectory(directory)]) {
    if (`${source}/`.startsWith(`${temporary}/`))
      throw new ConfetdError('data_dir', `a restore deletes ${temporary}, which holds its source: rename it`);
  }
}

function notSnapshotError(path: string): ConfetdError {
  return new ConfetdError(
    'data_loss',
    `${path} holds a member's database, not a snapshot: if you have no snapshot, stop the member, and use \`confetctl snapshot restore\` with --skip-hash-check`,
  );
}

async function inspect<T>(
  path: string,
  file: SnapshotFile,
  read: (database: SnapshotFile['database']) => Promise<T>,
): Promise<T> {
  try {
    return await read(file.database);
  } catch (error) {
    throw fileError(path, error);
  }
}
