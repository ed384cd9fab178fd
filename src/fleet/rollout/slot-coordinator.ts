import { backoffMs, codeOf, messageOf } from '../../lib/index.js';
import type { Random } from '../../lib/io/index.js';
import { type Clock, sleep, withTimeout } from '../../lib/io/index.js';
import type { RolloutSlots, SlotDecision, SlotRequest } from '../../render/index.js';
import { ALIVE_PREFIX, NEEDED_PERMISSION } from '../keys.js';
import type { ProcessLeases } from '../registration/process-leases.js';
import { type RolloutRecord, slotKey, updateRollout } from './record.js';
import type { SlotStore } from './slot-store.js';
import { Waiting } from './slot-watcher.js';

export interface SlotPorts {
  readonly store: SlotStore;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  readonly random: Random;
}

const RETRY_MS = 1_000;
/** How often to ask although the rollout is watched: the watch may be broken, or a host may have died in its turn. */
const WATCHED_MS = 15_000;
const MAX_RETRY_MS = 10_000;
const MAX_REASON = 1_000;
const STOP_MS = 1_000;

/** A turn of a host. */
interface Turn {
  /** The host's name when it began. */
  readonly host: string;
  readonly lease: bigint;
  /** The revision of the rollout that it belongs to. */
  readonly revision: number;
}

/**
 * Lets hosts change one after another, all to the keys of one revision, and none any more after the first failure.
 *
 * A turn has a lease that outlives it, and isn't renewed: a host that is cut off from the store can't change its files
 * at a time when it is somebody else's turn. If a host dies, the others wait until the lease expires.
 */
export class SlotCoordinator implements RolloutSlots {
  readonly #name: () => string;
  readonly #ports: SlotPorts;
  readonly #waiting: Waiting;
  /** By rollout. */
  readonly #turns = new Map<string, Turn>();
  /** Turns whose end isn't in the store yet, by rollout. */
  readonly #ending = new Map<string, Promise<void>>();
  readonly #closing = new AbortController();

  /** `name`: this host's name, which may change when another host turns out to have the same. */
  constructor(name: () => string, ports: SlotPorts) {
    this.#name = name;
    this.#ports = ports;
    this.#waiting = new Waiting(ports);
  }

  onAvailable(listener: (rollout: string) => void): void {
    this.#waiting.onAvailable = listener;
  }

  /** Waits a moment for the ends of turns that are being recorded, so that the next host needn't wait for the lease. */
  async close(): Promise<void> {
    this.#waiting.close();
    this.#closing.abort();
    await withTimeout(this.#ports.clock, STOP_MS, Promise.all(this.#ending.values()));
  }

  async acquire(request: SlotRequest): Promise<SlotDecision> {
    this.#waiting.end(request.rollout);
    try {
      return await this.#ask(request);
    } catch (error) {
      const remedy = codeOf(error) === 'permission_denied' ? `; ${NEEDED_PERMISSION}` : '';
      return this.#retry(
        `the store doesn't say whether it is this host's turn: ${messageOf(error)}${remedy}`,
      );
    }
  }

