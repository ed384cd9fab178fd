import { type Backoff, backoffMs, messageOf } from '../../lib/index.js';
import { type Clock, type Log, type Random, rateLimitedLog, sleep } from '../../lib/io/index.js';
import { bytesOf, printableLine } from '../../lib/text/index.js';
import { modifiedAt, putOp } from '../../proto/index.js';
import { type Entry, type FleetApi, isUnreachable, toEntry, withPrefix } from '../api.js';
import { hostMatcher } from '../hosts/host-pattern.js';
import { ALIVE_PREFIX } from '../keys.js';
import type { ProcessLeases } from '../leases/process-leases.js';
import { follow } from '../records/follow.js';
import { IgnoredRecord, NO_LEASE_REASON, parseRecord } from '../records/parse.js';
import { readKey } from '../records/single-key.js';
import { summarizeDrain } from './drain-summary.js';
import { answerPrefix, drainSummaryPrefix, REQUESTS_PREFIX, requestPrefix } from './keys.js';
import {
  type FleetAnswer,
  type FleetRequest,
  isCurrentAnswer,
  isPending,
  type Refusal,
  type RequestKind,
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

/** Also gets a function that stores a pending answer, and never rejects. */
export type ProgressHandler<Kind extends RequestKind> = (
  ...args: [...Parameters<Handler<Kind>>, progress: (answer: FleetAnswer<Kind>) => Promise<void>]
) => ReturnType<Handler<Kind>>;

export interface Handlers {
  readonly wait: ProgressHandler<'wait'>;
  readonly control: Handler<'control'>;
  readonly files: ProgressHandler<'files'>;
  readonly drain: ProgressHandler<'drain'>;
}

export interface ResponderDeps {
  readonly api: FleetApi;
  readonly leases: Pick<ProcessLeases, 'holder'>;
  /** The name under which this host reports; '' while it doesn't own one. */
  readonly name: () => string;
  /** The name of a single member that doesn't report, or else ''. It answers all the same. */
  readonly soleName?: () => string;
  /** Brings the host's report up to date, for whoever runs `status` after a wait or a drain. */
  readonly flushReport?: (hasProblems: boolean) => Promise<void>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Further requests wait until one of these has ended. */
const MAX_RUNNING = 256;
const RETRY_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };
/** The states of the answers to waits and drains that imply no problem of a file or a hook. */
const SUCCESSES: readonly string[] = ['up_to_date', 'drained', 'unconcerned', 'refused'];

/** A version of a request's key that this host is answering, has answered, or ignores. */
interface Task {
  readonly modRevision: number;
  readonly abort: AbortController;
}

/** Answers the requests of commands such as `confetctl wait`, for one host. */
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
    const { name, soleName, flushReport, clock, random, log } = this.#deps;
    const request = this.#parse(entry);
    if (request instanceof IgnoredRecord) {
      log.warn({}, printableLine(request.message));
      return;
    }
    const isSelected = hostMatcher(request.hosts);
    let answer: FleetAnswer<RequestKind> | Refusal | undefined;
    let isBegun = false;
    let answeredAs = '';
    /** Returns whether the answer is stored. */
    const answerAs = async (host: string): Promise<boolean> => {
      // This process may have carried out the request before an interruption.
      if (!isBegun && (await this.#hasAnswered(request.kind, entry, host))) return true;
      isBegun = true;
      const progress = async (pending: object): Promise<void> => {
        await this.#write(request.kind, entry, host, pending).catch(() => undefined);
      };
      answer ??= await request.handle(signal, progress);
      if (answer === undefined || signal.aborted) return false;
      if (request.kind === 'wait' || request.kind === 'drain')
        await flushReport?.(!SUCCESSES.includes(answer.state));
      return await this.#write(request.kind, entry, host, answer);
    };
    for (let attempt = 0; !signal.aborted; attempt++) {
      const host = name() || soleName?.() || '';
      if (host === '') answeredAs = '';
      try {
        if (host !== '' && host !== answeredAs && isSelected(host) && (await answerAs(host)))
          answeredAs = host;
      } catch (error) {
        // The renderer and the reporter already say it when the store or the renderer is unavailable.
        if (!isUnreachable(error))
          log.warn({}, `a request through the store is unanswered: ${messageOf(error)}`);
      }
      await sleep(clock, backoffMs(attempt, RETRY_BACKOFF, random), signal);
    }
  }

  async #hasAnswered(kind: RequestKind, { lease, modRevision }: Entry, host: string): Promise<boolean> {
    const stored = await readKey(this.#deps.api, answerPrefix(modRevision) + host);
    if (stored?.lease !== lease) return false;
    const answer = parseRecord(SCHEMAS[kind].answer, toEntry(stored));
    if (!(answer instanceof IgnoredRecord) && isPending(answer)) return false;
    return isCurrentAnswer(stored, await readKey(this.#deps.api, ALIVE_PREFIX + host));
  }

  #parse(entry: Entry) {
    const kind = (Object.keys(SCHEMAS) as RequestKind[]).find((one) =>
      entry.key.startsWith(requestPrefix(one)),
    );
    if (kind === undefined) return new IgnoredRecord(entry.key, 'it is of another version of confetd');
    if (entry.lease === 0n) return new IgnoredRecord(entry.key, NO_LEASE_REASON);
    const request = parseRecord(SCHEMAS[kind].request, entry);
    if (request instanceof IgnoredRecord) {
      this.#deps.log.warn({}, printableLine(request.message));
      return { kind, hosts: '', handle: () => Promise.resolve<Refusal>({ state: 'refused' }) };
    }
    const handler = this.#handlers[kind] as ProgressHandler<RequestKind>;
    return {
      kind,
      hosts: request.hosts,
      handle: (signal: AbortSignal, progress: (answer: object) => Promise<void>) =>
        handler(request, entry.modRevision, signal, progress),
    };
  }

  /** Returns false unless the request is still open, and this process still owns the host's name. */
  async #write(
    kind: RequestKind,
    { key, lease, modRevision }: Entry,
    host: string,
    answer: object,
  ): Promise<boolean> {
    const { api, leases, soleName } = this.#deps;
    const alive = await readKey(this.#deps.api, ALIVE_PREFIX + host);
    const ownsName = alive === undefined ? host === soleName?.() : leases.holder(alive.lease) === undefined;
    if (!ownsName) return false;
    const put = (prefix: string, value: object) =>
      putOp({ key: bytesOf(prefix + host), value: bytesOf(JSON.stringify(value)), lease });
    const success = [put(answerPrefix(modRevision), answer)];
    if (kind === 'drain')
      success.push(put(drainSummaryPrefix(modRevision), summarizeDrain(answer as FleetAnswer<'drain'>)));
    const { succeeded } = await api.txn({
      compare: [
        modifiedAt(bytesOf(key), modRevision),
        modifiedAt(bytesOf(ALIVE_PREFIX + host), alive?.modRevision ?? 0),
      ],
      success,
      failure: [],
    });
    return succeeded;
  }
}
