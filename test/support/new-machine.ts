import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { type Result, run } from './child.ts';
import { writeFiles } from './daemon.ts';
import { type CommandLine, inShell } from './programs.ts';

/**
 * Sets up a sandbox with its own /etc, /tmp, /var/log and loopback interface, which lasts until the test's script
 * exits. The arguments are the directory to mount at /mnt and the checkout.
 */
const MACHINE = `set -eu
ip link set lo up
mount --bind "$1" /mnt
mount --bind "$2" /mnt/repo
cp -a /etc/. /mnt/etc
mount --bind /mnt/etc /etc
mount --bind /mnt/log /var/log
mount --bind /mnt/tmp /tmp
PATH=/mnt/bin:$PATH
export CONFETD_RUNTIME_DIR=/tmp CONFETD_STATE_HOME=/tmp/state
cd /
exec bash /mnt/script.sh
`;
const ENTER = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];

export function canEnterMachine(): boolean {
  const isRoot = process.getuid?.() === 0;
  if (isRoot && spawnSync('unshare', [...ENTER, 'ip', 'link', 'set', 'lo', 'up']).status === 0) return true;
  process.stderr.write('skipped: a new machine needs root, and namespaces of its own (unshare, ip)\n');
  return false;
}

/** A script that runs the program in the sandbox, where the checkout is /mnt/repo. */
export const scriptFor = (command: CommandLine): string =>
  `#!/bin/sh\nexec ${inShell(command).replaceAll(`${resolve('.')}/`, '/mnt/repo/')} "$@"\n`;

/** Runs a bash script in the sandbox. `directory` is mounted at /mnt, and its `bin` is in PATH. */
export async function onNewMachine(
  directory: string,
  script: string,
  files: Readonly<Record<string, string>>,
  options: { readonly timeoutMs: number; readonly env?: Readonly<Record<string, string>> },
): Promise<Result> {
  for (const name of ['repo', 'etc', 'log', 'tmp', 'bin']) mkdirSync(join(directory, name));
  writeFiles(directory, { ...files, 'script.sh': script, 'machine.sh': MACHINE });
  const machine = ['bash', join(directory, 'machine.sh'), directory, resolve('.')];
  return run('unshare', [...ENTER, ...machine], options);
}