  async #ask(request: SlotRequest): Promise<SlotDecision> {
    const { rollout, revision, parallel } = request;
    const { store } = this.#ports;
    const host = this.#name();
    const isWatched = this.#waiting.open();
    // Recorded later, that end would be taken for the end of the new turn.
    if (this.#ending.has(rollout)) return this.#retry("the end of this host's last turn isn't recorded yet");
    const record = await updateRollout(store, rollout, (before) =>
      before !== undefined && revision <= before.revision ? undefined : replaced(before, newestOf(request)),
    );
    if (record === undefined) return this.#retry('the rollout was deleted');
    const wait = (status: 'pending' | 'blocked', reason: string): SlotDecision => {
      this.#waiting.begin(rollout, parallel, record.state);
      return { status, reason, retryMs: this.#upToTwice(isWatched ? WATCHED_MS : RETRY_MS) };
    };
    const release = `\`confetctl rollout resume ${rollout}\` continues it`;
    // The host that has failed asks again only with other files, or if their failure may have been temporary.
    if (record.state === 'halted' && (record.failed !== host || (await this.#hasNamesake(host)))) {
      // Without the output of the host's service: it changes with each attempt, and all hosts would report it again.
      const why = record.failed === '' ? `: ${record.reason}` : ` at ${record.failed}`;
      return wait('blocked', `the rollout was halted${why}; ${release}`);
    }
    if (record.state === 'paused') return wait('blocked', `the rollout is paused; ${release}`);
    if (record.state === 'open') return { status: 'granted', revision: 0 };
    const holders = await this.#othersOf(host, rollout, record.holders);
    const others = holders.map((other) => other.host);
    // Two changes never mix: the next one begins when all turns of the previous one have ended.
    if (others.length >= parallel || holders.some(({ revision: earlier }) => earlier !== record.revision))
      return wait('pending', notYet(rollout));
    return (await this.#obstacle(request, record)) ?? (await this.#take(request, record, host, others));
  }

  /** Why files that were made from the host's newest keys aren't those of the rollout; undefined if they are. */
  async #obstacle(
    { rollout, observedRevision, watchedSince, subtrees, keyCount, hasKeyChange }: SlotRequest,
    record: RolloutRecord,
  ): Promise<SlotDecision | undefined> {
    const { store } = this.#ports;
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
      reason: `its revision ${revision} was compacted before ${this.#name()} had changed, so it can only go on with the newest keys`,
    } as const;
    await updateRollout(store, rollout, (now) =>
      isSame(now, record)
        ? { ...replaced(record, observedRevision), ...(isCompacted && hasKeyChange ? halted : {}) }
        : undefined,
    );
    return this.#retry('a rollout of the newest keys replaces this one');
  }

  /** Takes this host's turn, unless another host is faster. */
  async #take(
    { rollout, limitMs }: SlotRequest,
    record: RolloutRecord,
    host: string,
    others: readonly string[],
  ): Promise<SlotDecision> {
    const { store, leases } = this.#ports;
    const key = slotKey(rollout, host);
    const mine = await store.read(key);
    if (mine !== undefined && leases.holder(mine.lease) !== undefined)
      return this.#retry(
        `waits for the turn of another host named ${host}, or of this one before it was restarted`,
      );
    const { revision } = record;
    const lease = leases.next();
    await store.grant(lease, Math.ceil(limitMs / 1_000));
    try {
      if (!(await store.put(key, String(revision), lease, mine?.modRevision ?? 0)))
        throw new Error(`another host is named ${host} too`);
      let isMine = false;
      await updateRollout(store, rollout, (now) => {
        // Whoever was faster may have taken the turn, or replaced the rollout.
        isMine = isSame(now, record);
        return isMine ? { ...record, holders: [...others, host], turns: record.turns + 1 } : undefined;
      });
      if (isMine) {
        this.#turns.set(rollout, { host, lease, revision });
        return { status: 'granted', revision };
      }
    } catch (error) {
      await store.revoke(lease).catch(() => undefined);
      throw error;
    }
    await store.revoke(lease);
    return this.#retry(notYet(rollout));
  }

