import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { helperCommand } from '../package.ts';
import { searchPath } from './environment.ts';
import type { Credentials } from './types.ts';

let program: readonly string[] | undefined;

/**
 * The words that run a program with another account. Node.js can start a program as another user, but not with
 * supplementary groups or capabilities. confetd's own helper takes longer to start, so it only stands in for `setpriv`.
 */
export function dropPrivileges({ uid, gid, groups, capabilities }: Credentials): readonly string[] {
  program ??= hasSetpriv() ? ['setpriv'] : helperCommand('account-helper');
  const kept = capabilities.map((name) => `+${name}`).join(',');
  return [
    ...program,
    `--reuid=${uid}`,
    `--regid=${gid}`,
    groups.length === 0 ? '--clear-groups' : `--groups=${groups.join(',')}`,
    ...(kept === '' ? [] : [`--inh-caps=${kept}`, `--ambient-caps=${kept}`]),
    '--',
  ];
}

/** Whether the first `setpriv` in the search path is that of util-linux. BusyBox's can't change the account. */
function hasSetpriv(): boolean {
  for (const directory of searchPath(process.env.PATH).split(':')) {
    try {
      return readFileSync(join(directory, 'setpriv')).includes('--reuid');
    } catch {
      // Not in this directory.
    }
  }
  return false;
}
