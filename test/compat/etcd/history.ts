import { expect } from 'vitest';
import { Permission_Type } from '../../../src/proto/generated/etcd_auth.ts';
import type { Event } from '../../../src/proto/generated/etcd_kv.ts';
import {
  AuthService,
  AuthUserAddRequest,
  KVService,
  LeaseService,
  MaintenanceService,
  type WatchCreateRequest,
  type WatchResponse,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { eventually } from '../../support/daemon.ts';
import { lastChanges } from './exceptions.ts';
import { type Revisions, ROLES, type Step, USER } from './request-generator.ts';
import { bytes, type Outcome, Rpc, type WatchStream } from './rpc.ts';
import type { Kind, Server } from './servers.ts';

const ALL_KEYS = { key: bytes('\0'), rangeEnd: bytes('\0') };

interface Watch {
  readonly id: bigint;
  readonly request: WatchCreateRequest;
  /** The first revision whose events the watch receives, and the first whose events have previous values. */
  readonly from: number;
  readonly previousFrom: number;
  /** The part of the stream's responses in which the ID means this watch. There is no end while it is open. */
  readonly begin: number;
  end?: number;
}

/** Executes a random history on one server. A watch on all keys records the events that other watches must match. */
export class History {
  readonly #kind: Kind;
  readonly #callers: Readonly<Record<Step['caller'], Rpc>>;
  readonly #fullStream: WatchStream;
  readonly #testStream: WatchStream;
  readonly #watches: Watch[] = [];
  /** IDs of watches that a compaction has ended, and that the client hasn't cancelled. */
  readonly #compacted = new Set<bigint>();

  private constructor(kind: Kind, root: Rpc, user: Rpc) {
    this.#kind = kind;
    this.#callers = { root, user };
    this.#fullStream = root.watchStream();
    this.#testStream = root.watchStream();
  }

  static async begin({ kind, endpoint }: Server, hasUsers: boolean): Promise<History> {
    const [root, user] = [new Rpc(endpoint), new Rpc(endpoint)];
    if (hasUsers) await enableAuthentication(root, user);
    const history = new History(kind, root, user);
    await history.#fullStream.created({ ...ALL_KEYS, prevKv: true });
    return history;
  }

  /** Executes a step. Returns the response, without the parts that may differ between two correct servers. */
  async execute(step: Step, revisions: Revisions): Promise<unknown> {
    const rpc = this.#callers[step.caller];
    switch (step.kind) {
      case 'put':
        return rpc.outcome(KVService.put, step.request);
      case 'range':
        return rpc.outcome(KVService.range, step.request);
      case 'deleteRange':
        return rpc.outcome(KVService.deleteRange, step.request);
      case 'txn':
        return rpc.outcome(KVService.txn, step.request);
      case 'compact':
        // Watches must catch up first, or their events and previous values would depend on a race with the compaction.
        await this.waitForWatches(revisions);
        return rpc.outcome(KVService.compact, step.request);
      case 'hashKv':
        return mapResponse(await rpc.outcome(MaintenanceService.hashKv, step.request), () => ({ hash: 0 }));
      case 'grant':
        return rpc.outcome(LeaseService.leaseGrant, step.request);
      case 'revoke':
        return rpc.outcome(LeaseService.leaseRevoke, step.request);
      case 'keepAlive':
        return rpc.keepAlive(step.request.ID).catch(({ code, details }) => ({ code, details }));
      case 'leases':
        // etcd sorts leases by their remaining TTL, which depends on timing.
        return mapResponse(await rpc.outcome(LeaseService.leaseLeases, {}), ({ leases }) => ({
          leases: new Set(leases.map(({ ID }) => ID)),
        }));
      case 'timeToLive':
        // The remaining TTL depends on timing, and etcd returns the keys in the order of a hash table.
        return mapResponse(
          await rpc.outcome(LeaseService.leaseTimeToLive, step.request),
          ({ TTL, keys }) => ({
            TTL: TTL > 0 ? Math.ceil(TTL / 1_000) : TTL,
            keys: new Set(keys.map((key) => key.toString('latin1'))),
          }),
        );
      case 'watch':
        return step.caller === 'root' ? this.#watch(step.request, revisions) : tryWatch(rpc, step.request);
      case 'unwatch':
        return this.#unwatch(step.request.watchId, revisions);
      case 'progress':
        return this.#progress(revisions);
      case 'grantPermission':
        return rpc.outcome(AuthService.roleGrantPermission, step.request);
      case 'revokePermission':
        return rpc.outcome(AuthService.roleRevokePermission, step.request);
      case 'grantRole':
        return rpc.outcome(AuthService.userGrantRole, step.request);
      case 'revokeRole':
        return rpc.outcome(AuthService.userRevokeRole, step.request);
      case 'getRole':
        return rpc.outcome(AuthService.roleGet, step.request);
      case 'authStatus':
        return rpc.outcome(AuthService.authStatus, {});
    }
  }

  /** Waits until every watch has received its events up to the current revision. */
  async waitForWatches({ revision }: Revisions): Promise<void> {
    const { responses } = this.#fullStream;
    await this.#fullStream.waitFor(
      () => (responses.at(-1)?.events.at(-1)?.kv?.modRevision ?? 1) >= revision || undefined,
    );
    const all = this.allEvents();
    for (const watch of this.#open) {
      const expected = selectEvents(all, watch).length;
      await this.#testStream
        .waitFor(() => this.#events(watch).length >= expected || undefined)
        .catch((cause) => {
          const received = `${this.#events(watch).length} of ${expected} events`;
          throw new Error(`${this.#kind}: watch ${watch.id} got ${received}: ${format(watch.request)}`, {
            cause,
          });
        });
    }
  }

  /** Returns every event since the start of the history, in order. */
  allEvents(): readonly Event[] {
    return this.#asInConfetd(this.#fullStream.events(0n), 0);
  }

  /** Returns the events that each watch has received. */
  eventsByWatch(): readonly { readonly request: string; readonly events: readonly Event[] }[] {
    return this.#watches.map((watch) => ({ request: format(watch.request), events: this.#events(watch) }));
  }

  allKeys(): Promise<unknown> {
    return this.#callers.root.range('\0', ALL_KEYS);
  }

  /** Throws if a watch received an unexpected event or missed one, or if a revision was split across responses. */
  verifyWatches(): void {
    const all = this.allEvents();
    const changes = (events: readonly Event[]) => events.map(({ type, kv }) => ({ type, kv }));
    for (const watch of this.#watches) {
      const name = `${this.#kind}: watch ${format(watch.request)}`;
      const actual = this.#events(watch);
      // A cancelled watch lacks the events after its cancellation.
      const expected = selectEvents(all, watch).slice(0, watch.end === undefined ? undefined : actual.length);
      expect(changes(actual), name).toEqual(changes(expected));
      verifyRevisions(this.#responses(watch), name);
    }
    verifyRevisions(this.#fullStream.responses, `${this.#kind}: the watch of all keys`);
  }

  end(): void {
    this.#callers.root.close();
    this.#callers.user.close();
  }

  get #open(): readonly Watch[] {
    return this.#watches.filter(({ end }) => end === undefined);
  }

  #responses({ id, begin, end }: Watch): readonly WatchResponse[] {
    return this.#testStream.responses.slice(begin, end).filter(({ watchId }) => watchId === id);
  }

  #events(watch: Watch): readonly Event[] {
    const events = this.#responses(watch).flatMap((response) => response.events);
    return this.#asInConfetd(events, watch.previousFrom);
  }

  #asInConfetd(events: readonly Event[], previousFrom: number): readonly Event[] {
    return this.#kind === 'etcd' ? lastChanges(events, this.#fullStream.events(0n), previousFrom) : events;
  }

  async #watch(original: WatchCreateRequest, revisions: Revisions): Promise<unknown> {
    const request = await this.#withObservableStart(original, revisions);
    const stream = this.#testStream;
    const begin = stream.responses.length;
    const created = await stream.created(request);
    const { canceled, watchId: id } = created;
    if (canceled) return created;
    const from = request.startRevision === 0 ? revisions.revision + 1 : request.startRevision;
    if (from >= revisions.compacted) {
      const previousFrom = request.prevKv ? revisions.compacted + 1 : Number.POSITIVE_INFINITY;
      this.#watches.push({ id, request, from, previousFrom, begin });
      return created;
    }
    this.#compacted.add(id);
    const isCancellation = (response: WatchResponse) => response.watchId === id && response.canceled;
    return [created, await stream.waitFor(() => stream.responses.slice(begin).find(isCancellation))];
  }

  /** Returns the cancellations that follow, which are none for an unknown ID. */
  async #unwatch(id: bigint, revisions: Revisions): Promise<unknown> {
    await this.waitForWatches(revisions);
    const responses = await this.#responsesTo((stream) => stream.stop(id));
    this.#compacted.delete(id);
    const watch = this.#open.find((open) => open.id === id);
    if (watch !== undefined) watch.end = this.#testStream.responses.length;
    return responses.filter(({ canceled }) => canceled);
  }

  /** Returns the answer to a progress request, if there is one. */
  async #progress(revisions: Revisions): Promise<unknown> {
    if (this.#compacted.size > 0) return undefined;
    await this.waitForWatches(revisions);
    const isProgress = ({ watchId, created }: WatchResponse) => watchId === -1n && !created;
    const open = this.#open;
    if (open.length === 0 || open.some(({ request }) => request.startRevision > revisions.revision))
      return (await this.#responsesTo((stream) => stream.progress())).filter(isProgress);
    // etcd ignores the request until it has noticed that each watch has caught up.
    const stream = this.#testStream;
    const before = stream.responses.length;
    const answer = await eventually(() => {
      stream.progress();
      return stream.waitFor(() => stream.responses.slice(before).find(isProgress), 500);
    });
    // A repeated request may be answered too.
    await this.#responsesTo(() => undefined);
    return answer;
  }

  /** Sends a request that may get no response, and then one that is always refused. Requests are handled in order. */
  async #responsesTo(send: (stream: WatchStream) => void): Promise<readonly WatchResponse[]> {
    const stream = this.#testStream;
    const before = stream.responses.length;
    send(stream);
    await stream.created({ key: bytes('b'), rangeEnd: bytes('a') });
    return stream.responses.slice(before);
  }

  /**
   * A watch that starts in the past but matches no past event gives no sign of having caught up, so a later compaction
   * might cancel it. Such a watch is changed to start at the current revision.
   */
  async #withObservableStart(request: WatchCreateRequest, revisions: Revisions): Promise<WatchCreateRequest> {
    const { startRevision: from } = request;
    if (from < Math.max(1, revisions.compacted) || from > revisions.revision) return request;
    await this.waitForWatches(revisions);
    return selectEvents(this.allEvents(), { request, from }).length > 0
      ? request
      : { ...request, startRevision: 0 };
  }
}

