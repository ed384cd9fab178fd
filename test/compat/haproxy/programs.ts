import { execFileSync } from 'node:child_process';
import { readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { baseTree, canBootHosts } from '../../support/booted-host.js';
import { scratch } from '../../support/daemon.js';
import { NIGHTLY } from '../../support/nightly.js';
import { peer } from '../../support/peers.js';

export interface Program {
  readonly path: string;
  readonly version: string;
}

/** The HAProxy that TEST_HAPROXY names. Otherwise the installed one, and in nightly runs that of Debian 13 too. */
export async function haproxyPrograms(): Promise<readonly Program[]> {
  const named = process.env.TEST_HAPROXY;
  const paths = [named ?? peer('haproxy')];
  if (named === undefined && NIGHTLY && canBootHosts()) paths.push(launcher(await baseTree('trixie')));
  return paths
    .filter((path) => path !== undefined)
    .map((path) => ({
      path,
      version: /version ([\d.]+)/.exec(execFileSync(path, ['-v'], { encoding: 'utf8' }))?.[1] ?? 'unknown',
    }));
}

/** Writes a script that runs the HAProxy of another system's tree with that system's libraries. */
function launcher(tree: string): string {
  const directory = scratch();
  const find = (parent: string, name: RegExp): string =>
    join(parent, readdirSync(parent).find((entry) => name.test(entry)) ?? '');
  const libraries = find(join(tree, 'usr/lib'), /-linux-gnu$/);
  // The process gets the name of the link, and at a reload it executes its argv[0] again.
  const loader = join(directory, 'haproxy');
  symlinkSync(find(libraries, /^ld-linux/), loader);
  const script = join(directory, 'run');
  const command = `exec '${loader}' --argv0 "$0" --library-path '${libraries}' '${tree}/usr/sbin/haproxy' "$@"`;
  writeFileSync(script, `#!/bin/sh\n${command}\n`, { mode: 0o755 });
  return script;
}
