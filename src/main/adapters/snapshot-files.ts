import { resolve } from 'node:path';
import type { SnapshotFiles } from '../../cli/index.js';
import { readMemberIdentity } from '../../config/index.js';
import { lockDirectory, NodeDisk } from '../../lib/fs/index.js';
import { silentLog } from '../../lib/io/index.js';
import { NodeClock, NodeRandom } from '../../lib/node/index.js';
import { parseInitialCluster } from '../../store/cluster/index.js';
import { archiveUnusedMember, findUnusedMember, prepareDirectory } from '../../store/index.js';
import {
  fileError,
  openSnapshot,
  restoreMember,
  type SnapshotFile,
  saveSnapshot,
  snapshotMembers,
  snapshotStatus,
} from '../../store/snapshot/index.js';
import { sqliteStateDeps } from './sqlite-state.js';

const disk = new NodeDisk();

/** Reads and writes snapshot files on local disks. */
export const snapshotFiles: SnapshotFiles = {
  identity: readMemberIdentity,

  save: (path, chunks) => saveSnapshot(disk, path, chunks, 'remote'),

  status: (path) => inspect(path, 'optional', snapshotStatus),

  members: (path, skipHashCheck) => inspect(path, skipHashCheck ? 'ignored' : 'required', snapshotMembers),

  async restore(path, options) {
    const { name, advertisePeerUrls, clusterToken, bumpRevision, dropAuth } = options;
    const singleMember = advertisePeerUrls.map((url) => `${name}=${url}`).join(',');
    const initialCluster = options.initialCluster || singleMember;
    const cluster = parseInitialCluster({ initialCluster, token: clusterToken, name, advertisePeerUrls });
    const directory = resolve(options.dataDir);
    const file = await openSnapshot(disk, path, options.skipHashCheck ? 'ignored' : 'required');
    try {
      await prepareDirectory(disk, directory);
      const lock = await lockDirectory(directory);
      try {
        const deps = { ...sqliteStateDeps(disk), clock: new NodeClock(), log: silentLog };
        const date = new Date().toISOString().replace(/:|\.\d+/g, '');
        const movesMember = options.moveOldData && (await disk.exists(`${directory}/member`));
        const oldMemberPath = movesMember ? `${directory}/member.${date}` : undefined;
        if (!movesMember && (await findUnusedMember(directory, deps)) !== undefined)
          await archiveUnusedMember(directory, deps);
        const revision = await restoreMember(
          file.database,
          { directory, cluster, clusterToken, bumpRevision, dropAuth, oldMemberPath },
          { ...deps, random: new NodeRandom() },
        );
        return { directory, revision, oldMemberPath };
      } finally {
        await lock.release();
      }
    } finally {
      await file.close();
    }
  },
};

async function inspect<T>(
  path: string,
  digest: Parameters<typeof openSnapshot>[2],
  read: (database: SnapshotFile['database']) => Promise<T>,
): Promise<T> {
  const file = await openSnapshot(disk, path, digest);
  try {
    return await read(file.database);
  } catch (error) {
    throw fileError(path, error);
  } finally {
    await file.close();
  }
}
