import type { Log } from '../../lib/io/index.js';
import type { RegistrationStatus } from '../../proto/generated/render.js';
import type { RegistrationSpec } from '../../render/confdir/index.js';
import { probeCheckFactory } from '../registration/probe-check.js';
import { RegistrationSet } from '../registration/registration-set.js';
import { describeRegistration } from '../registration/state.js';
import type { FleetStore } from './store.js';

export interface RegistrationsOptions {
  readonly store: FleetStore;
  /** Whether the daemon runs the service, which then stops with the daemon. */
  readonly runsService: boolean;
  readonly log: Log;
}

/**
 * The daemon's service registrations: keys that exist while a service is healthy. They run on the main thread, because
 * a slow template in the renderer's thread must not cost a healthy service its lease.
 */
export class Registrations {
  readonly #options: RegistrationsOptions;
  #specs: readonly RegistrationSpec[] = [];
  #opening: Promise<void> | undefined;
  #registrations: RegistrationSet | undefined;
  #isClosed = false;

  constructor(options: RegistrationsOptions) {
    this.#options = options;
  }

  /** Applies the `[[register]]` tables of conf.d. */
  set(specs: readonly RegistrationSpec[]): void {
    if (specs.length === 0 && this.#opening === undefined) return;
    this.#specs = specs;
    this.#opening ??= this.#open();
    this.#registrations?.set(specs);
  }

  status(): RegistrationStatus[] {
    return (this.#registrations?.states() ?? []).map((state) => ({
      key: state.key,
      state: state.status,
      text: describeRegistration(state),
    }));
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#registrations?.close(this.#options.runsService ? 'remove' : 'detach');
  }

  async #open(): Promise<void> {
    const { log, store } = this.#options;
    const { unsupportedBackend } = store;
    if (unsupportedBackend !== undefined) {
      log.error(
        {},
        `[[register]] needs a store with etcd's API, so it is ignored with --backend ${unsupportedBackend}`,
      );
      return;
    }
    const deps = await store.open();
    if (deps === undefined || this.#isClosed) return;
    this.#registrations = new RegistrationSet({ ...deps, log, check: probeCheckFactory(deps.clock) });
    this.#registrations.set(this.#specs);
  }
}
