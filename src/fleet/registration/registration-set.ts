import { isDeepStrictEqual } from 'node:util';
import { Mutex, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { RegistrationSpec } from '../../render/confdir/index.js';
import type { Probe } from '../../render/service/index.js';
import type { HealthCheck } from './health.js';
import { Registration, type RegistrationDeps } from './registration.js';
import { describeFailedRemoval, describeRegistration, type RegistrationState } from './state.js';

interface RegistrationSetDeps extends Omit<RegistrationDeps, 'onChange'> {
  readonly log: Log;
  readonly check: (probe: Probe) => HealthCheck;
}

interface ActiveRegistration {
  readonly spec: RegistrationSpec;
  readonly registration: Registration;
}

/** Timeouts for the store's response when a registration is closed. */
const REMOVE_TIMEOUT_MS = 5_000;
const DETACH_TIMEOUT_MS = 1_000;

/**
 * Runs one {@link Registration}, a key that exists while a service is healthy, for each `[[register]]` table of conf.d.
 */
export class RegistrationSet {
  readonly #deps: RegistrationSetDeps;
  /** By key. */
  readonly #active = new Map<string, ActiveRegistration>();
  readonly #mutex = new Mutex();

  constructor(deps: RegistrationSetDeps) {
    this.#deps = deps;
  }

  /**
   * Replaces the registrations. Unchanged ones keep running, and a key whose value has changed is updated without a
   * gap.
   */
  set(specs: readonly RegistrationSpec[]): void {
    this.#mutex
      .run(() => this.#replace(specs))
      .catch((error) => this.#deps.log.error({}, `registrations: ${messageOf(error)}`));
  }

  states(): readonly (RegistrationState & Pick<RegistrationSpec, 'key'>)[] {
    return [...this.#active].map(([key, { registration }]) => ({ key, ...registration.state }));
  }

  /**
   * Closes all registrations. `detach` leaves the keys of healthy services in the store, so that this daemon can take
   * them over after a restart.
   */
  async close(mode: 'detach' | 'remove'): Promise<void> {
    await this.#mutex.idle();
    const active = [...this.#active];
    this.#active.clear();
    await Promise.all(
      active.map(([key, { registration }]) =>
        mode === 'detach'
          ? registration.detach(DETACH_TIMEOUT_MS)
          : this.#remove(key, registration, 'removed, because its service exits with this daemon'),
      ),
    );
  }

  async #remove(key: string, registration: Registration, message: string): Promise<void> {
    const { log } = this.#deps;
    if ((await registration.remove(REMOVE_TIMEOUT_MS)) !== undefined) log.info({ key }, message);
    else log.warn({ key }, describeFailedRemoval(registration.state));
  }

  async #replace(specs: readonly RegistrationSpec[]): Promise<void> {
    const wanted = new Map(specs.map((spec) => [spec.key, spec]));
    await Promise.all(
      [...this.#active].map(async ([key, { spec, registration }]) => {
        const next = wanted.get(key);
        if (next !== undefined && haveSameSettings(spec, next)) return;
        this.#active.delete(key);
        if (next !== undefined) await registration.detach(DETACH_TIMEOUT_MS);
        else await this.#remove(key, registration, 'removed, because conf.d no longer registers it');
      }),
    );
    for (const [key, spec] of wanted) {
      if (!this.#active.has(key)) this.#active.set(key, { spec, registration: this.#start(spec) });
    }
  }

  #start({ key, value, ttl, probe, checkIntervalMs }: RegistrationSpec): Registration {
    const { log, check } = this.#deps;
    const onChange = (state: RegistrationState): void => {
      log[state.status === 'registered' ? 'info' : 'warn']({ key }, describeRegistration(state));
    };
    return new Registration(
      { key, value, ttl, check: probe && check(probe), checkIntervalMs },
      { ...this.#deps, onChange },
    );
  }
}

function haveSameSettings(a: RegistrationSpec, b: RegistrationSpec): boolean {
  return isDeepStrictEqual(
    [a.key, a.value, a.ttl, a.probe, a.checkIntervalMs],
    [b.key, b.value, b.ttl, b.probe, b.checkIntervalMs],
  );
}
