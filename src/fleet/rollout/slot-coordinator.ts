import type { Backoff } from '../../lib/index.js';
import { backoffMs, codeOf, messageOf } from '../../lib/index.js';
import type { Random } from '../../lib/io/index.js';
import { type Clock, sleep, withTimeout } from '../../lib/io/index.js';
import type { RolloutSlots, RolloutStop, SlotDecision, SlotRequest } from '../../render/index.js';
import { ALIVE_PREFIX, PERMISSION_HINT } from '../keys.js';
import type { ProcessLeases } from '../registration/process-leases.js';
import { type RolloutRecord, slotKey, updateRollout } from './record.js';
import type { SlotStore } from './slot-store.js';
import { SlotWatcher } from './slot-watcher.js';

export interface SlotDeps {
  readonly store: SlotStore;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
}

const RETRY_MS = 1_000;
/** Polling interval while the rollout is watched: the watch may be broken, and it doesn't report an expired slot. */
const WATCHED_RETRY_MS = 15_000;
const RELEASE_BACKOFF: Backoff = { initialMs: RETRY_MS, maxMs: 10_000 };
const MAX_REASON_LENGTH = 1_000;
const CLOSE_TIMEOUT_MS = 1_000;

/** A host's permission to apply the change of a rollout. The slots of a rollout act as a distributed semaphore. */
interface Slot {
  /** The host's name when the slot was granted. */
  readonly host: string;
  readonly lease: bigint;
  /** The revision of the rollout that the slot belongs to. */
  readonly revision: number;
}

/**
 * Coordinates rollouts through the store: at most `parallel` hosts change at a time, all to the keys of one revision,
 * and no further host starts after the first failure.
 *
 * A slot's lease is longer than the change can take, and isn't renewed. So a host that is partitioned from the store
 * can't change its files after its slot has passed to another host. If a host dies, the others wait for its lease to
 * expire.
 */
export class SlotCoordinator implements RolloutSlots {
  readonly #name: () => string;
  readonly #deps: SlotDeps;
  readonly #watcher: SlotWatcher;
  /** By rollout. */
  readonly #slots = new Map<string, Slot>();
  /** Releases that aren't yet recorded in the store, by rollout. */
  readonly #releasing = new Map<string, Promise<void>>();
  readonly #closing = new AbortController();

  /** `name` returns this host's name, which changes after a name collision. */
  constructor(name: () => string, deps: SlotDeps) {
    this.#name = name;
    this.#deps = deps;
    this.#watcher = new SlotWatcher(deps);
  }

  onAvailable(listener: (rollout: string) => void): void {
    this.#watcher.onAvailable = listener;
  }

