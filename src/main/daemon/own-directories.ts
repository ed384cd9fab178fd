import { dirname, resolve } from 'node:path';
import { untrustedDirectoryWarning } from '../../lib/node/index.js';
import type { DaemonFlags } from '../flags/flags.js';
import { dataDirectory } from './member-config.js';

/**
 * Returns a warning for each directory that a daemon of root has to trust, although another account can change it.
 * These aren't refused, because the volumes of containers often belong to the operator's own account.
 */
export function ownDirectoryWarnings(flags: DaemonFlags): readonly string[] {
  if (process.geteuid?.() !== 0 || flags.demo) return [];
  const logs = flags['log-outputs'].filter((output) => !['default', 'stderr', 'stdout'].includes(output));
  const directories = [
    ['--confdir', flags['no-render'] ? '' : flags.confdir],
    ['--data-dir', flags['state-dir'] === '' ? dataDirectory(flags) : flags['data-dir']],
    ['--state-dir', flags['state-dir']],
    ['--wal-dir', flags['wal-dir']],
    ['--snapshot-dir', flags['snapshot-dir']],
    ...logs.map((output) => ['--log-outputs', dirname(output)] as const),
  ] as const;
  return directories.flatMap(([flag, directory]) => {
    const problem = directory === '' ? undefined : untrustedDirectoryWarning(resolve(directory));
    return problem === undefined ? [] : [`${flag}: ${problem}`];
  });
}
