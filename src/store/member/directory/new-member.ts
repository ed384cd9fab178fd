import type { Backend } from '../../mvcc/index.js';
import type { WalOptions } from '../../wal/index.js';
import { Wal } from '../../wal/index.js';
import { type DirectoryIdentity, writeIdentity } from './identity.js';
import type { StateDirectoryPorts } from './state-directory.js';

export interface NewMemberPorts extends Pick<StateDirectoryPorts, 'disk' | 'openBackend'> {
  readonly walOptions: WalOptions;
}

export interface NewMember {
  readonly identity: DirectoryIdentity;
  /** Writes the first entries of the log. */
  fillLog(wal: Wal): Promise<void>;
  /** Writes the initial state, except for the identity. */
  fillState?(backend: Backend): Promise<void>;
}

/**
 * Where a new member is prepared before it is renamed into place. Anything that a crash leaves there was never
 * acknowledged.
 */
export function stagingDirectory(directory: string): string {
  return `${directory}/member.tmp`;
}

/**
 * Creates a member in a data directory that has none. It is renamed into place, so a crash leaves a complete one or
 * none.
 */
export async function createMember(
  directory: string,
  member: NewMember,
  ports: NewMemberPorts,
): Promise<void> {
  const { disk, walOptions } = ports;
  const { memberId: nodeId, clusterId } = member.identity;
  const stage = stagingDirectory(directory);
  await disk.makeDirectory(`${stage}/snap`);
  const wal = await Wal.create(disk, `${stage}/wal`, { nodeId, clusterId }, walOptions);
  try {
    await member.fillLog(wal);
  } finally {
    await wal.close();
  }
  const backend = await ports.openBackend(`${stage}/snap/db`);
  try {
    await backend.write([writeIdentity(member.identity)]);
    await member.fillState?.(backend);
  } finally {
    await backend.close();
  }
  await disk.syncDirectory(`${stage}/snap`);
  await disk.syncDirectory(stage);
  await disk.rename(stage, `${directory}/member`);
  await disk.syncDirectory(directory);
}
