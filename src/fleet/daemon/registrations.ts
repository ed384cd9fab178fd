import type { Log } from '../../lib/io/index.js';
import type { RegistrationStatus } from '../../proto/generated/render.js';
import type { RegistrationSpec } from '../../render/confdir/index.js';
import { probeCheckFactory } from '../registration/probe-check.js';
import { RegistrationSet } from '../registration/registration-set.js';
import { describeRegistration } from '../registration/state.js';
import type { FleetStore } from './store.js';

export interface RegistrationsOptions {
  readonly store: FleetStore;
  /** Whether the daemon runs the service, which then ends with it. */
  readonly runsService: boolean;
  readonly log: Log;
}

/**
 * The daemon's registrations. They run on the main thread, because a slow template in the renderer's thread must not
 * cost a healthy service its lease.
 */
export class Registrations {
  readonly #options: RegistrationsOptions;
  #wanted: readonly RegistrationSpec[] = [];
  #opening: Promise<void> | undefined;
  #running: RegistrationSet | undefined;
  #closed = false;

  constructor(options: RegistrationsOptions) {
    this.#options = options;
  }

  /** Applies the `[[register]]`s of conf.d. */
  set(registers: readonly RegistrationSpec[]): void {
    if (registers.length === 0 && this.#opening === undefined) return;
    this.#wanted = registers;
    this.#opening ??= this.#open();
    this.#running?.set(registers);
  }

  status(): RegistrationStatus[] {
    return (this.#running?.states() ?? []).map((state) => ({
      key: state.key,
      state: state.status,
      text: describeRegistration(state),
    }));
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#running?.close(this.#options.runsService ? 'remove' : 'detach');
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
    const ports = await store.open();
    if (ports === undefined || this.#closed) return;
    this.#running = new RegistrationSet({ ...ports, log, check: probeCheckFactory(ports.clock) });
    this.#running.set(this.#wanted);
  }
}
