// Finds the other paths of a confdir, such as /srv/current for /srv/releases/7.

import { lstatSync, readdirSync, readlinkSync, realpathSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import type { DaemonFlags } from '../../config/index.ts';
import { attempt, isWithin } from '../../lib/index.ts';
import type { RunPlace } from '../../render/index.ts';
import { type Environment, sourceOf } from './name.ts';

export function placeOf(flags: DaemonFlags, env: Environment): RunPlace {
  const cwd = process.cwd();
  const given = resolve(flags.confdir);
  const confdir = realPath(given) ?? given;
  // The kernel forgets the link through which a process has entered its directory, and systemd sets no $PWD.
  const entered = [env.PWD ?? cwd, ...pathsThroughLinks(cwd, confdir)];
  const aliases = [given, ...entered.map((path) => resolve(path, relative(cwd, confdir)))].filter(
    (path) => path !== confdir && realPath(path) === confdir,
  );
  return { confdir, cwd, aliases: [...new Set(aliases)], source: JSON.stringify(sourceOf(flags)) };
}

/**
 * The paths that may lead to `cwd` through a link in a directory above it. A link of a stranger doesn't count, because
 * switching it would give one confdir the state of another.
 */
function pathsThroughLinks(cwd: string, confdir: string): readonly string[] {
  const levels = levelsOf(cwd).filter((level) => isWithin(level, confdir));
  const trusted = [0, process.geteuid?.(), attempt(() => lstatSync(confdir).uid)];
  return levels.flatMap((level) =>
    entriesOf(dirname(level))
      .filter((entry) => entry.isSymbolicLink())
      .flatMap(({ name }) => {
        const link = join(dirname(level), name);
        // Following any other link could wait for a mount that doesn't respond.
        const targetName = attempt(() => basename(readlinkSync(link)));
        return levels
          .filter((target) => basename(target) === targetName)
          .filter(() => trusted.includes(attempt(() => lstatSync(link).uid) ?? -1))
          .map((target) => join(link, relative(target, cwd)));
      }),
  );
}

/** An absolute path and the directories above it, without the root. */
export function levelsOf(path: string): readonly string[] {
  return dirname(path) === path ? [] : [path, ...levelsOf(dirname(path))];
}

export function entriesOf(directory: string) {
  return attempt(() => readdirSync(directory, { withFileTypes: true })) ?? [];
}

export function realPath(path: string): string | undefined {
  return attempt(() => realpathSync.native(path));
}