  /** Waits briefly for pending releases, so that the next host doesn't have to wait for a lease to expire. */
  async close(): Promise<void> {
    this.#watcher.close();
    this.#closing.abort();
    await withTimeout(this.#deps.clock, CLOSE_TIMEOUT_MS, Promise.all(this.#releasing.values()));
  }

  async acquire(request: SlotRequest): Promise<SlotDecision> {
    this.#watcher.endWait(request.rollout);
    try {
      return await this.#acquire(request);
    } catch (error) {
      const hint = codeOf(error) === 'permission_denied' ? `; ${PERMISSION_HINT}` : '';
      return this.#retry(`can't request a rollout slot from the store: ${messageOf(error)}${hint}`);
    }
  }

  async #acquire(request: SlotRequest): Promise<SlotDecision> {
    const { rollout, revision, parallel } = request;
    const { store } = this.#deps;
    const host = this.#name();
    const isWatched = this.#watcher.open();
    // If the pending release were recorded later, it would release the new slot.
    if (this.#releasing.has(rollout))
      return this.#retry("the release of this host's last rollout slot isn't recorded yet");
    const record = await updateRollout(store, rollout, (before) =>
      before !== undefined && revision <= before.revision
        ? undefined
        : supersede(before, rolloutRevision(request)),
    );
    if (record === undefined) return this.#retry('the rollout was deleted');
    const beginWait = (): number => {
      this.#watcher.beginWait(rollout, parallel, record.state);
      return this.#withJitter(isWatched ? WATCHED_RETRY_MS : RETRY_MS);
    };
    const stopped = (reason: RolloutStop): SlotDecision => ({
      status: 'blocked',
      reason,
      retryMs: beginWait(),
    });
    // The failed host may retry: it only does so with different files, or if the failure may have been transient.
    if (record.state === 'halted' && (record.failed !== host || (await this.#hasNameCollision(host)))) {
      // Omits the failed service's output: it changes with each attempt, and would make every host write a new report.
      const detail = record.failed === '' ? record.reason : '';
      return stopped({ code: 'RolloutHalted', rollout, host: record.failed, detail });
    }
    if (record.state === 'paused') return stopped({ code: 'RolloutPaused', rollout });
    if (record.state === 'open') return { status: 'granted', revision: 0 };
    const otherSlots = await this.#otherSlots(host, rollout, record.slotHolders);
    const others = otherSlots.map((other) => other.host);
    // Two changes never overlap: the next one starts when all slots of the previous one have been released.
    if (others.length >= parallel || otherSlots.some(({ revision: earlier }) => earlier !== record.revision))
      return { status: 'pending', reason: waitingReason(rollout), retryMs: beginWait() };
    return (await this.#checkKeys(request, record)) ?? (await this.#claim(request, record, host, others));
  }

  /**
   * Returns undefined if the host's files were rendered from the keys of the rollout's revision, and otherwise a
   * decision to retry. A host whose keys are newer supersedes the rollout.
   */
  async #checkKeys(
    { rollout, observedRevision, watchedSince, subtrees, keyCount, hasKeyChange }: SlotRequest,
    record: RolloutRecord,
  ): Promise<SlotDecision | undefined> {
    const { store } = this.#deps;
    const { revision } = record;
    // The host has received all changes since then, and none of them affects the files.
    if (watchedSince <= revision && revision <= observedRevision) return undefined;
    const isBehind = observedRevision < revision;
    let isCompacted = false;
    try {
      if (await store.hasSameKeys(subtrees, { observedRevision, keyCount }, revision)) return undefined;
    } catch (error) {
      if (codeOf(error) !== 'out_of_range') throw error;
      isCompacted = true;
    }
    if (isBehind) return this.#retry('a newer change is on its way');
    const halted = {
      state: 'halted',
      reason: `its revision ${revision} was compacted before ${this.#name()} had changed, so it can only continue with the newest keys`,
    } as const;
    await updateRollout(store, rollout, (current) =>
      isSameRecord(current, record)
        ? { ...supersede(record, observedRevision), ...(isCompacted && hasKeyChange ? halted : {}) }
        : undefined,
    );
    return this.#retry('a rollout of the newest keys replaces this one');
  }

  /** Claims a slot, unless another host is faster. */
  async #claim(
    { rollout, limitMs }: SlotRequest,
    record: RolloutRecord,
    host: string,
    others: readonly string[],
  ): Promise<SlotDecision> {
    const { store, leases } = this.#deps;
    const key = slotKey(rollout, host);
    const stored = await store.read(key);
    if (stored !== undefined && leases.holder(stored.lease) !== undefined)
      return this.#retry(
        `waits for the rollout slot of another host named ${host}, or of this one before it was restarted`,
      );
    const { revision } = record;
    const lease = leases.next();
    await store.grant(lease, Math.ceil(limitMs / 1_000));
    try {
      if (!(await store.put(key, String(revision), lease, stored?.modRevision ?? 0)))
        throw new Error(`another host is named ${host} too`);
      let isClaimed = false;
      await updateRollout(store, rollout, (current) => {
        // Another host may have claimed the slot, or superseded the rollout.
        isClaimed = isSameRecord(current, record);
        return isClaimed
          ? { ...record, slotHolders: [...others, host], slotsGranted: record.slotsGranted + 1 }
          : undefined;
      });
      if (isClaimed) {
        this.#slots.set(rollout, { host, lease, revision });
        return { status: 'granted', revision };
      }
    } catch (error) {
      await store.revoke(lease).catch(() => undefined);
      throw error;
    }
    await store.revoke(lease);
    return this.#retry(waitingReason(rollout));
  }

  /**
   * Retries until the release is recorded. After a failure, the same write halts the rollout, so that no other host
   * gets the slot. The slot may have been granted before confetd was restarted.
   */
  async release(rollout: string, failure: string | undefined): Promise<void> {
    if (this.#releasing.has(rollout)) return;
    const releasing = this.#release(rollout, failure);
    this.#releasing.set(rollout, releasing);
    await releasing;
    this.#releasing.delete(rollout);
  }

  async #release(rollout: string, failure: string | undefined): Promise<void> {
    const { store, clock, random } = this.#deps;
    const granted = this.#slots.get(rollout);
    this.#slots.delete(rollout);
    for (let failures = 0; !this.#closing.signal.aborted; failures++) {
      try {
        const slot = granted ?? (await this.#slotFromPreviousRun(rollout));
        if (slot === undefined) return;
        await updateRollout(
          store,
          rollout,
          (record) => record && this.#recordAfterRelease(record, slot, failure),
        );
        await store.revoke(slot.lease).catch(() => undefined);
        return;
      } catch {
        await sleep(clock, backoffMs(failures, RELEASE_BACKOFF, random), this.#closing.signal);
      }
    }
  }

  /** Returns undefined if the record doesn't change. */
  #recordAfterRelease(
    record: RolloutRecord,
    { host, revision }: Slot,
    failure: string | undefined,
  ): RolloutRecord | undefined {
    const next = { ...record, slotHolders: record.slotHolders.filter((holder) => holder !== host) };
    const isCurrent = record.revision === revision;
    if (isCurrent && failure !== undefined && failure !== '') {
      const reason = failure.slice(0, MAX_REASON_LENGTH);
      return { ...next, state: record.state === 'paused' ? 'paused' : 'halted', reason, failed: host };
    }
    if (isCurrent && failure === '' && record.state === 'halted' && record.failed === host)
      return { ...next, state: 'running', reason: '', failed: '' };
    return next.slotHolders.length === record.slotHolders.length ? undefined : next;
  }

  /**
   * Finds a slot from before confetd was restarted. Rejects as long as it could belong to another host of the same
   * name.
   */
  async #slotFromPreviousRun(rollout: string): Promise<Slot | undefined> {
    const host = this.#name();
    const slot = await this.#readSlot(host, rollout);
    if (slot !== undefined && (await this.#hasNameCollision(host)))
      throw new Error(`another host is named ${host} too`);
    return slot;
  }

  async #readSlot(host: string, rollout: string): Promise<Slot | undefined> {
    const key = await this.#deps.store.read(slotKey(rollout, host));
    return key && { host, lease: key.lease, revision: Number(key.value.toString()) };
  }

  /** Whether another host reports under this name. Until one of them is renamed, neither may act for the other. */
  async #hasNameCollision(host: string): Promise<boolean> {
    const { store, leases } = this.#deps;
    const alive = await store.read(ALIVE_PREFIX + host);
    return alive !== undefined && leases.holder(alive.lease) !== undefined;
  }

  /** The slots of other hosts that haven't expired. */
  async #otherSlots(self: string, rollout: string, slotHolders: readonly string[]): Promise<readonly Slot[]> {
    const others = slotHolders.filter((host) => host !== self);
    const slots = await Promise.all(others.map((host) => this.#readSlot(host, rollout)));
    return slots.filter((slot) => slot !== undefined);
  }

  /** A decision with a short retry delay, for conditions that can clear without a watch event. */
  #retry(reason: string): SlotDecision {
    return { status: 'pending', reason, retryMs: this.#withJitter(RETRY_MS) };
  }

  /** Returns between one and two times `ms`, so that waiting hosts don't retry at the same time. */
  #withJitter(ms: number): number {
    return ms * (1 + this.#deps.random.float());
  }
}

/** Doesn't name the current holders, which would make every waiting host write a new report after each slot. */
function waitingReason(rollout: string): string {
  return `waits for a slot in the rollout of ${rollout}`;
}

/** The revision of a new rollout: that of the newest change, unless a later one may have been missed. */
function rolloutRevision({ revision, watchedSince, observedRevision }: SlotRequest): number {
  return watchedSince <= revision ? revision : observedRevision;
}

function isSameRecord(current: RolloutRecord | undefined, before: RolloutRecord): boolean {
  return JSON.stringify(current) === JSON.stringify(before);
}

/** A newer change supersedes a rollout, even a halted one. A pause lasts until it is resumed. */
function supersede(before: RolloutRecord | undefined, revision: number): RolloutRecord {
  const state = before?.state === 'paused' ? 'paused' : 'running';
  return {
    revision,
    state,
    reason: '',
    failed: '',
    slotHolders: before?.slotHolders ?? [],
    slotsGranted: before?.slotsGranted ?? 0,
  };
}
