import { accessSync, constants } from 'node:fs';
import { join, resolve } from 'node:path';
import { type DaemonFlags, dataDirectory, namedStateDirectory, usesBackend } from '../../config/index.ts';
import { findDefaultDirectory } from '../state-directory/index.ts';

/** The directories that the systemd units in packaging/ use. */
const SYSTEM_CONFDIRS = ['/etc/confetd', '/etc/confd'];
const SYSTEM_STATE_DIRECTORY = '/var/lib/confetd-render';

/** The state directory of a daemon with these settings; undefined if there is none that this account can read. */
export async function findDaemonState(flags: DaemonFlags): Promise<string | undefined> {
  if (flags['state-dir'] !== '') return namedStateDirectory(flags);
  if (flags.onetime) return undefined;
  const mayReadMember = (['embedded', 'etcd', 'etcdv3'] as const).some((name) => usesBackend(flags, name));
  return [
    ...(SYSTEM_CONFDIRS.includes(resolve(flags.confdir)) ? [SYSTEM_STATE_DIRECTORY] : []),
    ...(mayReadMember ? [join(dataDirectory(flags), 'render')] : []),
    (await findDefaultDirectory(flags, process.env))?.path,
  ].find((directory) => directory !== undefined && isReadable(directory));
}

/** Like {@link findDaemonState}, for a one-shot run. */
export async function findOneShotState(flags: DaemonFlags): Promise<string | undefined> {
  if (flags['state-dir'] !== '') return namedStateDirectory(flags);
  const path = (await findDefaultDirectory(flags, process.env))?.path;
  return path !== undefined && isReadable(path) ? path : undefined;
}

function isReadable(directory: string): boolean {
  try {
    accessSync(directory, constants.R_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
