import { join } from 'node:path';
import { type Config, usesBackend } from '../../config/index.ts';
import { codeOf, messageOf } from '../../lib/index.ts';
import type { Clock, Log } from '../../lib/io/index.ts';
import { SdNotify, sendDatagram } from '../../lib/linux/index.ts';
import type { RenderEvent } from '../../render/index.ts';
import type { RendererClient } from '../threads/renderer/client.ts';
import type { UnitState } from './unit-reporter.ts';

/**
 * The variables of systemd's notification protocol. Child processes must not inherit them, or they could notify systemd
 * in the daemon's name.
 */
const SYSTEMD_VARIABLES = ['NOTIFY_SOCKET', 'WATCHDOG_USEC', 'WATCHDOG_PID'];

/** Returns the notifier for systemd, and removes systemd's variables from `env` before a command or thread inherits them. */
export function connectToSystemd(
  env: NodeJS.ProcessEnv,
  clock: Clock,
  log: Log,
  watchdogIntervalMs: number,
): SdNotify {
  const notify = new SdNotify({
    env: { ...env },
    pid: process.pid,
    intervalMs: watchdogIntervalMs,
    send: async (path, text) => sendDatagram(path, text),
    clock,
    log,
  });
  for (const name of SYSTEMD_VARIABLES) delete env[name];
  return notify;
}

/** Never rejects. */
export async function rendererState(renderer: Pick<RendererClient, 'summary'>): Promise<UnitState> {
  try {
    const { text, awaitsKeys, awaitsReloads } = await renderer.summary();
    if (awaitsKeys) return { status: text, awaits: 'unreachable' };
    return { status: text, awaits: awaitsReloads ? 'reload' : 'work' };
  } catch (error) {
    return { status: messageOf(error), awaits: 'unreachable' };
  }
}

/** Summarizes the first render of all files. */
export function readyStatus({
  upToDate,
  written,
  failed,
  blocked,
  paused,
}: RenderEvent & { type: 'ready' }): string {
  const counts = { 'up to date': upToDate, written, failed, blocked, paused };
  const shown = Object.entries(counts).filter(([, count]) => count > 0);
  return `files: ${shown.map(([state, count]) => `${count} ${state}`).join(', ') || 'none'}`;
}

/**
 * Whether to send a keep-alive to the watchdog. If the main thread hangs, this isn't called, and if the renderer hangs, it
 * never resolves. A template may run until its timeout. A renderer that has exited counts as responsive, because the
 * daemon restarts it.
 */
export async function isResponsive(renderer: Pick<RendererClient, 'ping'> | undefined): Promise<boolean> {
  try {
    await renderer?.ping();
    return true;
  } catch (error) {
    return codeOf(error) === 'unavailable';
  }
}

/**
 * Under systemd the working directory is /, so a member's data is kept in the unit's state directory unless --data-dir
 * is set. A daemon without a member keeps the state of its files there.
 */
export function withStateDirectory(config: Config, env: NodeJS.ProcessEnv): Config {
  const { flags } = config;
  // systemd separates multiple directories with colons.
  const [directory = ''] = (env.STATE_DIRECTORY ?? '').split(':');
  if (directory === '') return config;
  if (!usesBackend(flags, 'embedded')) {
    const stateDir = flags['state-dir'] === '' ? join(directory, 'render') : flags['state-dir'];
    return { ...config, flags: { ...flags, 'state-dir': stateDir } };
  }
  if (flags['data-dir'] !== '') return config;
  return { ...config, flags: { ...flags, 'data-dir': join(directory, `${flags.name}.etcd`) } };
}
