import type { SourcePosition } from '../../backends/index.ts';
import { ConfetdError, lacksPermission, messageOf } from '../../lib/index.ts';
import { withTimeout } from '../../lib/io/index.ts';
import type {
  AttemptCount,
  HookCoordinator,
  HookLock,
  HostsQuestion,
  HostsVerdict,
  LockRequest,
  SharedPosition,
} from '../../render/hooks/index.ts';
import { StoreHookCoordinator } from '../hooks/coordinator.ts';
import { PERMISSION_HINT } from '../keys.ts';
import type { CoordinationOptions } from './store.ts';

const OPEN_TIMEOUT_MS = 1_000;

/** Coordinates this host's hooks with `once = "cluster"`. The store is opened when the first of them starts. */
export class FleetHooks implements HookCoordinator {
  readonly #options: CoordinationOptions;
  #coordinator: StoreHookCoordinator | undefined;

  constructor(options: CoordinationOptions) {
    this.#options = options;
  }

  position(id: string): Promise<SharedPosition | undefined> {
    return this.#use((coordinator) => coordinator.position(id));
  }

  advance(id: string, position: SourcePosition): Promise<void> {
    return this.#use((coordinator) => coordinator.advance(id, position));
  }

  advanced(id: string, after: SourcePosition): Promise<void> {
    return this.#use((coordinator) => coordinator.advanced(id, after));
  }

  attempts(id: string): Promise<AttemptCount | undefined> {
    return this.#use((coordinator) => coordinator.attempts(id));
  }

  saveAttempts(id: string, count: AttemptCount): Promise<void> {
    return this.#use((coordinator) => coordinator.saveAttempts(id, count));
  }

  lock(id: string, request: LockRequest): Promise<HookLock> {
    return this.#use((coordinator) => coordinator.lock(id, request));
  }

  pollHosts(id: string, question: HostsQuestion): Promise<HostsVerdict> {
    return this.#use((coordinator) => coordinator.pollHosts(id, question));
  }

  async lockEnded(id: string): Promise<void> {
    await this.#coordinator?.lockEnded(id);
  }

  async unlock(id: string): Promise<void> {
    await this.#coordinator?.unlock(id);
  }

  async close(): Promise<void> {
    await this.#coordinator?.close();
  }

  async #use<Result>(task: (coordinator: StoreHookCoordinator) => Promise<Result>): Promise<Result> {
    // Once the store is open, the task begins at once, so that a later `unlock` can't overtake it.
    const coordinator = this.#coordinator ?? (await this.#open());
    try {
      return await task(coordinator);
    } catch (error) {
      if (!lacksPermission(error)) throw error;
      throw new ConfetdError('permission_denied', `${messageOf(error)}: ${PERMISSION_HINT}`, {
        cause: error,
      });
    }
  }

  async #open(): Promise<StoreHookCoordinator> {
    const { name, store, clock, log } = this.#options;
    if (store.unsupportedBackend !== undefined) {
      const message = `once = "cluster" needs a store with etcd's API, which --backend ${store.unsupportedBackend} lacks: remove the setting, or use another backend`;
      throw new ConfetdError('failed_precondition', message);
    }
    const deps = await withTimeout(clock, OPEN_TIMEOUT_MS, store.open());
    if (deps === undefined) throw new ConfetdError('unavailable', "the store isn't open yet");
    this.#coordinator ??= new StoreHookCoordinator(name, { ...deps, log, members: () => store.members() });
    return this.#coordinator;
  }
}
