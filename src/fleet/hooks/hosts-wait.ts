import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { cleanKey } from '../../backends/index.ts';
import { keysMeantForUnloadable } from '../../grading/index.ts';
import { type Backoff, backoffMs, defer, isBug, messageOf } from '../../lib/index.ts';
import { type Log, logUnexpected, sleep, type Timer } from '../../lib/io/index.ts';
import { printableLine, truncated } from '../../lib/text/index.ts';
import type { Member } from '../../proto/generated/etcd_rpc.ts';
import { fitsInWait } from '../../proto/index.ts';
import type { AwaitedHosts, HookCoordinator, HostsQuestion, HostsVerdict } from '../../render/hooks/index.ts';
import { type Entry, isUnreachable, singleKey } from '../api.ts';
import type { Host } from '../hosts/list.ts';
import { isHostOf, removedMembers } from '../hosts/members.ts';
import { readFleet } from '../hosts/read.ts';
import { HOOK_AWAITED_PREFIX, HOOK_POSITIONS_PREFIX } from '../keys.ts';
import { follow } from '../records/follow.ts';
import { IgnoredRecord, parseLeased } from '../records/parse.ts';
import { put } from '../records/single-key.ts';
import { type AskDeps, askHosts, type Replies } from '../requests/ask.ts';
import { type FleetAnswer, type FleetRequest, possibleReadsOf, unreadByAll } from '../requests/records.ts';
import { type PositionRecord, parsePosition } from './position.ts';

/** How long one request stays open. A longer wait repeats it. */
const ROUND_MS = 600_000;
/** Bounds how often the awaited hosts are written. An ordinary change is applied before the first write. */
const PUBLISH_MS = 500;
/** A wait ends when it hasn't been polled for this long, because the hook has no changes, or is gone. */
const IDLE_MS = 30_000;
const BACKOFF: Backoff = { initialMs: 100, maxMs: 5_000 };
const MAX_KEY_BYTES = 128 * 1_024;
const MAX_NAMES = 10;
const MAX_NAME_LENGTH = 255;

const NameSchema = v.pipe(
  v.string(),
  v.transform((name) => printableLine(truncated(name, MAX_NAME_LENGTH))),
);
/** The value of `hooks/awaited/ID`. */
const AwaitedSchema = v.object({
  names: v.pipe(v.array(NameSchema), v.maxLength(MAX_NAMES)),
  count: v.number(),
  isStuck: v.boolean(),
});

export interface HostsWaitDeps extends AskDeps {
  readonly coordinator: Pick<HookCoordinator, 'position' | 'advance' | 'lock' | 'unlock'> & {
    /** The lock of an ID, if this host has acquired it. The signal aborts when the lock ends. */
    heldLock(id: string): { readonly lease: bigint; readonly signal: AbortSignal } | undefined;
  };
  readonly hostName: () => string;
  readonly members: () => Promise<readonly Member[]>;
  readonly log: Log;
  readonly onClose: () => void;
}

/**
 * This host's part in one hook's wait for the files of all hosts. If every host asked all others, the traffic would grow
 * with the square of the fleet. So only the holder of a lock asks, and saves the result as a position that the others watch.
 */
export class HostsWait {
  readonly #id: string;
  readonly #deps: HostsWaitDeps;
  readonly #closing = new AbortController();
  #position: PositionRecord | undefined;
  #awaited: AwaitedHosts | undefined;
  #question: HostsQuestion | undefined;
  /** Aborted when the question has been answered or replaced. */
  #asking = new AbortController();
  /** The work for a question begins when that for the previous one has released the lock. */
  #done = Promise.resolve();
  #idle: Timer | undefined;

