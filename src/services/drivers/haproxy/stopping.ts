// Recognizes a soft stop (SIGUSR1), which a reload would undo. Neither the master nor a process title shows one. The worker
// closes its listeners, including a `stats socket`, and can then be asked only through the master socket.
import { unlessAborted, withDeadline } from '../../../lib/io/index.ts';
import type { OperatingSystem, ProcessInfo } from '../../os/operating-system.ts';
import { processKey, workersOf } from '../../process/tree.ts';
import { type Address, conflicts } from '../../recipe/addresses.ts';
import type { HaproxyConfiguration } from './configuration/configuration.ts';
import type { Connector } from './runtime/connection.ts';
import { isReloading } from './runtime/reload.ts';

/** A worker that exits may never answer. */
const ANSWER_TIMEOUT_MS = 500;

/** What the files on disk say. The running worker may have loaded other ones. */
export interface Declared {
  readonly configuration: HaproxyConfiguration;
  /** The addresses of its TCP listeners. */
  readonly addresses: readonly Address[];
  /** With `grace`, the listeners stay open during the first part of a stop. */
  readonly hasGrace: boolean;
}

/**
 * Finds out whether one HAProxy is in a soft stop.
 *
 * A reload still undoes a soft stop that begins at the same moment. Without a master socket or a unit, a stop is also
 * missed during `grace`, or if HAProxy was never seen listening on a TCP port. A stop looks like a crash if HAProxy has
 * no connections to wait for, and its signal isn't from a supervising confetd. During the host's turn, that halts a
 * rollout, even with `--ephemeral`.
 */
export class StopDetector {
  readonly #os: OperatingSystem;
  readonly #connector: Connector;
  /** The newest worker at the last look, and the addresses on which it is known to have listened. */
  #known: (Omit<Declared, 'configuration'> & { readonly main: string; readonly worker: string }) | undefined;

  constructor(os: OperatingSystem, connector: Connector) {
    this.#os = os;
    this.#connector = connector;
  }

  /**
   * See `Driver.isStopping`. Unless a listener is open, the worker is asked, because it may have none, or only disabled ones.
   * A worker that can't be asked is stopping if it has had a listener.
   */
  async isStopping(main: ProcessInfo, read: () => Promise<Declared>, signal: AbortSignal): Promise<boolean> {
    const worker = await this.#newestWorker(main);
    const listeners = await this.#os.sockets.listeners(main.pid, 'tcp');
    const isOpen = (address: Address): boolean => listeners.some((listener) => conflicts(address, listener));
    const known = this.#known?.main === processKey(main) ? this.#known : undefined;
    const isKnown = known?.worker === processKey(worker) && known.addresses.length > 0;
    if (isKnown && !known.hasGrace && known.addresses.some(isOpen)) return false;

    // A reload pauses the listeners while it waits for a port, and its new worker may not have any yet.
    const isSteady = async (): Promise<boolean> =>
      !(await isReloading(main, this.#os)) && (await this.#newestWorker(main)).pid === worker.pid;
    if (!(await isSteady())) return false;
    const declared = await read();
    // A worker has taken over those listeners of its predecessor that the files still have.
    const inherited = new Set(worker === main ? [] : known?.addresses.map(keyOf));
    const { addresses, hasGrace } = isKnown
      ? known
      : {
          ...declared,
          addresses: declared.addresses.filter((one) => isOpen(one) || inherited.has(keyOf(one))),
        };
    this.#known = { main: processKey(main), worker: processKey(worker), addresses, hasGrace };
    const isListening = addresses.some(isOpen);
    if (isListening && !hasGrace) return false;

    const answer = await this.#ask(main, worker, declared.configuration, signal);
    return (answer ?? (addresses.length > 0 && !isListening)) && isSteady();
  }

  /** Without a master, the main process does the work. */
  async #newestWorker(main: ProcessInfo): Promise<ProcessInfo> {
    return (await workersOf(main, this.#os.processes))[0] ?? main;
  }

  /** Resolves with whether the worker says that it is stopping; undefined if it doesn't answer. */
  async #ask(
    main: ProcessInfo,
    { pid }: ProcessInfo,
    configuration: HaproxyConfiguration,
    signal: AbortSignal,
  ): Promise<boolean | undefined> {
    const { clock, processes } = this.#os;
    const ask = async (deadline: AbortSignal): Promise<string> => {
      const { socket } = await this.#connector.connectToWorker(main, configuration, deadline, 'any');
      return socket.toWorker((await processes.namespacePids(pid)).at(-1) ?? pid).run(['show info'], deadline);
    };
    const info = await withDeadline(clock, ANSWER_TIMEOUT_MS, signal, (deadline) =>
      unlessAborted(ask(deadline), deadline),
    ).catch(() => undefined);
    const [, flag] = /^Stopping: (\d)$/m.exec(info ?? '') ?? [];
    return flag === undefined ? undefined : flag !== '0';
  }
}

function keyOf({ host, port }: Address): string {
  return `${host} ${port}`;
}
