import { isatty } from 'node:tty';
import { withTimeout } from '../../lib/io/index.ts';
import { isEndedBy, loadChildStarter, shellExitCode } from '../../lib/subprocess/index.ts';
import { type ExecSettings, linuxOs, namedBy, Supervisor, stopServices } from '../../services/index.ts';
import type { CommandSignals } from './command-signals.ts';
import type { DaemonContext } from './context.ts';

/** Beyond its `kill_timeout`: how long a rollback may take to start a command again that has exited. */
const MAX_ROLLBACK_MS = 60_000;

/**
 * Ties the command after `--`, or that of `[exec]`, to this process: to its signals, its shutdown and its exit code.
 * `endOfReloads` is that of the renderer.
 */
export async function createSupervisor(
  settings: ExecSettings,
  signals: CommandSignals,
  endOfReloads: () => Promise<void>,
  { clock, log, lifecycle }: DaemonContext,
): Promise<Supervisor> {
  const os = linuxOs(clock);
  const killSignal = settings.killSignal ?? 'SIGTERM';
  /** The signal that ends the command's own process. */
  const ownSignal = () =>
    settings.killSignal ?? namedBy(settings.command, signals.services)[0]?.stopSignal ?? killSignal;
  const supervisor = new Supervisor(settings, {
    log,
    start: await loadChildStarter(clock, { sharesTerminal: isatty(0), orphanSignal: ownSignal() }),
    stopServices: (child, timeoutMs) => stopServices(child, signals.services, timeoutMs, os),
    // A renderer that isn't running has no reloads.
    endOfReloads: () =>
      withTimeout(clock, settings.killTimeoutMs + MAX_ROLLBACK_MS, endOfReloads()).catch(() => {}),
  });
  void supervisor.exited.then((exit) => lifecycle.stop(shellExitCode(exit)));
  signals.forwardTo(supervisor);
  lifecycle.add({
    async close() {
      const exit = await supervisor.stop();
      const sent = [killSignal, ownSignal(), signals.stopSignal ?? killSignal];
      if (exit !== undefined && !sent.some((signal) => isEndedBy(signal, exit)))
        lifecycle.replaceExitCode(shellExitCode(exit));
    },
  });
  return supervisor;
}
