import { hostname } from 'node:os';
import { withTimeout } from '../../lib/io/index.ts';
import type { RolloutReport, RolloutSlots, SlotDecision, SlotRequest } from '../../render/index.ts';
import { SlotCoordinator } from '../rollout/slot-coordinator.ts';
import type { CoordinationOptions } from './store.ts';

const RETRY_MS = 1_000;

/** This host's name in the fleet, given its --name. Only members need that flag, so the default is the host name. */
export function fleetHostName(name: string): string {
  return name === 'default' ? hostname() : name;
}

/**
 * Acquires and releases this host's rollout slots. A slot is the permission to apply a change, which only a few hosts
 * have at a time. The store is opened when a file with a rollout is first rendered.
 */
export class FleetSlots implements RolloutSlots {
  readonly #options: CoordinationOptions;
  #opening: Promise<SlotCoordinator | undefined> | undefined;
  #coordinator: SlotCoordinator | undefined;
  #listener: (rollout: string) => void = () => {};

  constructor(options: CoordinationOptions) {
    this.#options = options;
  }

  async acquire(request: SlotRequest): Promise<SlotDecision> {
    const { store, clock } = this.#options;
    const coordinator = this.#coordinator ?? (await withTimeout(clock, RETRY_MS, this.#open()));
    if (store.unsupportedBackend !== undefined) return { status: 'granted' };
    return (
      coordinator?.acquire(request) ?? {
        status: 'pending',
        reason: "the store isn't open yet",
        retryMs: RETRY_MS,
      }
    );
  }

  async report(report: RolloutReport): Promise<void> {
    // Once the store is open, the report is taken at once, so that the next request can't overtake it.
    await (this.#coordinator ?? (await this.#open()))?.report(report);
  }

  onAvailable(listener: (rollout: string) => void): void {
    this.#listener = listener;
  }

  async flush(): Promise<void> {
    await (await this.#opening)?.flush();
  }

  reconsider(rollout: string): void {
    this.#coordinator?.reconsider(rollout);
  }

  async close(): Promise<void> {
    await this.#coordinator?.close();
  }

  #open(): Promise<SlotCoordinator | undefined> {
    this.#opening ??= this.#openNow();
    return this.#opening;
  }

  async #openNow(): Promise<SlotCoordinator | undefined> {
    const { name, store, log } = this.#options;
    if (store.unsupportedBackend !== undefined) {
      const message = `rollout needs a store with etcd's API, so it has no effect with --backend ${store.unsupportedBackend}`;
      log.error({}, message);
      return undefined;
    }
    const deps = await store.open();
    if (deps === undefined) return undefined;
    this.#coordinator = new SlotCoordinator(name, { ...deps, log });
    this.#coordinator.onAvailable((rollout) => this.#listener(rollout));
    return this.#coordinator;
  }
}
