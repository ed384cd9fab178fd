import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { confdirOptions, type DaemonFlags, namedStateDirectory } from '../../config/index.ts';
import { isOutOfSpace, type StateFileName } from '../../lib/index.ts';
import type { Clock } from '../../lib/io/index.ts';
import type { Release, StateKind } from '../../render/index.ts';
import { findDefaultDirectory } from './find.ts';
import type { Environment } from './name.ts';
import { placeOf } from './place.ts';
import { removeUnusedDirectories } from './remove-unused.ts';

/** Room for the record and the journal of a small change. */
const MIN_FREE_BYTES = 32 * 1024;

export interface StateChoice {
  readonly kind: StateKind;
  /** Both are undefined if nothing outlives the process. */
  readonly path?: string | undefined;
  readonly release?: Release;
}

/**
 * The state directory of a run that changes files. Creates the default one, to learn whether it is writable, and removes
 * obsolete ones beside it. `dataDirectory` is that of a member, or of a proxy that has one.
 */
export async function chooseStateDirectory(
  flags: DaemonFlags,
  env: Environment,
  clock: Pick<Clock, 'wallMs'>,
  dataDirectory?: string,
): Promise<StateChoice> {
  if (flags['state-dir'] === 'none') return { kind: 'none' };
  const place = placeOf(flags, env);
  const keyPaths = flags.layers
    .flatMap(({ backend, location, file }) => (backend === 'directory' ? location : file))
    .map((path) => resolve(path));
  const release = { place, keyPaths, loadOptions: confdirOptions(flags) };
  const named = namedStateDirectory(flags) ?? (dataDirectory && join(dataDirectory, 'render'));
  if (named !== undefined) return { kind: 'named', path: named, release };
  const found = existsSync(flags.confdir) ? await findDefaultDirectory(flags, env, place) : undefined;
  if (found === undefined || !makePrivateDirectory(found.path)) return { kind: 'unavailable' };
  const { path, previous } = found;
  await removeUnusedDirectories(dirname(path), clock.wallMs());
  return { kind: 'default', path, release: { ...release, previous } };
}

/** False if the directory is another account's, which could plant commands in it, or is read-only or full. */
function makePrivateDirectory(path: string): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    return lstatSync(path).uid === process.geteuid?.() && isUsable(path);
  } catch {
    return false;
  }
}

/**
 * Only a write shows a full disk or a quota. Opening a state directory removes what a crash leaves of the attempt.
 * A directory that can't be written is still used if a run without it would harm a file.
 */
function isUsable(directory: string): boolean {
  const path = join(directory, `${randomUUID()}.tmp`);
  try {
    writeFileSync(path, Buffer.alloc(MIN_FREE_BYTES), { flag: 'wx', mode: 0o600 });
    return true;
  } catch (error) {
    // Only its record tells that a deleted item has a file. In a read-only container, records are those of the image's build.
    return protectsFiles(directory, isOutOfSpace(error) ? /"(?:keptEdit|item)":/ : /"keptEdit":/);
  } finally {
    if (existsSync(path)) rmSync(path, { force: true });
  }
}

/** Whether the directory has a pause, or a record with such a field. */
function protectsFiles(directory: string, field: RegExp): boolean {
  return readdirSync(directory).some(
    (name) =>
      name === ('pauses' satisfies StateFileName) ||
      (name.endsWith('.json') && field.test(readFileSync(join(directory, name), 'utf8'))),
  );
}