/** Creates root, and a user whose first role permits everything. */
async function enableAuthentication(root: Rpc, user: Rpc): Promise<void> {
  for (const name of ['root', ...ROLES]) await root.call(AuthService.roleAdd, { name });
  const perm = { permType: Permission_Type.Readwrite, ...ALL_KEYS };
  await root.call(AuthService.roleGrantPermission, { name: ROLES[0], perm });
  for (const [name, role] of [
    ['root', 'root'],
    [USER, ROLES[0]],
  ] as const) {
    await root.call(AuthService.userAdd, AuthUserAddRequest.fromPartial({ name, password: name }));
    await root.call(AuthService.userGrantRole, { user: name, role });
  }
  await root.call(AuthService.authEnable, {});
  await root.logIn('root', 'root');
  await user.logIn(USER, USER);
}

/** Returns whether the user may create a watch. It doesn't stay, because confetd cancels it when the permission is gone. */
async function tryWatch(rpc: Rpc, request: WatchCreateRequest): Promise<WatchResponse> {
  const stream = rpc.watchStream();
  return await stream.created(request).finally(() => stream.cancel());
}

function mapResponse<R>(outcome: Outcome<R>, replace: (response: R) => object): unknown {
  return 'response' in outcome
    ? { response: { ...outcome.response, ...replace(outcome.response) } }
    : outcome;
}

