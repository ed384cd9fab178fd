import { codeOf, lacksPermission, messageOf, RESERVED_DIRECTORY } from '../../lib/index.ts';
import type { Timer } from '../../lib/io/index.ts';
import type { SlotDecision, SlotRequest } from '../../render/index.ts';
import { singleKey } from '../api.ts';
import { PERMISSION_HINT } from '../keys.ts';
import { acquireSlot, type Slot } from '../queue/queue.ts';
import { type FollowListener, follow } from '../records/follow.ts';
import { changeRevision } from './change-revision.ts';
import { decide, type Place, type RolloutDecision, type Situation } from './decide.ts';
import { haltOf } from './list.ts';
import { type Attempt, type Candidate, isSameTester, type Tester } from './record.ts';
import type { RolloutStore, RolloutView, SlotDeps } from './store.ts';

/** A change that has begun in a slot. */
export interface AdmittedChange {
  readonly slot: Pick<Slot, 'lease' | 'release'>;
  readonly tester: Tester;
  readonly attempt: Attempt;
}

export interface AdmissionListener {
  /** Another request may get a different decision. */
  available(): void;
  began(change: AdmittedChange): void;
}

/** Delay after an error, or a conflict. */
const RETRY_MS = 1_000;
/** How often a waiting host shows that it still wants its place. That costs the store nothing. */
const IDLE_RETRY_MS = 30_000;
/** A host that is this late with its next request loses its place, or the slot that it hasn't begun to use. */
const PATIENCE_MS = 30_000;
/** The digits to which numbers are padded, so that their bytes are in numeric order. */
const DIGITS = 16;

interface Entry extends Omit<Place, 'slot'> {
  readonly left: AbortController;
  readonly ttlMs: number;
  slot: Slot | undefined;
  /** Why the queue can't be used; '' if it can. */
  problem: string;
}

/** Lasts from a request that isn't granted until one is, or the host has no more change. */
interface Wait {
  readonly ended: AbortController;
  /** The content that the host last asked with, and when it first did. */
  asked: { readonly content: string; readonly atMs: number; readonly round: number };
  /** The round of the last decision. */
  round: number;
  entry: Entry | undefined;
}

/** Gets one service of this host its turn in a rollout, by carrying out the steps of `decide.ts`. Requests must not overlap. */
export class Admission {
  readonly #store: RolloutStore;
  readonly #deps: SlotDeps;
  readonly #listener: AdmissionListener;
  #wait: Wait | undefined;
  #patience: Timer | undefined;
  /** Counts the events that may change a decision. Until the next one, a repeated request gets the same. */
  #events = 0;
  #last: { readonly request: string; readonly events: number; readonly decision: SlotDecision } | undefined;

  constructor(store: RolloutStore, deps: SlotDeps, listener: AdmissionListener) {
    this.#store = store;
    this.#deps = deps;
    this.#listener = listener;
  }

