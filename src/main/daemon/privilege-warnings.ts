// Warnings about setups in which a local account could gain the privileges of a daemon that runs as root.

import { constants, readdirSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type DaemonFlags, dataDirectory, servesKeys } from '../../config/index.js';
import { untrustedDirectoryWarning, untrustedFileWarning } from '../../lib/fs/index.js';
import { parseUnixUrl } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { RenderEvent } from '../../render/index.js';
import { needsClientCertificate } from './listeners.js';

/**
 * Returns a listener for the renderer's events. When the first file is rendered, it warns if this daemon runs as root and
 * every local account can change the keys through the client port.
 */
export function localAccessWarningListener(
  flags: DaemonFlags,
  {
    uid,
    isAuthEnabled,
    log,
  }: { readonly uid: number | undefined; readonly isAuthEnabled: () => boolean; readonly log: Log },
): (event: Pick<RenderEvent, 'type'>) => void {
  const acceptsWrites = servesKeys(flags) && flags.proxy !== 'readonly';
  let shouldWarn = uid === 0 && acceptsWrites && flags['admin-group'] === '';
  return ({ type }) => {
    if (!shouldWarn || (type !== 'written' && type !== 'unchanged') || isAuthEnabled()) return;
    shouldWarn = false;
    if (
      flags['listen-client-urls'].every((url) => needsClientCertificate(url, flags) || isPrivateSocket(url))
    )
      return;
    log.warn(
      {},
      'confetd renders files as root, and every account of this host can change their keys: set --admin-group, or enable authentication, after which scripts and backups by cron need a user',
    );
  };
}

/** Whether this is the URL of a Unix socket whose mode keeps other accounts out. */
function isPrivateSocket(url: string): boolean {
  const path = parseUnixUrl(url)?.path;
  const stats = path === undefined ? undefined : statSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.mode & constants.S_IWOTH) === 0;
}

/**
 * If this daemon runs as root, returns a warning for each of its directories that another account can change. They aren't
 * rejected, because container volumes often belong to the operator's own account.
 */
export function untrustedDirectoryWarnings(flags: DaemonFlags): readonly string[] {
  if (process.geteuid?.() !== 0 || flags.demo) return [];
  const logFiles = flags['log-outputs'].filter((output) => !['default', 'stderr', 'stdout'].includes(output));
  const directories = [
    ['--data-dir', flags['state-dir'] === '' ? dataDirectory(flags) : flags['data-dir']],
    ['--state-dir', flags['state-dir']],
    ['--wal-dir', flags['wal-dir']],
    ['--snapshot-dir', flags['snapshot-dir']],
    ...logFiles.map((output) => ['--log-outputs', dirname(output)] as const),
  ] as const;
  const warnings = directories.flatMap(([flag, directory]) => {
    const problem = directory === '' ? undefined : untrustedDirectoryWarning(resolve(directory));
    return problem === undefined ? [] : [`${flag}: ${problem}`];
  });
  const ofConfdir = flags['no-render'] ? [] : confdirWarnings(resolve(flags.confdir));
  return [...new Set([...ofConfdir.map((problem) => `--confdir: ${problem}`), ...warnings])];
}

/** Examines the directories that define commands or code, and each entry of helpers/. */
function confdirWarnings(confdir: string): readonly string[] {
  return [
    ...['conf.d', 'services', 'helpers'].map((name) => untrustedDirectoryWarning(join(confdir, name))),
    ...pathsIn(join(confdir, 'helpers')).map(untrustedFileWarning),
  ].filter((warning) => warning !== undefined);
}

function pathsIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name));
  } catch {
    // Then no helper is loaded either.
    return [];
  }
}
