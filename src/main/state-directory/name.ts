import { hash } from 'node:crypto';
import { homedir } from 'node:os';
import { isAbsolute, join, resolve } from 'node:path';
import type { DaemonFlags } from '../../config/index.ts';
import { attempt } from '../../lib/index.ts';

export type Environment = Readonly<NodeJS.ProcessEnv>;

/**
 * One name for each account, confdir, kind of backend and prefix. Undefined if the account has no home directory.
 * A later release has to find the directory again, so its name must not change.
 */
export function defaultStateDirectory(
  flags: DaemonFlags,
  env: Environment,
  uid: number | undefined = process.geteuid?.(),
): string | undefined {
  const parent = stateHome(env, uid);
  const confdir = resolve(flags.confdir);
  const [kinds, prefix] = sourceOf(flags);
  const label = [confdir.slice(1), ...kinds].join('-').replace(/[^\w-]+/g, '-');
  const digest = hash('sha256', JSON.stringify([uid, confdir, kinds, prefix]));
  return parent && join(parent, `${label.slice(-64)}-${digest.slice(0, 16)}`);
}

/** The kinds of backend, and the prefix. Runs that differ in these never share a default directory. */
export function sourceOf({ layers, prefix }: DaemonFlags): readonly [readonly string[], string] {
  // All three read etcd's keys.
  const kinds = layers.map(({ backend }) => (['embedded', 'etcdv3'].includes(backend) ? 'etcd' : backend));
  return [kinds, prefix && resolve('/', prefix)];
}

function stateHome(env: Environment, uid: number | undefined): string | undefined {
  if (env.CONFETD_STATE_HOME) return resolve(env.CONFETD_STATE_HOME);
  // /var/lib/confetd belongs to the package's account, from which root takes no state.
  if (uid === 0) return '/var/lib/confetd-state';
  if (isAbsolute(env.XDG_STATE_HOME ?? '')) return join(env.XDG_STATE_HOME ?? '', 'confetd');
  // The user ID may have no account, as in many containers.
  const home = env.HOME ?? attempt(homedir) ?? '';
  return isAbsolute(home) ? join(home, '.local/state/confetd') : undefined;
}
