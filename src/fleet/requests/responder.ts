import { type Backoff, backoffMs, messageOf } from '../../lib/index.js';
import { type Clock, type Log, type Random, rateLimitedLog, sleep } from '../../lib/io/index.js';
import { bytesOf, printableLine } from '../../lib/text/index.js';
import { RangeRequest } from '../../proto/generated/etcd_rpc.js';
import { modifiedAt, putOp } from '../../proto/index.js';
import { ALIVE_PREFIX } from '../keys.js';
import { type Entry, type FleetApi, withPrefix } from '../records/api.js';
import { follow } from '../records/follow.js';
import { IgnoredRecord, NO_LEASE_REASON, parseRecord } from '../records/parse.js';
import type { ProcessLeases } from '../registration/process-leases.js';
import { isUnreachable } from '../registration/registration.js';
import { hostMatcher } from './host-pattern.js';
import {
  answerPrefix,
  type FleetAnswer,
  type FleetRequest,
  isCurrentAnswer,
  REQUESTS_PREFIX,
  type RequestKind,
  requestPrefix,
  SCHEMAS,
} from './records.js';

/**
 * Carries out a request that was written at `revision`. Resolves with undefined, or rejects, if there is no answer yet,
 * and is then called again. The signal aborts when nobody waits for the answer any more.
 */
export type Handler<Kind extends RequestKind> = (
  request: FleetRequest<Kind>,
  revision: number,
  signal: AbortSignal,
) => Promise<FleetAnswer<Kind> | undefined>;

export type Handlers = { readonly [Kind in RequestKind]: Handler<Kind> };

export interface ResponderDeps {
  readonly api: FleetApi;
  readonly leases: Pick<ProcessLeases, 'holder'>;
  /** The name under which this host reports; '' while it doesn't own one. */
  readonly name: () => string;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Further requests wait until one of these has ended. */
const MAX_RUNNING = 256;
const RETRY_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };

/** A version of a request's key that this host is answering, has answered, or ignores. */
interface Task {
  readonly modRevision: number;
  readonly abort: AbortController;
}

/** Answers the requests of commands such as `confetctl fleet wait`, for one host. */
export class Responder {
  readonly #handlers: Handlers;
  readonly #deps: ResponderDeps;
  readonly #closing = new AbortController();
  /** A request that is still in the store but has no task waits for `#running` to fall. Both are by key. */
  #requests: ReadonlyMap<string, Entry> = new Map();
  readonly #tasks = new Map<string, Task>();
  #running = 0;

  constructor(handlers: Handlers, deps: ResponderDeps) {
    this.#handlers = handlers;
    this.#deps = { ...deps, log: rateLimitedLog(deps.log, deps.clock) };
    const update = (entries: ReadonlyMap<string, Entry>): void => {
      this.#requests = entries;
      this.#reconcile();
    };
    // The store may be replaced meanwhile, and an outcome of the old history must not answer a request of the new one.
    const interrupted = (): void => update(new Map());
    void follow(withPrefix(REQUESTS_PREFIX), { update, interrupted }, deps, this.#closing.signal);
  }

  /** Gives no more answers. The next process answers the requests that are still open. */
  close(): void {
    this.#closing.abort();
    this.#requests = new Map();
    this.#reconcile();
  }

  #reconcile(): void {
    for (const [key, { modRevision, abort }] of this.#tasks) {
      if (this.#requests.get(key)?.modRevision === modRevision) continue;
      abort.abort();
      this.#tasks.delete(key);
    }
    for (const [key, entry] of this.#requests) {
      if (this.#running >= MAX_RUNNING) return;
      if (this.#tasks.has(key)) continue;
      const abort = new AbortController();
      this.#tasks.set(key, { modRevision: entry.modRevision, abort });
      this.#running++;
      void this.#respond(entry, abort.signal).finally(() => {
        this.#running--;
        this.#reconcile();
      });
    }
  }

  /** Lasts as long as the request: a host that has crashed may answer under a temporary name, and then get its own back. */
  async #respond(entry: Entry, signal: AbortSignal): Promise<void> {
    const { name, clock, random, log } = this.#deps;
    const request = this.#parse(entry);
    if (request instanceof IgnoredRecord) {
      log.warn({}, printableLine(request.message));
      return;
    }
    const isSelected = hostMatcher(request.hosts);
    let answer: object | undefined;
    let isBegun = false;
    let answeredAs = '';
    /** Returns whether the answer is stored. */
    const answerAs = async (host: string): Promise<boolean> => {
      // This process may have carried out the request before an interruption.
      if (!isBegun && (await this.#hasAnswered(entry, host))) return true;
      isBegun = true;
      answer ??= await request.handle(signal);
      return answer !== undefined && !signal.aborted && (await this.#write(entry, host, answer));
    };
    for (let attempt = 0; !signal.aborted; attempt++) {
      const host = name();
      if (host === '') answeredAs = '';
      try {
        if (host !== '' && host !== answeredAs && isSelected(host) && (await answerAs(host)))
          answeredAs = host;
      } catch (error) {
        // The renderer and the reporter already say it when the store or the renderer is unavailable.
        if (!isUnreachable(error)) log.warn({}, `a request of the fleet is unanswered: ${messageOf(error)}`);
      }
      await sleep(clock, backoffMs(attempt, RETRY_BACKOFF, random), signal);
    }
  }

  async #hasAnswered({ lease, modRevision }: Entry, host: string): Promise<boolean> {
    const answer = await this.#read(answerPrefix(modRevision) + host);
    return answer?.lease === lease && isCurrentAnswer(answer, await this.#read(ALIVE_PREFIX + host));
  }

  #parse(entry: Entry) {
    const kind = (Object.keys(SCHEMAS) as RequestKind[]).find((one) =>
      entry.key.startsWith(requestPrefix(one)),
    );
    if (kind === undefined) return new IgnoredRecord(entry.key, 'it is of a newer version of confetd');
    if (entry.lease === 0n) return new IgnoredRecord(entry.key, NO_LEASE_REASON);
    const request = parseRecord(SCHEMAS[kind].request, entry);
    if (request instanceof IgnoredRecord) return request;
    const handler = this.#handlers[kind] as Handler<RequestKind>;
    return {
      hosts: request.hosts,
      handle: (signal: AbortSignal) => handler(request, entry.modRevision, signal),
    };
  }

  /** Returns false unless the request is still open, and this process still owns the host's name. */
  async #write({ key, lease, modRevision }: Entry, host: string, answer: object): Promise<boolean> {
    const { api, leases } = this.#deps;
    const alive = await this.#read(ALIVE_PREFIX + host);
    if (alive === undefined || leases.holder(alive.lease) !== undefined) return false;
    const put = {
      key: bytesOf(answerPrefix(modRevision) + host),
      value: bytesOf(JSON.stringify(answer)),
      lease,
    };
    const { succeeded } = await api.txn({
      compare: [modifiedAt(bytesOf(key), modRevision), modifiedAt(alive.key, alive.modRevision)],
      success: [putOp(put)],
      failure: [],
    });
    return succeeded;
  }

  async #read(key: string) {
    return (await this.#deps.api.range(RangeRequest.fromPartial({ key: bytesOf(key) }))).kvs[0];
  }
}
