import { once } from 'node:events';
import type { SourcePosition } from '../../backends/index.ts';
import { ConfetdError, predecessorKey, storeOrigin } from '../../lib/index.ts';
import { type Log, withTimeout } from '../../lib/io/index.ts';
import { printable } from '../../lib/text/index.ts';
import { RangeRequest } from '../../proto/generated/etcd_rpc.ts';
import {
  type AttemptCount,
  AttemptCountSchema,
  type HookCoordinator,
  type HookLock,
  type HostsQuestion,
  type HostsVerdict,
  type LockRequest,
  type SharedPosition,
} from '../../render/hooks/index.ts';
import { type Entry, singleKey, toEntry } from '../api.ts';
import { HOOK_ATTEMPTS_PREFIX, HOOK_LOCKS_PREFIX, HOOK_POSITIONS_PREFIX } from '../keys.ts';
import type { QueueDeps, Slot } from '../queue/queue.ts';
import { follow } from '../records/follow.ts';
import { IgnoredRecord, parseRecord } from '../records/parse.ts';
import { readRange } from '../records/ranges.ts';
import { compareAndSwap, put, readKey } from '../records/single-key.ts';
import { HostsWait, type HostsWaitDeps } from './hosts-wait.ts';
import { awaitLock, keepLock, LOCK_TTL_SECONDS } from './lock.ts';
import { isAfter, type PositionRecord, parsePosition } from './position.ts';

export interface HookCoordinatorDeps extends QueueDeps, Pick<HostsWaitDeps, 'members'> {
  readonly log: Log;
}

/** The limit for attempts to save a position. Each failed one means that another host has saved a position. */
const MAX_ADVANCE_ATTEMPTS = 10;
/** How long `unlock` waits for the release of a lock, which then continues in the background. */
const RELEASE_TIMEOUT_MS = 1_000;

/** What this host has for one hook: a wait, or the lock. */
interface Claim {
  /** Aborted when the wait is over, or when this host must no longer rely on the lock. */
  readonly end: AbortController;
  /** The lock; undefined during a wait. */
  readonly slot?: Slot;
}

/**
 * Keeps the position and the lock of each hook with `once = "cluster"` in the store. A host holds the lock only for one
 * run, so a host whose command fails lets the others try. Hosts that wait watch the position, so they all finish as soon
 * as one of them has run the hook.
 */
export class StoreHookCoordinator implements HookCoordinator {
  readonly #hostName: () => string;
  readonly #deps: HookCoordinatorDeps;
  readonly #claims = new Map<string, Claim>();
  readonly #hostsWaits = new Map<string, HostsWait>();
  /** By hook, as of the last read: the host that ran it last, and the warning about its position. */
  readonly #lastRead = new Map<string, { readonly host: string; readonly warning: string | undefined }>();

  constructor(hostName: () => string, deps: HookCoordinatorDeps) {
    this.#hostName = hostName;
    this.#deps = deps;
  }

  async position(id: string): Promise<SharedPosition | undefined> {
    const { record, isForeign } = await this.#read(id);
    return (
      record && { origin: record.origin, revision: record.revision, startedAt: record.startedAt, isForeign }
    );
  }

