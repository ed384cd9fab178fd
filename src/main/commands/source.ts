import { closeSync } from 'node:fs';
import { isatty } from 'node:tty';
import { openSource, type Source, type SourceDeps, type SourceSpec } from '../../backends/index.ts';
import { type DaemonFlags, withSrvNodes } from '../../config/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import { type Clock, type Log, retryFor, silentLog, type Timer } from '../../lib/io/index.ts';
import { NodeClock, NodeRandom } from '../../lib/node/index.ts';
import { watchPaths } from '../../render/confdir/index.ts';

/** Like {@link withSrvNodes}, but waits --timeout for records that don't exist yet. */
export function waitForSrvNodes(flags: DaemonFlags, log: Log): Promise<DaemonFlags> {
  let attempts = 0;
  return retryFor(new NodeClock(), flags.timeout, () =>
    withSrvNodes(flags, attempts++ === 0 ? log : silentLog),
  );
}

/** Opens the backend of a command that runs once, and so has no member of its own. */
export function openCommandSource(
  spec: SourceSpec,
  env: SourceDeps['env'],
  clock: Clock = new NodeClock(),
  timeout?: LoadTimeout,
): Promise<Source> {
  const embedded = (): never => {
    throw new ConfetdError('internal', 'this command has no member of its own');
  };
  const watch: SourceDeps['watch'] = (paths, listeners) => watchPaths(paths, { clock, ...listeners });
  return openSource(spec, {
    clock,
    random: new NodeRandom(),
    log: silentLog,
    quotesCommands: true,
    env,
    watch,
    embedded,
    onProgress: () => timeout?.extend(),
  });
}

/** Implements --timeout: aborts if keys are being loaded, and none have arrived for that long. */
export class LoadTimeout {
  readonly #schedule: () => Timer;
  readonly #loads = new Set<{ timer: Timer }>();

  constructor(abort: AbortController, clock: Clock, timeoutMs: number) {
    this.#schedule = () =>
      clock.schedule(timeoutMs, () => {
        abort.abort(new ConfetdError('source', `no response within --timeout (${timeoutMs} ms)`));
      });
  }

  /** Cancel the result once the keys are loaded. */
  start(): Timer {
    const load = { timer: this.#schedule() };
    this.#loads.add(load);
    return {
      cancel: () => {
        this.#loads.delete(load);
        load.timer.cancel();
      },
    };
  }

  extend(): void {
    for (const load of this.#loads) {
      load.timer.cancel();
      load.timer = this.#schedule();
    }
  }
}

/**
 * Aborts on SIGINT, SIGTERM and SIGHUP. A second SIGINT or SIGTERM ends the process at once. Returns a function that removes
 * the listeners.
 */
export function abortOnSignals(abort: AbortController): () => void {
  const onSignal = (signal: NodeJS.Signals): void =>
    abort.abort(new ConfetdError('cancelled', `interrupted by ${signal}`));
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, onSignal);
  // A lost session sends it twice, from the shell and from the kernel.
  process.on('SIGHUP', onSignal);
  surviveClosedOutput();
  return () => {
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.off(signal, onSignal);
  };
}

/** Output to a closed terminal or pipe fails, which must not end the process between a swap and its rollback. */
function surviveClosedOutput(): void {
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
  const terminals = [0, 1, 2].filter((fd) => isatty(fd));
  // Node restores the terminal settings at exit, and aborts if that fails because the terminal is gone.
  process.once('exit', () => {
    for (const fd of terminals) if (!isatty(fd)) closeSync(fd);
  });
}
