// Warnings about setups in which a local account could gain the privileges of a daemon that runs as root.

import { readdirSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { type DaemonFlags, dataDirectory, namedStateDirectory } from '../../config/index.ts';
import { untrustedDirectoryWarning, untrustedFileWarning } from '../../lib/fs/index.ts';
import { attempt } from '../../lib/index.ts';

/**
 * If this daemon runs as root, returns a warning for each of its directories that another account can change. They aren't
 * rejected, because container volumes often belong to the operator's own account.
 */
export function untrustedDirectoryWarnings(flags: DaemonFlags): readonly string[] {
  if (process.geteuid?.() !== 0 || flags.demo) return [];
  const logFiles = flags['log-outputs'].filter((output) => !['default', 'stderr', 'stdout'].includes(output));
  const directories = [
    ['--data-dir', flags['state-dir'] === '' ? dataDirectory(flags) : flags['data-dir']],
    ['--state-dir', namedStateDirectory(flags) ?? ''],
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
  const helpers = join(confdir, 'helpers');
  // From a directory that can't be listed, no helper is loaded either.
  const names = attempt(() => readdirSync(helpers)) ?? [];
  return [
    ...['conf.d', 'services', 'helpers'].map((name) => untrustedDirectoryWarning(join(confdir, name))),
    ...names.map((name) => untrustedFileWarning(join(helpers, name))),
  ].filter((warning) => warning !== undefined);
}