  async advance(id: string, position: SourcePosition): Promise<void> {
    const { origin, revision } = position;
    const key = HOOK_POSITIONS_PREFIX + id;
    for (let attempt = 0; attempt < MAX_ADVANCE_ATTEMPTS; attempt++) {
      const { record, modRevision } = await this.#read(id);
      if (record?.origin === origin && record.revision >= revision) return;
      const host = this.#claims.get(id)?.slot === undefined ? (record?.host ?? '') : this.#hostName();
      const startedAt = record === undefined ? revision : record.origin === origin ? record.startedAt : 0;
      const value = JSON.stringify({ origin, revision, startedAt, host } satisfies PositionRecord);
      if (await compareAndSwap(this.#deps.api, { key, value }, modRevision)) return;
    }
    throw new ConfetdError('unavailable', `other hosts keep changing ${HOOK_POSITIONS_PREFIX}${id}`);
  }

  async advanced(id: string, after: SourcePosition): Promise<void> {
    const wait = this.#beginWait(id, after);
    await once(wait.end.signal, 'abort');
    wait.throwIfFailed();
  }

  async attempts(id: string): Promise<AttemptCount | undefined> {
    const [entry] = await readRange(this.#deps.api, singleKey(HOOK_ATTEMPTS_PREFIX + id));
    const record = entry && parseRecord(AttemptCountSchema, entry);
    if (!(record instanceof IgnoredRecord)) return record;
    this.#warn(record);
    return undefined;
  }

  async saveAttempts(id: string, count: AttemptCount): Promise<void> {
    const success = [put({ key: HOOK_ATTEMPTS_PREFIX + id, value: JSON.stringify(count) })];
    await this.#deps.api.txn({ compare: [], success, failure: [] });
  }

  async lock(id: string, { after, ...request }: LockRequest): Promise<HookLock> {
    const { limitMs } = request;
    const wait = this.#beginWait(id, after);
    // Limit the wait, so that the caller starts over: only outside the queue does a host notice an abandoned lock.
    const timer = this.#deps.clock.schedule(limitMs + 2 * LOCK_TTL_SECONDS * 1_000, () => wait.end.abort());
    const attempt = {
      ...request,
      prefix: `${HOOK_LOCKS_PREFIX}${id}/`,
      host: this.#hostName(),
      lastHost: this.#lastRead.get(id)?.host ?? '',
      onIgnored: (record: IgnoredRecord) => this.#warn(record),
      onError: wait.fail,
    };
    const result = await awaitLock(attempt, this.#deps, wait.end.signal);
    const isWanted = !wait.end.signal.aborted;
    timer.cancel();
    wait.end.abort();
    if (result.status === 'held') return result;
    if (result.status === 'ended' || !isWanted) {
      if (result.status === 'acquired') void result.slot.release();
      wait.throwIfFailed();
      return { status: 'ended' };
    }
    const end = new AbortController();
    this.#claims.set(id, { end, slot: result.slot });
    void keepLock(result.slot, limitMs, this.#deps, end);
    return { status: 'acquired' };
  }

  async lockEnded(id: string): Promise<void> {
    const signal = this.#claims.get(id)?.end.signal;
    if (signal?.aborted === false) await once(signal, 'abort');
  }

  async unlock(id: string): Promise<void> {
    const claim = this.#claims.get(id);
    this.#claims.delete(id);
    claim?.end.abort();
    if (claim?.slot !== undefined)
      await withTimeout(this.#deps.clock, RELEASE_TIMEOUT_MS, claim.slot.release());
  }

  heldLock(id: string) {
    const claim = this.#claims.get(id);
    return claim?.slot && { lease: claim.slot.lease, signal: claim.end.signal };
  }

  async pollHosts(id: string, question: HostsQuestion): Promise<HostsVerdict> {
    const onClose = (): void => void this.#hostsWaits.delete(id);
    const wait = this.#hostsWaits.getOrInsertComputed(
      id,
      () => new HostsWait(id, { ...this.#deps, coordinator: this, hostName: this.#hostName, onClose }),
    );
    return wait.poll(question);
  }

  async close(): Promise<void> {
    const unlocked = [...this.#claims.keys()].map((id) => this.unlock(id));
    for (const wait of this.#hostsWaits.values()) wait.close();
    await Promise.all(unlocked);
  }

  /** Begins a wait that ends when the position passes `after`, at `unlock`, or at the first error of the store. */
  #beginWait(id: string, after: SourcePosition) {
    // Drop any earlier claim, which a renderer that has crashed may have left behind.
    void this.unlock(id);
    const end = new AbortController();
    this.#claims.set(id, { end });
    let failure: unknown;
    const fail = (error: unknown): void => {
      failure ??= error;
      end.abort();
    };
    const key = HOOK_POSITIONS_PREFIX + id;
    const update = (entries: ReadonlyMap<string, Entry>): void => {
      const entry = entries.get(key);
      const record = entry && parsePosition(entry);
      if (record !== undefined && !(record instanceof IgnoredRecord) && isAfter(record, after)) end.abort();
    };
    void follow(singleKey(key), { update, interrupted: fail }, this.#deps, end.signal);
    const throwIfFailed = (): void => {
      if (failure !== undefined) throw failure;
    };
    return { end, fail, throwIfFailed };
  }

  async #read(id: string): Promise<{ record?: PositionRecord; isForeign: boolean; modRevision: number }> {
    const key = HOOK_POSITIONS_PREFIX + id;
    const { header, kvs } = await this.#deps.api.range(RangeRequest.fromPartial(singleKey(key)));
    const [entry] = kvs.map(toEntry);
    const parsed = entry && parsePosition(entry);
    const record = parsed instanceof IgnoredRecord ? undefined : parsed;
    const isForeign =
      record !== undefined &&
      header !== undefined &&
      record.origin !== storeOrigin(header.clusterId, header.raftTerm);
    const reason = 'it was copied from another store, or is from before a restore';
    const ignored =
      parsed instanceof IgnoredRecord ? parsed : isForeign ? new IgnoredRecord(key, reason) : undefined;
    const isNew = ignored !== undefined && ignored.message !== this.#lastRead.get(id)?.warning;
    this.#lastRead.set(id, { host: record?.host ?? '', warning: ignored?.message });
    if (isNew && !(record !== undefined && (await this.#wasMovedHere(record.origin)))) this.#warn(ignored);
    return { ...(record && { record }), isForeign, modRevision: entry?.modRevision ?? 0 };
  }

  /** Whether this store is the successor of the store `origin`, whose revisions then remain valid for hooks. */
  async #wasMovedHere(origin: string): Promise<boolean> {
    return (await readKey(this.#deps.api, predecessorKey(origin))) !== undefined;
  }

  #warn({ message }: IgnoredRecord): void {
    this.#deps.log.warn({}, printable(message));
  }
}
