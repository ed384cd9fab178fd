import { isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../lib/index.js';
import type { Log } from '../../lib/io/index.js';
import type { Register } from '../../render/confdir/index.js';
import type { Probe } from '../../render/service/index.js';
import { Registration, type RegistrationPorts } from './registration.js';
import { describeFailedRemoval, describeRegistration } from './state.js';
import type { HealthCheck, RegistrationState } from './types.js';

export interface RegistrationSetPorts extends Omit<RegistrationPorts, 'onChange'> {
  readonly log: Log;
  readonly check: (probe: Probe) => HealthCheck;
}

interface Running {
  readonly register: Register;
  readonly registration: Registration;
}

/** Time limits for the store to answer when a registration ends. */
const REMOVAL_MS = 5_000;
const RENEWAL_MS = 1_000;

/** The daemon's `[[register]]`s. */
export class RegistrationSet {
  readonly #ports: RegistrationSetPorts;
  /** By key. */
  readonly #running = new Map<string, Running>();
  /** Serializes the replacements. */
  #exchange: Promise<void> = Promise.resolve();

  constructor(ports: RegistrationSetPorts) {
    this.#ports = ports;
  }

  /** Replaces the registrations. Unchanged ones go on, and a key whose value has changed is replaced without a gap. */
  set(registers: readonly Register[]): void {
    this.#exchange = this.#exchange
      .then(() => this.#replace(registers))
      .catch((error) => this.#ports.log.error({}, `registrations: ${messageOf(error)}`));
  }

  states(): readonly (RegistrationState & Pick<Register, 'key'>)[] {
    return [...this.#running].map(([key, { registration }]) => ({ key, ...registration.state }));
  }

  /**
   * Ends all registrations. `leave` keeps the keys of healthy services in the store, so that the next start of this
   * daemon can take them over.
   */
  async close(end: 'leave' | 'remove'): Promise<void> {
    await this.#exchange;
    const running = [...this.#running];
    this.#running.clear();
    await Promise.all(
      running.map(([key, { registration }]) =>
        end === 'leave'
          ? registration.leave(RENEWAL_MS)
          : this.#remove(key, registration, 'removed, because its service ends with this daemon'),
      ),
    );
  }

  async #remove(key: string, registration: Registration, message: string): Promise<void> {
    const { log } = this.#ports;
    if ((await registration.remove(REMOVAL_MS)) !== undefined) log.info({ key }, message);
    else log.warn({ key }, describeFailedRemoval(registration.state));
  }

  async #replace(registers: readonly Register[]): Promise<void> {
    const wanted = new Map(registers.map((register) => [register.key, register]));
    await Promise.all(
      [...this.#running].map(async ([key, { register, registration }]) => {
        const next = wanted.get(key);
        if (next !== undefined && isSame(register, next)) return;
        this.#running.delete(key);
        if (next !== undefined) await registration.leave(RENEWAL_MS);
        else await this.#remove(key, registration, 'removed, because conf.d no longer registers it');
      }),
    );
    for (const [key, register] of wanted) {
      if (!this.#running.has(key)) this.#running.set(key, { register, registration: this.#start(register) });
    }
  }

  #start({ key, value, ttl, probe, checkIntervalMs }: Register): Registration {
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

/** Whether only the place in conf.d differs, if anything does. */
function isSame(a: Register, b: Register): boolean {
  const { name: _a, position: _b, ...one } = a;
  const { name: _c, position: _d, ...other } = b;
  return isDeepStrictEqual(one, other);
}
