import { type Backoff, backoffMs, messageOf } from '../../lib/index.ts';
import { type Clock, type Log, type Random, rateLimitedLog, sleep } from '../../lib/io/index.ts';
import { bytesOf, printableLine, truncated, truncatedList } from '../../lib/text/index.ts';
import { modifiedAt } from '../../proto/index.ts';
import { type Entry, type FleetApi, isUnreachable, toEntry, withPrefix } from '../api.ts';
import { hostMatcher } from '../hosts/host-pattern.ts';
import { ALIVE_PREFIX } from '../keys.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { type FollowListener, follow } from '../records/follow.ts';
import { IgnoredRecord, NO_LEASE_REASON, parseRecord } from '../records/parse.ts';
import { put, readKey } from '../records/single-key.ts';
import { summarizeDrain } from './drain-summary.ts';
import { answerPrefix, drainSummaryPrefix, REQUESTS_PREFIX, requestPrefix, scopePrefixOf } from './keys.ts';
import {
  type FleetAnswer,
  type FleetRequest,
  isCurrentAnswer,
  isPending,
  type Refusal,
  type RequestKind,
  SCHEMAS,
} from './records.ts';
import { Turns } from './turns.ts';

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

/** For each kind and scope. Further requests wait until one of these is finished. */
const MAX_UNFINISHED = 256;
const RETRY_BACKOFF: Backoff = { initialMs: 100, maxMs: 1_000 };
/** The states of the answers to waits and drains that imply no problem of a file or a hook. */
const SUCCESSES: readonly string[] = ['up_to_date', 'drained', 'unconcerned', 'refused'];
/** How often the host's name is compared with the one under which the finished requests were answered. */
const NAME_POLL_MS = 250;
const MAX_NAMED_SCOPES = 3;
const MAX_SCOPE_LENGTH = 200;

/** A version of a request's key. Any number may be stored, so a task holds the value only during its turn. */
interface Task {
  readonly key: string;
  readonly modRevision: number;
  /** The prefix of the request's kind and scope. */
  readonly group: string;
  readonly abort: AbortController;
  /** What the watch has delivered, if the turn begins at once. Otherwise the request is read when its turn comes. */
  delivered?: Entry | undefined;
  /** The answer to a control, which must not be carried out again when the host's name changes. */
  outcome?: FleetAnswer<RequestKind> | Refusal | undefined;
}

interface ParsedRequest {
  readonly kind: RequestKind;
  readonly hosts: string;
  handle(
    signal: AbortSignal,
    progress: (answer: object) => Promise<void>,
  ): Promise<FleetAnswer<RequestKind> | Refusal | undefined>;
}

/** Answers the requests of commands such as `confetctl wait`, for one host. */
export class Responder {
  readonly #handlers: Handlers;
  readonly #deps: ResponderDeps;
  readonly #closing = new AbortController();
  /** All requests in the store, by key. */
  readonly #tasks = new Map<string, Task>();
  readonly #turns = new Turns<Task>(MAX_UNFINISHED, (task) => this.#takeTurn(task));
  /** The requests that this host has answered as `#finishedAs`, or that don't select that name. */
  readonly #finished = new Set<Task>();
  #finishedAs = '';
  #isWatchingName = false;

  constructor(handlers: Handlers, deps: ResponderDeps) {
    this.#handlers = handlers;
    this.#deps = { ...deps, log: rateLimitedLog(deps.log, deps.clock) };
    const listener: FollowListener = {
      update: (entries, changes) => {
        if (changes === undefined) for (const entry of entries.values()) this.#add(entry);
        for (const { key, entry } of changes ?? []) {
          this.#drop(key);
          // A later change of the same batch may have replaced or deleted the request.
          if (entry !== undefined && entries.get(key)?.modRevision === entry.modRevision)
            this.#add(entry, entry);
        }
      },
      // The store may be replaced meanwhile, and an outcome of the old history must not answer a request of the new one.
      interrupted: () => this.#dropAll(),
    };
    void follow({ ...withPrefix(REQUESTS_PREFIX), keysOnly: true }, listener, deps, this.#closing.signal);
  }

  /** For the daemon's status. */
  get warnings(): readonly string[] {
    const prefixes = this.#turns.full.map((prefix) => printableLine(truncated(prefix, MAX_SCOPE_LENGTH)));
    if (prefixes.length === 0) return [];
    return [
      `further requests below ${truncatedList(prefixes, MAX_NAMED_SCOPES)} wait their turn, because ${MAX_UNFINISHED} are unfinished: ` +
        'if no command waits for them, delete them with confetctl del --prefix, and check who has that role',
    ];
  }

  /** Gives no more answers. The next process answers the requests that are still open. */
  close(): void {
    this.#closing.abort();
    this.#dropAll();
  }

  #add({ key, modRevision }: Entry, delivered?: Entry): void {
    const group = scopePrefixOf(key);
    const task: Task = { key, modRevision, group, abort: new AbortController() };
    if (!this.#turns.isFull(group)) task.delivered = delivered;
    this.#tasks.set(key, task);
    this.#turns.add(task);
  }

  #drop(key: string): void {
    const task = this.#tasks.get(key);
    if (task === undefined) return;
    this.#tasks.delete(key);
    this.#finished.delete(task);
    this.#turns.remove(task);
    task.abort.abort();
  }