  constructor(id: string, deps: HostsWaitDeps) {
    this.#id = id;
    this.#deps = deps;
    this.#follow(HOOK_POSITIONS_PREFIX, parsePosition, (position) => {
      this.#position = position;
    });
    const parseAwaited = (entry: Entry) => parseLeased(AwaitedSchema, entry);
    this.#follow(HOOK_AWAITED_PREFIX, parseAwaited, (awaited) => {
      this.#awaited = awaited;
    });
  }

  /** See `HookCoordinator.pollHosts`. */
  poll(question: HostsQuestion): HostsVerdict {
    const { clock, hostName } = this.#deps;
    this.#idle?.cancel();
    this.#idle = clock.schedule(IDLE_MS, () => this.close());
    const revision = this.#position?.origin === question.origin ? this.#position.revision : 0;
    this.#setQuestion(question.isApplied && revision < question.to ? question : undefined);
    // Until some host has applied the change, none asks the others.
    const own = question.isApplied ? undefined : { names: [hostName()], count: 1, isStuck: false };
    return { revision, awaited: this.#awaited ?? own };
  }

  close(): void {
    this.#idle?.cancel();
    this.#closing.abort();
    this.#setQuestion(undefined);
    this.#deps.onClose();
  }

  #follow<Value>(
    prefix: string,
    parse: (entry: Entry) => Value | IgnoredRecord,
    set: (value: Value | undefined) => void,
  ): void {
    const key = prefix + this.#id;
    const update = (entries: ReadonlyMap<string, Entry>): void => {
      const entry = entries.get(key);
      const value = entry && parse(entry);
      if (value instanceof IgnoredRecord) this.#deps.log.warn({}, printableLine(value.message));
      set(value instanceof IgnoredRecord ? undefined : value);
    };
    void follow(
      singleKey(key),
      { update, interrupted: () => set(undefined) },
      this.#deps,
      this.#closing.signal,
    );
  }

  #setQuestion(question: HostsQuestion | undefined): void {
    if (isDeepStrictEqual(question, this.#question)) return;
    this.#question = question;
    this.#asking.abort();
    void this.#deps.coordinator.unlock(this.#id);
    if (question === undefined) return;
    this.#asking = new AbortController();
    const { signal } = this.#asking;
    this.#done = this.#done.then(() => this.#resolve(question, signal));
  }

  /** Takes turns at asking the hosts, until the signal aborts. Never rejects. */
  async #resolve(question: HostsQuestion, signal: AbortSignal): Promise<void> {
    const { coordinator, clock, random, log } = this.#deps;
    const id = this.#id;
    const { origin, to } = question;
    const request = { after: { origin, revision: to - 1 }, limitMs: ROUND_MS, failures: 0 };
    let knownHolder: string | undefined;
    let lastError = '';
    for (let attempt = 0; !signal.aborted; attempt++) {
      try {
        // The read also tells the coordinator which host has asked last, and so goes first.
        const position = await coordinator.position(id);
        const isOpen = !signal.aborted && (position?.origin !== origin || position.revision < to);
        const lock = isOpen ? await coordinator.lock(id, { ...request, knownHolder }) : undefined;
        if (lock?.status === 'held') knownHolder = lock.host;
        if (lock?.status === 'acquired' && (await this.#ask(question)))
          await coordinator.advance(id, { origin, revision: to });
      } catch (error) {
        if (!isUnreachable(error) && messageOf(error) !== lastError)
          log.warn({}, `a hook can't ask the other hosts for their files: ${messageOf(error)}`);
        lastError = messageOf(error);
      }
      await coordinator.unlock(id);
      await sleep(clock, backoffMs(attempt, BACKOFF, random), signal);
    }
  }

  /** Asks the hosts while this one has the lock. Returns whether all that count have applied the change. */
  async #ask({ from, to, keys }: HostsQuestion): Promise<boolean> {
    const { api, coordinator } = this.#deps;
    const lock = coordinator.heldLock(this.#id);
    if (lock === undefined) return false;
    const { hosts } = await readFleet(api);
    const all = await this.#deps.members();
    // A single member writes no reports, and only a host that has applied the change gets here.
    if (hosts.length === 0 && all.length <= 1) return true;
    const removed = removedMembers(hosts, all);
    const members = all
      .filter(({ name }) => name !== '')
      .map((member) => (hosts.find((host) => isHostOf(member, host)) ?? member).name);
    const ended = new AbortController();
    const signal = AbortSignal.any([lock.signal, ended.signal]);
    let latest: Replies<'files'> | undefined;
    const onProgress = (replies: Replies<'files'>): void => {
      latest = replies;
    };
    void this.#publish(() => latest, lock.lease, signal).then(() => ended.abort());
    const change = keys && { keys: fitsInRequest(keys) ? [...keys] : [], since: from };
    const options = { timeoutMs: ROUND_MS, signal, members, removed, onProgress };
    const ask = async (request: Pick<FleetRequest<'files'>, 'change' | 'isUnread'>) => {
      const replies = await askHosts('files', { hosts: '', revision: to, ...request }, options, this.#deps);
      const isComplete = replies.silent.length === 0 && replies.outage === undefined && !signal.aborted;
      return isComplete ? replies.answered.map(({ answer }) => answer) : undefined;
    };
    using _ = defer(() => ended.abort());
    const answers = await ask({ change });
    if (answers === undefined) return false;
    const awaited = change && keysAwaitingRepair(change.keys, answers);
    if (awaited === undefined) return true;
    return (await ask({ change: { keys: awaited, since: from }, isUnread: true })) !== undefined;
  }

  /** Keeps the list of awaited hosts current. Ends early if one is removed from the members, which a request doesn't notice. */
  async #publish(
    latest: () => Replies<'files'> | undefined,
    lease: bigint,
    signal: AbortSignal,
  ): Promise<void> {
    const { api, clock } = this.#deps;
    const key = HOOK_AWAITED_PREFIX + this.#id;
    let published = '';
    for (await sleep(clock, PUBLISH_MS, signal); !signal.aborted; await sleep(clock, PUBLISH_MS, signal)) {
      const { silent = [], pending } = latest() ?? {};
      const offline = silent.filter(({ presence }) => presence === 'offline');
      const value = JSON.stringify({
        names: silent.slice(0, MAX_NAMES).map(({ name }) => name),
        count: silent.length,
        isStuck: offline.length > 0 || silent.some(({ name }) => pending?.get(name)?.isStuck),
      } satisfies AwaitedHosts);
      try {
        if ((await this.#removed(offline)).length > 0) return;
        if (value !== published)
          await api.txn({ compare: [], success: [put({ key, value, lease })], failure: [] });
        published = value;
      } catch (error) {
        // The next iteration tries again. If the store stays unavailable, the lock ends.
        if (isBug(error))
          logUnexpected(this.#deps.log, "the hosts that a hook waits for can't be published", error);
      }
    }
  }

  async #removed(hosts: readonly Host[]): Promise<readonly string[]> {
    return hosts.some(({ member }) => member !== undefined)
      ? removedMembers(hosts, await this.#deps.members())
      : [];
  }
}

/** The keys that no host's files read, but that may be meant for one that can't be loaded. See `keysMeantForUnloadable`. */
function keysAwaitingRepair(
  keys: readonly string[],
  answers: readonly FleetAnswer<'files'>[],
): string[] | undefined {
  const reads = {
    unread: answers.every(({ unread }) => unread === true),
    unreadKeys: unreadByAll(keys, answers).map(cleanKey),
  };
  const found = answers.map((answer) => keysMeantForUnloadable(possibleReadsOf(keys, answer), reads));
  return found.some(Boolean) ? [...new Set(found.flatMap((names) => names ?? []))] : undefined;
}

/** A request without keys stands for all keys that its revisions have changed. */
function fitsInRequest(keys: readonly string[]): boolean {
  return fitsInWait(keys) && Buffer.byteLength(JSON.stringify(keys)) <= MAX_KEY_BYTES;
}
