import { isDeepStrictEqual } from 'node:util';
import { Mutex, messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { RegistrationSpec } from '../../render/confdir/index.js';
import type { Probe } from '../../render/service/index.js';
import type { HealthCheck } from './health.js';
import { Registration, type RegistrationPorts } from './registration.js';
import type { RegistrationState } from './state.js';
import { describeFailedRemoval, describeRegistration } from './state.js';

interface RegistrationSetPorts extends Omit<RegistrationPorts, 'onChange'> {
  readonly log: Log;
  readonly check: (probe: Probe) => HealthCheck;
}

interface ActiveRegistration {
  readonly register: RegistrationSpec;
  readonly registration: Registration;
}

/** Timeouts for the store's response when a registration is closed. */
const REMOVE_TIMEOUT_MS = 5_000;
const DETACH_TIMEOUT_MS = 1_000;

/** The registrations for the `[[register]]` tables of conf.d. */
export class RegistrationSet {
  readonly #ports: RegistrationSetPorts;
  /** By key. */
  readonly #active = new Map<string, ActiveRegistration>();
  readonly #mutex = new Mutex();

  constructor(ports: RegistrationSetPorts) {
    this.#ports = ports;
  }

  /**
   * Replaces the registrations. Unchanged ones keep running, and a key whose value has changed is updated without a
   * gap.
   */
  set(registers: readonly RegistrationSpec[]): void {
    this.#mutex
      .run(() => this.#replace(registers))
      .catch((error) => this.#ports.log.error({}, `registrations: ${messageOf(error)}`));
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
    const { log } = this.#ports;
    if ((await registration.remove(REMOVE_TIMEOUT_MS)) !== undefined) log.info({ key }, message);
    else log.warn({ key }, describeFailedRemoval(registration.state));
  }

  async #replace(registers: readonly RegistrationSpec[]): Promise<void> {
    const wanted = new Map(registers.map((register) => [register.key, register]));
    await Promise.all(
      [...this.#active].map(async ([key, { register, registration }]) => {
        const next = wanted.get(key);
        if (next !== undefined && haveSameSettings(register, next)) return;
        this.#active.delete(key);
        if (next !== undefined) await registration.detach(DETACH_TIMEOUT_MS);
        else await this.#remove(key, registration, 'removed, because conf.d no longer registers it');
      }),
    );
    for (const [key, register] of wanted) {
      if (!this.#active.has(key)) this.#active.set(key, { register, registration: this.#start(register) });
    }
  }

  #start({ key, value, ttl, probe, checkIntervalMs }: RegistrationSpec): Registration {
    const { log, check } = this.#ports;
    const onChange = (state: RegistrationState): void => {
      log[state.status === 'registered' ? 'info' : 'warn']({ key }, describeRegistration(state));
    };
    return new Registration(
      { key, value, ttl, check: probe && check(probe), checkIntervalMs },
      { ...this.#ports, onChange },
    );
  }
}

function haveSameSettings(a: RegistrationSpec, b: RegistrationSpec): boolean {
  return isDeepStrictEqual(
    [a.key, a.value, a.ttl, a.probe, a.checkIntervalMs],
    [b.key, b.value, b.ttl, b.probe, b.checkIntervalMs],
  );
}
