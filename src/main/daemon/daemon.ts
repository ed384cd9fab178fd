import { closeSync, writeFileSync } from 'node:fs';
import { isatty } from 'node:tty';
import { type Config, sourceSpec } from '../../config/index.ts';
import { attempt, ConfetdError } from '../../lib/index.ts';
import type { RendererClient } from '../threads/renderer/client.ts';
import { monitorClientCertificates } from './client-certificates.ts';
import { CommandSignals } from './command-signals.ts';
import { createContext, type DaemonContext } from './context.ts';
import { StartupInterruptedError } from './lifecycle.ts';
import { createAccessPolicy, metricsUrls } from './listeners.ts';
import { LocalSocketServer } from './local-socket.ts';
import { chooseMode, type DaemonMode, startServer } from './mode.ts';
import { createRenderer } from './renderer.ts';
import type { DaemonServer, LoadGrpcHandler } from './server.ts';
import { isResponsive, rendererState } from './systemd.ts';

/**
 * Runs the daemon until a signal or the supervised command stops it, and returns the exit code. Each component
 * registers with the lifecycle when it starts, and the components are closed in reverse order. `onSignalsHandled` is
 * called as soon as the daemon has its own signal listeners.
 * @throws the error that made startup fail, or a fatal error of the member.
 */
export async function daemon(config: Config, onSignalsHandled: () => void): Promise<number> {
  nameProcess();
  const context = await createContext(config);
  const { exec, flags } = config;
  const signals = exec && !flags['no-render'] ? new CommandSignals(exec.command, context) : undefined;
  // SIGQUIT is the stop signal of any image that is based on nginx's.
  if (signals === undefined) context.lifecycle.stopAt('SIGQUIT');
  onSignalsHandled();
  const exitCode = await runUntilStopped(await chooseMode(context), signals, context);
  return context.lifecycle.replacedExitCode ?? exitCode;
}

/** Names the process for `ps` and `top`. `process.title` would overwrite its arguments too. */
function nameProcess(): void {
  // Only Linux has this file.
  attempt(() => writeFileSync('/proc/self/comm', 'confetd'));
}

async function runUntilStopped(
  mode: DaemonMode,
  signals: CommandSignals | undefined,
  context: DaemonContext,
): Promise<number> {
  let renderer: RendererClient | undefined;
  // The watchdog applies as soon as the unit is ready, which may be while the server still waits.
  context.systemd.startWatchdog(() => isResponsive(renderer));
  try {
    const access = await createAccessPolicy(context.flags, context.clock);
    // The socket comes first, so that a daemon that waits for its cluster can say so.
    const socket = context.lifecycle.add(new LocalSocketServer(access.adminGroup, context));
    if (!context.flags['no-render']) await socket.listen();
    const server = await startServer(mode, access, context);
    // From now on, the socket has to close before the server, which handles its calls.
    context.lifecycle.add(socket);
    context.unit.setConflicts(() => server.conflicts());
    renderer = context.flags['no-render'] ? undefined : await createRenderer(server, signals, context);
    if (context.flags['metrics-addr'] !== '' || metricsUrls(context.flags).length > 0)
      await (await import('./metrics.ts')).serveMetrics(server, renderer, context);
    void monitorClientCertificates(context);
    await waitUntilCaughtUp(server, context);
    await renderer?.markStart();
    // The ports are bound before the first file is written.
    await socket.serve(await serveClients(server, renderer, context));
    await startRenderer(renderer, context);
    return await context.lifecycle.exitCode;
  } catch (error) {
    if (error instanceof StartupInterruptedError) return error.exitCode;
    throw error;
  } finally {
    await shutDown(context);
  }
}

/** A new member's client ports stay closed until it has the cluster's keys, so that clients turn to other members. */
async function waitUntilCaughtUp(
  server: DaemonServer,
  { flags, log, progress, unit, lifecycle }: DaemonContext,
): Promise<void> {
  const { member } = server;
  if (member === undefined || member.caughtUp) return;
  const status = `this member is new: it serves clients and renders once it has caught up with its cluster. The other members must be able to reach it at ${flags['initial-advertise-peer-urls'].join()}, through any firewall`;
  // A founding member waits for hosts that may be set up later, but a joining one should catch up now.
  const errno = member.storedCluster().identity.joinedExistingCluster ? 'EINPROGRESS' : undefined;
  log.info({}, status);
  unit.show(status, errno);
  unit.follow(() => ({ status, errno, awaits: member.leader === 0n ? 'unreachable' : 'work' }));
  progress.catchingUp(member);
  await lifecycle.interruptibly(() => member.ready());
  unit.follow(undefined);
}

async function serveClients(
  server: DaemonServer,
  renderer: RendererClient | undefined,
  { flags, log, progress }: DaemonContext,
): Promise<LoadGrpcHandler> {
  const loadHandler = await server.serve(renderer);
  const open = server.exposure.openClientPorts();
  if (renderer !== undefined && flags['template-set'] !== '' && open.length > 0)
    throw new ConfetdError(
      'config',
      `--template-set: whoever reaches ${open.join(' or ')} could store a template, which amounts to root on this host: first require certificates (confetctl certs init), or start without the flag and add users (docs/how-to/access.md)`,
    );
  for (const warning of [...server.exposure.warnings(), ...server.conflicts()]) log.warn({}, warning);
  progress.serving(server.member, renderer && sourceSpec(server.rendererFlags));
  return loadHandler;
}

/** systemd learns that the daemon is ready after the first render (see renderer.ts), or here if there won't be one. */
async function startRenderer(renderer: RendererClient | undefined, { unit }: DaemonContext): Promise<void> {
  unit.show('started');
  if (renderer === undefined) {
    unit.ready('serving clients');
    return;
  }
  const failure = await renderer.start();
  // Clients are being served, and the first render may never come.
  if (failure !== undefined) unit.ready(`serving clients; the renderer can't start: ${failure}`);
  unit.follow(() => rendererState(renderer));
}

async function shutDown({ progress, systemd, unit, lifecycle, terminalFds }: DaemonContext): Promise<void> {
  progress.done();
  unit.close();
  const notified = systemd.stopping();
  await lifecycle.closeAll();
  systemd.close();
  await notified;
  // Node restores the terminal settings at exit, and aborts if that fails because the terminal is gone.
  for (const fd of terminalFds) if (!isatty(fd)) closeSync(fd);
}
