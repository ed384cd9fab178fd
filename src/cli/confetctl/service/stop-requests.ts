import type { Clock } from '../../../lib/io/index.js';
import type { Ports, ServicePorts } from '../ports.js';

/** A terminal sends Ctrl-C to npx as well, which passes it on: within this time, equal signals are one request. */
const SAME_REQUEST_MS = 500;

/**
 * The signals that ask a service to stop. They are held back until the service may stop; all others are passed on to it
 * at once, and so is everything after the second request.
 */
export class StopRequests {
  /** Resolve with the signal of the first and the second request. */
  readonly first: Promise<NodeJS.Signals>;
  readonly second: Promise<NodeJS.Signals>;
  readonly #clock: Clock;
  #open: ((signal: NodeJS.Signals) => void)[] = [];
  #last: { readonly signal: NodeJS.Signals; readonly atMs: number } | undefined;

  constructor(
    { clock, isTerminal }: Pick<Ports, 'clock' | 'isTerminal'>,
    { onSignal }: Pick<ServicePorts, 'onSignal'>,
    passOn: (signal: NodeJS.Signals) => void,
  ) {
    this.#clock = clock;
    this.first = new Promise((resolve) => this.#open.push(resolve));
    this.second = new Promise((resolve) => this.#open.push(resolve));
    onSignal((signal) => {
      // On a terminal, SIGHUP means that it was closed. Otherwise it asks a service to reload.
      const stops = signal === 'SIGTERM' || signal === 'SIGINT' || (signal === 'SIGHUP' && isTerminal);
      if (!stops) passOn(signal);
      else if (!this.#isRepeated(signal)) (this.#open.shift() ?? passOn)(signal);
    });
  }

  /** Holds nothing back any more, because the service has been told to stop. */
  passOnAll(): void {
    this.#open = [];
  }

  #isRepeated(signal: NodeJS.Signals): boolean {
    const atMs = this.#clock.monotonicMs();
    const last = this.#last;
    if (last?.signal === signal && atMs - last.atMs < SAME_REQUEST_MS) return true;
    this.#last = { signal, atMs };
    return false;
  }
}
