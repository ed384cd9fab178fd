import type { Log } from '../../lib/io/index.js';
import { type RequestedRenderer, requestHandlers } from '../requests/handlers.js';
import { Responder } from '../requests/responder.js';
import type { FleetStore } from './store.js';

export interface FleetRequestsOptions {
  /** Returns the name under which this host reports; '' while it doesn't. */
  readonly name: () => string;
  readonly store: Pick<FleetStore, 'open'>;
  readonly render: RequestedRenderer;
  readonly log: Log;
}

/** Answers the requests of `confetctl`, such as `--wait --fleet`, with this host's renderer. */
export class FleetRequests {
  readonly #options: FleetRequestsOptions;
  #state: 'new' | 'opening' | Responder | 'closed' = 'new';

  constructor(options: FleetRequestsOptions) {
    this.#options = options;
  }

  /** Opens the store, and begins to answer. Only the first call has an effect. */
  async start(): Promise<void> {
    if (this.#state !== 'new') return;
    this.#state = 'opening';
    const { name, store, render, log } = this.#options;
    const deps = await store.open();
    if (deps !== undefined && this.#state === 'opening')
      this.#state = new Responder(requestHandlers(render), { ...deps, name, log });
  }

  async close(): Promise<void> {
    if (this.#state instanceof Responder) this.#state.close();
    this.#state = 'closed';
  }
}
