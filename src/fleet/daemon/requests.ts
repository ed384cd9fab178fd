import { type Log, sleep } from '../../lib/io/index.ts';
import type { HookFiles } from '../../render/hooks/index.ts';
import { controlHandler } from '../requests/control.ts';
import { type DrainedRenderer, drainHandler } from '../requests/drain.ts';
import { withServiceGrace } from '../requests/ephemeral.ts';
import { filesHandler } from '../requests/files.ts';
import { Responder, type ResponderDeps } from '../requests/responder.ts';
import { waitHandler } from '../requests/wait.ts';
import type { FleetStore } from './store.ts';

export interface FleetRequestsOptions extends Pick<ResponderDeps, 'name' | 'soleName' | 'flushReport'> {
  readonly store: Pick<FleetStore, 'open'>;
  readonly render: DrainedRenderer & Parameters<typeof controlHandler>[0] & Pick<HookFiles, 'verdict'>;
  readonly isEphemeral?: boolean;
  readonly log: Log;
}

/** Answers the requests of `confetctl`, such as `--wait`, with this host's renderer. */
export class FleetRequests {
  readonly #options: FleetRequestsOptions;
  #state: 'new' | 'opening' | Responder | 'closed' = 'new';

  constructor(options: FleetRequestsOptions) {
    this.#options = options;
  }

  /** For the renderer's status. */
  get warnings(): readonly string[] {
    return this.#state instanceof Responder ? this.#state.warnings : [];
  }

  /** Opens the store, and begins to answer. Only the first call has an effect. */
  async start(): Promise<void> {
    if (this.#state !== 'new') return;
    this.#state = 'opening';
    const { store, render, isEphemeral, ...others } = this.#options;
    const deps = await store.open();
    if (deps === undefined || this.#state !== 'opening') return;
    const wait = waitHandler(render);
    const drain = drainHandler(render, deps.clock);
    const handlers = {
      wait: isEphemeral ? withServiceGrace<'wait'>(wait, deps.clock) : wait,
      files: filesHandler(render, deps.clock),
      control: controlHandler(render, (ms, signal) => sleep(deps.clock, ms, signal)),
      drain: isEphemeral ? withServiceGrace(drain, deps.clock) : drain,
    };
    this.#state = new Responder(handlers, { ...others, ...deps });
  }

  async close(): Promise<void> {
    if (this.#state instanceof Responder) this.#state.close();
    this.#state = 'closed';
  }
}
