import { join } from 'node:path';
import { codeOf } from '../../lib/index.js';
import type { Clock, Log } from '../../lib/io/index.js';
import { SdNotify } from '../../lib/node/index.js';
import type { RenderEvent } from '../../render/index.js';
import type { Config } from '../flags/config.js';
import type { Rendering } from '../rendering/rendering.js';

/**
 * The variables of systemd's notification protocol. Child processes must not inherit them, or they could notify systemd
 * in the daemon's name.
 */
const VARIABLES = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'];

/** Removes systemd's variables from this process's environment before any command or thread inherits them. */
export function takeNotify(
  env: NodeJS.ProcessEnv,
  clock: Clock,
  log: Log,
  watchdogIntervalMs: number,
): SdNotify {
  const notify = new SdNotify({
    env: { ...env },
    pid: process.pid,
    intervalMs: watchdogIntervalMs,
    // biome-ignore lint/style/noRestrictedImports: loads only this file, on demand
    send: async (path, text) => (await import('../../lib/node/unix-datagram.js')).sendDatagram(path, text),
    clock,
    log,
  });
  for (const name of VARIABLES) delete env[name];
  return notify;
}

/** The status that `systemctl status` shows after the first full pass. */
export function readyStatus({ inSync, written, failed, held }: RenderEvent & { type: 'ready' }): string {
  const counts = { 'in sync': inSync, written, failed, held };
  const shown = Object.entries(counts).filter(([, count]) => count > 0);
  return `files: ${shown.map(([what, count]) => `${count} ${what}`).join(', ') || 'none'}`;
}

/**
 * Whether to send the watchdog's keep-alive. That this runs at all shows that the event loop is alive; a renderer that
 * hangs doesn't respond. A renderer that has exited doesn't count, because this process restarts it.
 */
export async function isWell(rendering: Pick<Rendering, 'status'> | undefined): Promise<boolean> {
  try {
    await rendering?.status();
    return true;
  } catch (error) {
    return codeOf(error) === 'unavailable';
  }
}

/**
 * Under systemd the working directory is /, so a member's data is kept in the unit's state directory unless --data-dir
 * is set. A daemon without a member keeps the state of its files there.
 */
export function withStateDirectory(
  config: Config,
  env: Readonly<Record<string, string | undefined>>,
): Config {
  const { flags } = config;
  // systemd separates multiple directories with colons.
  const [directory = ''] = (env.STATE_DIRECTORY ?? '').split(':');
  if (directory === '') return config;
  if (flags.backend !== 'embedded') {
    const stateDir = flags['state-dir'] === '' ? join(directory, 'render') : flags['state-dir'];
    return { ...config, flags: { ...flags, 'state-dir': stateDir } };
  }
  if (flags['data-dir'] !== '') return config;
  return { ...config, flags: { ...flags, 'data-dir': join(directory, `${flags.name}.etcd`) } };
}