  /** Never rejects. */
  async acquire(request: SlotRequest, host: string): Promise<SlotDecision> {
    this.#patience?.cancel();
    const decision = await this.#decide(request, host).catch((error: unknown) =>
      request.isReadOnly && codeOf(error) === 'permission_denied'
        ? this.#grantUnread(request)
        : this.retry(problemOf(error)),
    );
    if (decision.status === 'granted') this.leave();
    else this.#expectRequest(decision.retryMs);
    return decision;
  }

  /** A decision with a short delay, which differs between hosts, so that they don't all ask at the same time. */
  retry(reason: string): SlotDecision {
    return { status: 'pending', reason, retryMs: RETRY_MS * (1 + this.#deps.random.float()) };
  }

  /** Something other than the record and the queue has changed, so the next request is decided again. */
  reconsider(): void {
    if (this.#wait !== undefined) this.#onEvent();
  }

  /** Ends the wait, if there is one. */
  leave(): void {
    this.#patience?.cancel();
    this.#leaveQueue();
    this.#wait?.ended.abort();
    this.#wait = this.#last = undefined;
  }

  async #decide(request: SlotRequest, host: string): Promise<SlotDecision> {
    const { api, clock } = this.#deps;
    const { revision: own, templates, definitions, edits, canTest, isNew, isInUse, service } = request;
    const content = JSON.stringify([own, templates, definitions]);
    const id = JSON.stringify([host, content, edits, canTest, isNew, isInUse]);
    const events = this.#events;
    if (this.#last?.request === id && this.#last.events === events) return this.#last.decision;
    this.#last = undefined;

    // A slot counts only if the host had it before the read.
    const slot = this.#wait?.entry?.slot;
    const view = await this.#store.read(host);
    const halt = haltOf(view.record);
    const isFailedHostGone = halt !== undefined && (await this.#store.readFailedHost(halt)) === 'gone';
    const wait = this.#waitFor(content, view.modRevision);
    const tester = { host, service };
    const situation: Situation = {
      request,
      self: view.isNameTaken ? undefined : tester,
      record: view.record,
      round: view.modRevision,
      revision: Math.max(own, view.record.revision),
      holders: view.holders.filter(({ lease }) => lease !== slot?.lease),
      isBusy: view.isBusy,
      isFailedHostGone,
      place: wait.entry && this.#placeOf(wait.entry, slot, view, request),
      asked: { agoMs: clock.monotonicMs() - wait.asked.atMs, round: wait.asked.round },
    };
    let step = decide(situation);
    // Comparing the keys may take further reads, so it is left until the host is about to change.
    if (step.is === 'Proceed' || step.is === 'Begin') {
      const revision = await changeRevision(api, request, view.record.revision, view.storeRevision);
      if (revision === undefined) return this.retry('a newer change is on its way');
      step = decide({ ...situation, revision });
      if (step.is === 'Begin') {
        const { observedRevision, previous } = request;
        const attempt = {
          revision,
          observedRevision,
          templates,
          definitions,
          edits,
          previous,
          wasStopped: !canTest,
          ...(view.isReporting && { hadReport: true }),
        };
        return this.#begin(step, view, request, { ...tester, canTest, attempt });
      }
    }
    if (step.is === 'Proceed') return { status: 'granted' };
    if (step.is === 'Join') this.#join(step, view, request, tester);
    else if (step.is !== 'Stay') this.#leaveQueue();

    const { recheckMs, goodRevision } = step.is === 'Join' ? {} : step;
    const denial = { retryMs: Math.min(recheckMs ?? IDLE_RETRY_MS, IDLE_RETRY_MS), goodRevision };
    const reason = step.is === 'Wait' ? step.reason : wait.entry?.problem || waitingReason(request);
    const decision: SlotDecision =
      step.is === 'Stop'
        ? { status: 'blocked', reason: step.reason, ...denial }
        : { status: 'pending', reason, ...denial };
    if (recheckMs === undefined) this.#last = { request: id, events, decision };
    return decision;
  }

  /** The user of such a run needs no other key of the fleet, so a missing permission doesn't stop it. */
  #grantUnread({ rollout }: SlotRequest): SlotDecision {
    const message = `the files are rendered even if the rollout of ${rollout} is halted: to find that out, this host's user needs the permission read ${RESERVED_DIRECTORY} --prefix`;
    this.#store.warn({ key: this.#store.key, message });
    return { status: 'granted' };
  }

  #waitFor(content: string, round: number): Wait {
    const asked = { content, atMs: this.#deps.clock.monotonicMs(), round };
    const wait = this.#wait ?? { ended: new AbortController(), asked, round, entry: undefined };
    if (wait.asked.content !== content) wait.asked = asked;
    wait.round = round;
    if (this.#wait === undefined) {
      const { key } = this.#store;
      const update: FollowListener['update'] = (entries) => {
        if ((entries.get(key)?.modRevision ?? 0) !== wait.round) this.#onEvent();
      };
      this.#wait = wait;
      void follow(singleKey(key), { update }, this.#deps, wait.ended.signal);
    }
    return wait;
  }

  #placeOf(entry: Entry, slot: Slot | undefined, view: RolloutView, { limitMs }: SlotRequest): Place {
    const { round, canTest, ttlMs } = entry;
    if (slot === undefined) return { round, canTest, slot: 'none' };
    const isHeld =
      view.holders.some(({ lease }) => lease === slot.lease) &&
      this.#deps.clock.monotonicMs() + limitMs <= slot.grantedAtMs + ttlMs;
    return { round, canTest, slot: isHeld ? 'held' : 'expiring' };
  }

  async #begin(
    { record }: RolloutDecision & { is: 'Begin' },
    view: RolloutView,
    request: SlotRequest,
    holder: Candidate & { readonly attempt: Attempt },
  ): Promise<SlotDecision> {
    const entry = this.#wait?.entry;
    const slot = entry?.slot;
    const hasBegun = slot !== undefined && (await this.#store.begin(view, record, slot, holder));
    // The slot is released if the host has left meanwhile.
    if (!hasBegun || entry === undefined || entry.left.signal.aborted)
      return this.retry(waitingReason(request));
    entry.slot = undefined;
    this.#listener.began({ slot, tester: holder, attempt: holder.attempt });
    return { status: 'granted' };
  }

  #join(
    { round, delayMs }: RolloutDecision & { is: 'Join' },
    view: RolloutView,
    request: SlotRequest,
    tester: Tester,
  ): void {
    const { api, leases } = this.#deps;
    const { canTest, parallel, limitMs } = request;
    const wait = this.#wait;
    if (wait === undefined) return;
    // An earlier process of this host has exited in its slot. If this fails, the slot expires.
    for (const holder of wait.entry === undefined ? view.holders : [])
      if (isSameTester(holder, tester) && leases.holder(holder.lease) === undefined)
        void api.leaseRevoke({ ID: holder.lease }).catch(() => undefined);
    this.#leaveQueue();
    const ttlMs = limitMs + PATIENCE_MS;
    const entry: Entry = { round, canTest, ttlMs, left: new AbortController(), slot: undefined, problem: '' };
    wait.entry = entry;
    const onError = (error: unknown): void => {
      const before = entry.problem;
      entry.problem = error === undefined ? '' : problemOf(error);
      if (entry.problem !== before) this.#onEvent();
    };
    const queued = {
      prefix: this.#store.queue,
      order: `${round} ${canTest ? 'a' : 'b'} ${tester.host}`.replace(/\d+/g, (digits) =>
        digits.padStart(DIGITS, '0'),
      ),
      value: JSON.stringify({ ...tester, canTest } satisfies Candidate),
      parallel,
      slotTtlSeconds: Math.ceil(ttlMs / 1_000),
      delayMs,
      onError,
      onIgnored: this.#store.warn.bind(this.#store),
    };
    void acquireSlot(queued, this.#deps, entry.left.signal).then(async (slot) => {
      if (slot === undefined || entry.left.signal.aborted) return await slot?.release();
      entry.slot = slot;
      this.#expectRequest(0);
      this.#onEvent();
    });
  }

  #leaveQueue(): void {
    const wait = this.#wait;
    wait?.entry?.left.abort();
    void wait?.entry?.slot?.release();
    if (wait !== undefined) wait.entry = undefined;
  }

  #expectRequest(inMs: number): void {
    this.#patience?.cancel();
    this.#patience = this.#deps.clock.schedule(inMs + PATIENCE_MS, () => this.leave());
  }

  #onEvent(): void {
    this.#events++;
    this.#listener.available();
  }
}

/** Doesn't name the current holders, which would make every waiting host write a new report after each slot. */
function waitingReason({ rollout }: SlotRequest): string {
  return `waits for a slot in the rollout of ${rollout}`;
}

function problemOf(error: unknown): string {
  const hint = lacksPermission(error) ? `; ${PERMISSION_HINT}` : '';
  return `can't request a rollout slot from the store: ${messageOf(error)}${hint}`;
}
