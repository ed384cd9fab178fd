// Chooses the directory in which the renderer remembers what it has written, reloaded and paused.

import { hash, randomUUID } from 'node:crypto';
import { existsSync, lstatSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import { type DaemonFlags, namedStateDirectory } from '../config/index.js';
import type { StateFileName } from '../lib/index.js';
import type { StateKind } from '../render/index.js';

type Environment = Readonly<NodeJS.ProcessEnv>;

/** Room for the record and the journal of a small change. */
const MIN_FREE_BYTES = 32 * 1024;

export interface StateChoice {
  readonly kind: StateKind;
  /** Undefined if nothing outlives the process. */
  readonly path: string | undefined;
}

/**
 * The state directory of a run that changes files. Creates the default one, to learn whether it is writable.
 * `dataDirectory` is that of a member, or of a proxy that has one.
 */
export function chooseStateDirectory(
  flags: DaemonFlags,
  env: Environment,
  dataDirectory?: string,
): StateChoice {
  if (flags['state-dir'] === 'none') return { kind: 'none', path: undefined };
  const named = namedStateDirectory(flags) ?? (dataDirectory && join(dataDirectory, 'render'));
  if (named !== undefined) return { kind: 'named', path: named };
  const path = defaultStateDirectory(flags, env);
  return path !== undefined && existsSync(flags.confdir) && makePrivateDirectory(path)
    ? { kind: 'default', path }
    : { kind: 'unavailable', path: undefined };
}

/**
 * One directory for each account, confdir, kind of backend and prefix. Undefined if the account has no home directory.
 * A later release has to find the directory again, so its name must not change.
 */
export function defaultStateDirectory(
  { confdir, layers, prefix }: DaemonFlags,
  env: Environment,
  uid: number | undefined = process.geteuid?.(),
): string | undefined {
  const parent = stateHome(env, uid);
  // All three read etcd's keys.
  const kinds = layers.map(({ backend }) => (['embedded', 'etcdv3'].includes(backend) ? 'etcd' : backend));
  const identity = [uid, resolve(confdir), kinds, prefix && resolve('/', prefix)];
  const label = [resolve(confdir).slice(1), ...kinds].join('-').replace(/[^\w-]+/g, '-');
  return (
    parent && join(parent, `${label.slice(-64)}-${hash('sha256', JSON.stringify(identity)).slice(0, 16)}`)
  );
}

function stateHome(env: Environment, uid: number | undefined): string | undefined {
  if (env.CONFETD_STATE_HOME) return resolve(env.CONFETD_STATE_HOME);
  // /var/lib/confetd belongs to the package's account, from which root takes no state.
  if (uid === 0) return '/var/lib/confetd-state';
  if (isAbsolute(env.XDG_STATE_HOME ?? '')) return join(env.XDG_STATE_HOME ?? '', 'confetd');
  try {
    const home = env.HOME ?? homedir();
    return isAbsolute(home) ? join(home, '.local/state/confetd') : undefined;
  } catch {
    // The user ID has no account, as in many containers.
    return undefined;
  }
}

/** False if the directory is another account's, which could plant commands in it, or is read-only or full. */
function makePrivateDirectory(path: string): boolean {
  try {
    mkdirSync(path, { recursive: true, mode: 0o700 });
    return lstatSync(path).uid === process.geteuid?.() && (isWritable(path) || protectsFiles(path));
  } catch {
    return false;
  }
}

/** Only a write shows a full disk or a quota. Opening a state directory removes what a crash leaves of the attempt. */
function isWritable(directory: string): boolean {
  const path = join(directory, `${randomUUID()}.tmp`);
  try {
    writeFileSync(path, Buffer.alloc(MIN_FREE_BYTES), { flag: 'wx', mode: 0o600 });
    return true;
  } catch {
    return false;
  } finally {
    if (existsSync(path)) rmSync(path, { force: true });
  }
}

/** Whether the directory has a pause or an emergency edit, whose file a run without the directory would overwrite. */
function protectsFiles(directory: string): boolean {
  return readdirSync(directory).some(
    (name) =>
      name === ('pauses' satisfies StateFileName) ||
      (name.endsWith('.json') && readFileSync(join(directory, name)).includes('"keptEdit":')),
  );
}
