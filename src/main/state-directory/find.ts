import { existsSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { confdirOptions, type DaemonFlags } from '../../config/index.ts';
import { isWithin } from '../../lib/index.ts';
import { load, type Resource } from '../../render/confdir/index.ts';
import { destinationOf, movedPath, type RunPlace, recordedFiles } from '../../render/index.ts';
import { lastRunOf, listDirectories, readerOf } from './existing.ts';
import { defaultStateDirectory, type Environment } from './name.ts';
import { entriesOf, levelsOf, placeOf, realPath } from './place.ts';

export interface FoundDirectory {
  readonly path: string;
  /** The run that has last used the directory, if that is named after another confdir. */
  readonly previous?: RunPlace;
}

/**
 * The default directory that is named after the confdir. Until that is in use, prefers the directory of another release:
 * of a confdir that had the same link, or else one of the same destinations. Undefined without a home directory.
 */
export async function findDefaultDirectory(
  flags: DaemonFlags,
  env: Environment,
  place = placeOf(flags, env),
): Promise<FoundDirectory | undefined> {
  const own = defaultStateDirectory(flags, env);
  if (own === undefined) return undefined;
  if ((await lastRunOf(own)) !== undefined) return { path: own };
  const others: Required<FoundDirectory>[] = [];
  let neighbors: ReadonlyMap<string | undefined, RunPlace> | undefined;
  for (const { path } of await listDirectories(dirname(own))) {
    // Release 0.2.0 has made a directory for each release of a confdir, and only a newer one can know more.
    if (path === own) break;
    let previous = await lastRunOf(path);
    if (previous === undefined) {
      neighbors ??= neighborsByDirectory(flags, env, place);
      previous = neighbors.get(path);
    }
    if (previous?.source !== place.source) continue;
    if (previous.confdir === place.confdir || previous.aliases.some((alias) => place.aliases.includes(alias)))
      return { path, previous };
    others.push({ path, previous });
  }
  const { resources = [] } = others.length > 0 ? await load(place.confdir, confdirOptions(flags)) : {};
  for (const other of others)
    if (await sharesDestination(other, place, resources).catch(() => false)) return other;
  return { path: own };
}

/**
 * A directory of release 0.2.0 doesn't name its confdir, but its own name has a digest of it. So this computes the names
 * for the confdirs whose paths differ from this one in a single part.
 */
function neighborsByDirectory(
  flags: DaemonFlags,
  env: Environment,
  place: RunPlace,
): ReadonlyMap<string | undefined, RunPlace> {
  const given = resolve(flags.confdir);
  const neighbors = levelsOf(given).flatMap((level) =>
    entriesOf(dirname(level)).map(({ name }) => {
      const beside = (path: string): string =>
        isWithin(level, path) ? join(dirname(level), name, relative(level, path)) : path;
      const confdir = beside(given);
      const run = { ...place, confdir, cwd: beside(place.cwd), aliases: [] };
      return [defaultStateDirectory({ ...flags, confdir }, env), run] as const;
    }),
  );
  return new Map(neighbors);
}

async function sharesDestination(
  { path, previous }: Required<FoundDirectory>,
  place: RunPlace,
  resources: readonly Resource[],
): Promise<boolean> {
  const { confdir } = place;
  // A resource that was moved out of a confdir, or that has another's destination by mistake, makes no new release.
  const isGone = !existsSync(join(previous.confdir, 'conf.d'));
  const common = resources.filter(
    ({ position }) => isGone || existsSync(join(previous.confdir, relative(confdir, position.file))),
  );
  if (common.length === 0) return false;
  for await (const record of recordedFiles(readerOf(path), '.json')) {
    const dests = common.map((resource) => destinationOf(resource, record));
    if (dests.includes(record.dest)) return true;
    // Each release may have a link to a directory that they share.
    const moved = movedPath(record.dest, previous, place);
    if (dests.includes(moved) && (realPath(moved) ?? moved) === realPath(record.dest)) return true;
  }
  return false;
}