  #dropAll(): void {
    for (const key of this.#tasks.keys()) this.#drop(key);
  }

  #hostName(): string {
    return this.#deps.name() || this.#deps.soleName?.() || '';
  }

  async #takeTurn(task: Task): Promise<void> {
    const host = await this.#respond(task);
    if (host === undefined || task.abort.signal.aborted) return;
    this.#checkName();
    if (host !== this.#finishedAs) return this.#turns.add(task);
    this.#finished.add(task);
    if (!this.#isWatchingName) void this.#watchName();
  }

  async #watchName(): Promise<void> {
    this.#isWatchingName = true;
    while (this.#finished.size > 0) {
      await sleep(this.#deps.clock, NAME_POLL_MS, this.#closing.signal);
      this.#checkName();
    }
    this.#isWatchingName = false;
  }

  /** A host that has crashed may answer under a temporary name, and then get its own back. It then answers again. */
  #checkName(): void {
    const host = this.#hostName();
    if (host === this.#finishedAs) return;
    this.#finishedAs = host;
    for (const task of this.#finished) this.#turns.add(task);
    this.#finished.clear();
  }

  /** Resolves with the name under which the request is finished, or with undefined if it is gone or ignored. */
  async #respond(task: Task): Promise<string | undefined> {
    const { api, flushReport, clock, random, log } = this.#deps;
    const { signal } = task.abort;
    let entry = task.delivered;
    task.delivered = undefined;
    let answer = task.outcome;
    let request: ParsedRequest | IgnoredRecord | undefined;
    let isBegun = false;
    /** Returns whether the answer is stored. */
    const answerAs = async (host: string, entry: Entry, request: ParsedRequest): Promise<boolean> => {
      // This process may have carried out the request before an interruption.
      if (!isBegun && (await this.#hasAnswered(request.kind, entry, host))) return true;
      isBegun = true;
      const progress = async (pending: object): Promise<void> => {
        await this.#write(request.kind, entry, host, pending).catch(() => undefined);
      };
      answer ??= await request.handle(signal, progress);
      if (answer === undefined || signal.aborted) return false;
      if (request.kind === 'control') task.outcome = answer;
      if (request.kind === 'wait' || request.kind === 'drain')
        await flushReport?.(!SUCCESSES.includes(answer.state));
      return await this.#write(request.kind, entry, host, answer);
    };
    for (let attempt = 0; !signal.aborted; attempt++) {
      try {
        if (entry === undefined) {
          const stored = await readKey(api, task.key);
          if (stored?.modRevision !== task.modRevision || signal.aborted) return undefined;
          entry = toEntry(stored);
        }
        request ??= this.#parse(entry);
        if (request instanceof IgnoredRecord) {
          log.warn({}, printableLine(request.message));
          return undefined;
        }
        const host = this.#hostName();
        if (host !== '' && (!hostMatcher(request.hosts)(host) || (await answerAs(host, entry, request))))
          return host;
      } catch (error) {
        // The renderer and the reporter already say it when the store or the renderer is unavailable.
        if (!isUnreachable(error))
          log.warn({}, `a request through the store is unanswered: ${messageOf(error)}`);
      }
      await sleep(clock, backoffMs(attempt, RETRY_BACKOFF, random), signal);
    }
    return undefined;
  }

  async #hasAnswered(kind: RequestKind, { lease, modRevision }: Entry, host: string): Promise<boolean> {
    const stored = await readKey(this.#deps.api, answerPrefix(modRevision) + host);
    if (stored?.lease !== lease) return false;
    const answer = parseRecord(SCHEMAS[kind].answer, toEntry(stored));
    if (!(answer instanceof IgnoredRecord) && isPending(answer)) return false;
    return isCurrentAnswer(stored, await readKey(this.#deps.api, ALIVE_PREFIX + host));
  }

  #parse(entry: Entry): ParsedRequest | IgnoredRecord {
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
      handle: (signal, progress) => handler(request, entry.modRevision, signal, progress),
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
    const putIn = (prefix: string, value: object) =>
      put({ key: prefix + host, value: JSON.stringify(value), lease });
    const success = [putIn(answerPrefix(modRevision), answer)];
    if (kind === 'drain')
      success.push(putIn(drainSummaryPrefix(modRevision), summarizeDrain(answer as FleetAnswer<'drain'>)));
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