/** The events that a watch must receive. */
function selectEvents(
  all: readonly Event[],
  { request, from }: Pick<Watch, 'request' | 'from'>,
): readonly Event[] {
  const { rangeEnd, filters } = request;
  // An empty key means the smallest possible key.
  const key = request.key.length === 0 ? bytes('\0') : request.key;
  return all.filter((event) => {
    const at = event.kv?.key ?? bytes('');
    if ((event.kv?.modRevision ?? 0) < from) return false;
    // PUT is type 0 and NOPUT filter 0, DELETE 1 and NODELETE 1.
    if (filters.some((filter) => Number(filter) === Number(event.type))) return false;
    if (rangeEnd.length === 0) return at.equals(key);
    return at.compare(key) >= 0 && (rangeEnd.equals(bytes('\0')) || at.compare(rangeEnd) < 0);
  });
}

/** Throws unless the responses of one watch have whole revisions, in order, and none ahead of its header. */
function verifyRevisions(responses: readonly WatchResponse[], name: string): void {
  let newest = 0;
  for (const { events, header } of responses) {
    const first = events[0]?.kv?.modRevision;
    const last = events.at(-1)?.kv?.modRevision;
    if (first === undefined || last === undefined) continue;
    if (first <= newest) throw new Error(`${name}: revision ${first} after ${newest}, or split`);
    if ((header?.revision ?? 0) < last) throw new Error(`${name}: an event ahead of its header`);
    newest = last;
  }
}

/** Formats a value for error messages, with keys and values as text and IDs in hex. */
export function format(value: unknown): string {
  return JSON.stringify(value, jsonReplacer);
}

function jsonReplacer(_name: string, value: unknown): unknown {
  if (typeof value === 'bigint') return value.toString(16);
  if (
    typeof value === 'object' &&
    value !== null &&
    'type' in value &&
    value.type === 'Buffer' &&
    'data' in value
  ) {
    return Buffer.from(value.data as number[]).toString('latin1');
  }
  return value;
}