  /**
   * If the change has failed, the rollout is halted before the next host can have its turn. Retried until it succeeds.
   * The turn may be one that confetd was granted before it was started again.
   */
  async release(rollout: string, failure: string | undefined): Promise<void> {
    if (this.#ending.has(rollout)) return;
    const ending = this.#end(rollout, failure);
    this.#ending.set(rollout, ending);
    await ending;
    this.#ending.delete(rollout);
  }

  async #end(rollout: string, failure: string | undefined): Promise<void> {
    const { store, clock, random } = this.#ports;
    const granted = this.#turns.get(rollout);
    this.#turns.delete(rollout);
    for (let failures = 0; !this.#closing.signal.aborted; failures++) {
      try {
        const turn = granted ?? (await this.#earlierTurn(rollout));
        if (turn === undefined) return;
        await updateRollout(store, rollout, (record) => record && this.#ended(record, turn, failure));
        await store.revoke(turn.lease).catch(() => undefined);
        return;
      } catch {
        await sleep(
          clock,
          backoffMs(failures, { initialMs: RETRY_MS, maxMs: MAX_RETRY_MS }, random),
          this.#closing.signal,
        );
      }
    }
  }

  /** The record after a turn; undefined if it remains the same. */
  #ended(
    record: RolloutRecord,
    { host, revision }: Turn,
    failure: string | undefined,
  ): RolloutRecord | undefined {
    const next = { ...record, holders: record.holders.filter((holder) => holder !== host) };
    const isCurrent = record.revision === revision;
    if (isCurrent && failure !== undefined && failure !== '') {
      const reason = `${host}: ${failure}`.slice(0, MAX_REASON);
      return { ...next, state: record.state === 'paused' ? 'paused' : 'halted', reason, failed: host };
    }
    if (isCurrent && failure === '' && record.state === 'halted' && record.failed === host)
      return { ...next, state: 'running', reason: '', failed: '' };
    return next.holders.length === record.holders.length ? undefined : next;
  }

  /** A turn from before confetd was started. Fails as long as it may be that of another host. */
  async #earlierTurn(rollout: string): Promise<Turn | undefined> {
    const host = this.#name();
    const turn = await this.#turnOf(host, rollout);
    if (turn !== undefined && (await this.#hasNamesake(host)))
      throw new Error(`another host is named ${host} too`);
    return turn;
  }

  async #turnOf(host: string, rollout: string): Promise<Turn | undefined> {
    const key = await this.#ports.store.read(slotKey(rollout, host));
    return key && { host, lease: key.lease, revision: Number(key.value.toString()) };
  }

  /** Whether another host reports under this name. Until it is known which one has it, none of them acts for both. */
  async #hasNamesake(host: string): Promise<boolean> {
    const { store, leases } = this.#ports;
    const alive = await store.read(ALIVE_PREFIX + host);
    return alive !== undefined && leases.holder(alive.lease) !== undefined;
  }

  /** The other hosts that have their turn now, and with which revision. */
  async #othersOf(own: string, rollout: string, holders: readonly string[]): Promise<readonly Turn[]> {
    const others = holders.filter((host) => host !== own);
    const turns = await Promise.all(others.map((host) => this.#turnOf(host, rollout)));
    return turns.filter((turn) => turn !== undefined);
  }

  /** The host has to ask again soon, because nobody tells it when this has changed. */
  #retry(reason: string): SlotDecision {
    return { status: 'pending', reason, retryMs: this.#upToTwice(RETRY_MS) };
  }

  /** Random, so that many waiting hosts don't ask at the same time. */
  #upToTwice(ms: number): number {
    return ms * (1 + this.#ports.random.float());
  }
}

/** Without the hosts that are changing: all others would report again after each turn. */
function notYet(rollout: string): string {
  return `waits for its turn in the rollout of ${rollout}`;
}

/** The revision of a new rollout: that of the newest change, unless a later one may have been missed. */
function newestOf({ revision, watchedSince, observedRevision }: SlotRequest): number {
  return watchedSince <= revision ? revision : observedRevision;
}

function isSame(now: RolloutRecord | undefined, before: RolloutRecord): boolean {
  return JSON.stringify(now) === JSON.stringify(before);
}

/** A newer change replaces a rollout, also one that was halted. A pause remains until it is ended. */
function replaced(before: RolloutRecord | undefined, revision: number): RolloutRecord {
  const state = before?.state === 'paused' ? 'paused' : 'running';
  return {
    revision,
    state,
    reason: '',
    failed: '',
    holders: before?.holders ?? [],
    turns: before?.turns ?? 0,
  };
}
