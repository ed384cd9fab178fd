import { ConfetdError, defer, undefinedFor } from '../../lib/index.ts';
import { type Clock, type Random, sleep } from '../../lib/io/index.ts';
import { bytesOf, printableLine } from '../../lib/text/index.ts';
import { deleteOp, modifiedAt } from '../../proto/index.ts';
import {
  type ByteRange,
  type Entry,
  type FleetApi,
  isPermitted,
  isUnreachable,
  singleKey,
  withPrefix,
} from '../api.ts';
import { hostMatcher, nameMatcher } from '../hosts/host-pattern.ts';
import { type Host, listHosts, type StartingHost, startingHost } from '../hosts/list.ts';
import { describeMismatch } from '../hosts/protocol.ts';
import { ALIVE_PREFIX, HOSTS_PREFIX, MEMBERS_PREFIX, STOPPED_PREFIX } from '../keys.ts';
import { type FollowDeps, follow } from '../records/follow.ts';
import { IgnoredRecord, parseRecord } from '../records/parse.ts';
import { readingPrivateTexts } from '../records/private-texts.ts';
import { put, readKey } from '../records/single-key.ts';
import { awaitsAllMembers, type Counting, type Uncounted, whyUncounted } from './counted.ts';
import { answerPrefix, drainSummaryPrefix, FULL_ANSWERS_PREFIX, SHARED_SCOPE, scopePrefix } from './keys.ts';
import {
  type FleetAnswer,
  type FleetRequest,
  isCurrentAnswer,
  isPending,
  RefusalSchema,
  type RequestKind,
  SCHEMAS,
} from './records.ts';
import { scopeForKey } from './scopes.ts';

export interface AskDeps {
  readonly api: FleetApi;
  readonly clock: Clock;
  readonly random: Random;
}

export interface AskOptions<Kind extends RequestKind> extends Counting {
  readonly timeoutMs: number;
  /** Has the effect of the timeout. */
  readonly signal?: AbortSignal;
  /** The names of the store's members. If some are hosts, the others get a moment for their first report, except in a drain. */
  readonly members: readonly string[];
  /** Hosts that are known to run, although their records may not say so: they are starting, or store none. */
  readonly starting?: readonly StartingHost[];
  /** The scopes in which the user may write; by default, the shared one. */
  readonly scopes?: readonly string[];
  /** Names the program that asks, if a host speaks another protocol; by default, `this confetd`. */
  readonly asker?: string;
  /** Called with what is known so far. */
  readonly onProgress?: (replies: Replies<Kind>) => void;
}

/** What a request has got from the hosts. It is complete only if one has answered, none is `silent`, and there is no `outage`. */
export interface Replies<Kind extends RequestKind> {
  /** The revision at which the request was written. */
  readonly revision: number;
  readonly answered: readonly { readonly name: string; readonly answer: FleetAnswer<Kind> }[];
  /** The hosts that count, but haven't answered: they are offline, or still running at the timeout. */
  readonly silent: readonly Host[];
  /** By name, what those of them have last said that they wait for. */
  readonly pending: ReadonlyMap<string, FleetAnswer<Kind>>;
  readonly uncounted: readonly { readonly name: string; readonly why: Uncounted }[];
  readonly ignored: readonly IgnoredRecord[];
  /** Why the store couldn't be read at the timeout, if so. The rest is then what was last seen. */
  readonly outage: unknown;
  /** Set if the user may read only the summaries of the answers. */
  readonly isSummarized?: true;
}

/** How long a host is waited for that may be starting or restarting, or has just lost its lease. */
export const GRACE_MS = 5_000;
/** The pause before a request is written again. */
const RETRY_MS = 250;
/** The shortest pause between two evaluations of the records. */
const COALESCE_MS = 5;
/** An evaluation visits every host, so the pause grows with the fleet, and the work per second stays the same. */
const COALESCE_MS_PER_HOST = 0.2;
/** The lease of a request outlasts its timeout by this much, for the requests that set it up. */
const LEASE_MARGIN_SECONDS = 30;
/** etcd's limit is higher. A longer wait ends when its request expires. */
const MAX_LEASE_SECONDS = 365 * 24 * 3_600;

/**
 * Sends a request to the hosts that its pattern selects, and collects their answers until each has answered or is
 * offline, or until the timeout. Hosts that start meanwhile count too. A stopped host that counts is waited for, as it
 * may be restarting, and a drain also waits for offline ones. `counted.ts` has the rules.
 * @throws `failed_precondition` if the request or its revision is lost, as after a restore, or if a host that counts
 * speaks another protocol; `invalid_argument` if a host refuses the request; the store's error if it can't be written
 * until the timeout.
 */
export async function askHosts<Kind extends RequestKind>(
  kind: Kind,
  request: FleetRequest<Kind>,
  options: AskOptions<Kind>,
  deps: AskDeps,
): Promise<Replies<Kind>> {
  const { api, clock } = deps;
  const deadlineMs = clock.monotonicMs() + options.timeoutMs;
  const remainingMs = () => (options.signal?.aborted ? 0 : Math.max(0, deadlineMs - clock.monotonicMs()));
  const lease = randomLease(deps.random);
  let open: OpenRequest | undefined;
  while (open === undefined)
    open = await openRequest(kind, request, lease, options, api).catch(async (error: unknown) => {
      if (!isUnreachable(error) || remainingMs() <= RETRY_MS) throw error;
      await sleep(clock, RETRY_MS, options.signal);
      return undefined;
    });
  const { key, revision, isSummarized } = open;
  const isPossible = !('revision' in request && (request.revision ?? 0) >= revision);
  const collecting = isPossible
    ? new Collector(kind, open, request, deps).run({ ...options, timeoutMs: remainingMs() })
    : undefined;
  const replies = await collecting?.catch(async (error: unknown) => {
    await withdraw(api, open);
    throw error;
  });
  const wasOpen = await withdraw(api, open);
  if (!isPossible)
    throw new ConfetdError(
      'failed_precondition',
      `the store is only at revision ${revision - 1}: it was restored, or has never had that revision`,
    );
  // A host that seems to have been removed may instead be missing from a restored store.
  const isInDoubt = wasOpen === undefined && replies?.uncounted.some(({ why }) => why === 'removed');
  if (replies === undefined || wasOpen === false || isInDoubt)
    throw new ConfetdError(
      'failed_precondition',
      `${key} is gone, so the hosts can't answer: the store was restored, or somebody deleted it`,
    );
  return isSummarized ? { ...replies, isSummarized } : replies;
}

interface OpenRequest {
  readonly key: string;
  readonly revision: number;
  readonly lease: bigint;
  /** The prefix of the answers that the user may read. */
  readonly answers: string;
  readonly isSummarized: boolean;
}

/** Writes a request, unless it exists. So this can be repeated with the same lease after an unknown outcome. */
async function openRequest<Kind extends RequestKind>(
  kind: Kind,
  request: FleetRequest<Kind>,
  lease: bigint,
  { timeoutMs, scopes = [] }: AskOptions<Kind>,
  api: FleetApi,
): Promise<OpenRequest> {
  const isSummarized = kind === 'drain' && !(await isPermitted(readKey(api, FULL_ANSWERS_PREFIX)));
  const ttl = Math.min(Math.ceil(timeoutMs / 1_000) + LEASE_MARGIN_SECONDS, MAX_LEASE_SECONDS);
  // The lease may exist already.
  await api.leaseGrant({ ID: lease, TTL: ttl }).catch(undefinedFor('failed_precondition'));
  const scope = scopeForKey(scopes, 'change' in request ? request.change?.keys[0] : undefined);
  const key = scopePrefix(kind, scope ?? SHARED_SCOPE) + lease.toString(16);
  const { succeeded, header } = await api.txn({
    compare: [modifiedAt(bytesOf(key), 0)],
    success: [put({ key, value: JSON.stringify(request), lease })],
    failure: [],
  });
  const revision = (succeeded ? header?.revision : (await readKey(api, key))?.modRevision) ?? 0;
  const answers = (isSummarized ? drainSummaryPrefix : answerPrefix)(revision);
  return { key, revision, lease, answers, isSummarized };
}

function randomLease(random: Random): bigint {
  return (BigInt(random.uint32() >>> 1) << 32n) | BigInt(random.uint32()) | 1n;
}

/** Deletes a request. Returns whether it still existed, or undefined if the store doesn't say. */
async function withdraw(api: FleetApi, request: OpenRequest): Promise<boolean | undefined> {
  const key = bytesOf(request.key);
  const response = await api
    .txn({ compare: [modifiedAt(key, request.revision)], success: [deleteOp({ key })], failure: [] })
    .catch(() => undefined);
  // A user who may not write the answers can't revoke their lease, and they expire instead.
  if (response?.succeeded === true) await api.leaseRevoke({ ID: request.lease }).catch(() => undefined);
  return response?.succeeded;
}

/** The copy of a range, or why there is no current one. */
interface Copy {
  entries: ReadonlyMap<string, Entry>;
  state: { readonly is: 'loading' | 'current' } | { readonly is: 'interrupted'; readonly error: unknown };
}

/** Watches the hosts and their answers to one request. */
class Collector<Kind extends RequestKind> {
  readonly #kind: Kind;
  readonly #request: OpenRequest;
  readonly #content: FleetRequest<Kind>;
  readonly #isSelected: (host: string) => boolean;
  /** Whether the pattern names a host without a glob. Such a host counts, whatever its records say. */
  readonly #isNamed: (host: string) => boolean;
  readonly #deps: AskDeps;
  readonly #done = new AbortController();
  #changed = new AbortController();
  readonly #copies: Readonly<
    Record<'request' | 'answers' | 'alive' | 'summaries' | 'members', Copy> & { stopped?: Copy }
  >;
  /** Every host that has been seen, and since when it has been stopped or offline, by Clock.monotonicMs(). */
  readonly #offlineSince = new Map<string, number | undefined>();
  /** The hosts whose records have shown them running. */
  readonly #started = new Set<string>();
  /** The values that `alive` keys have had. Each identifies a process, even if that has changed its name. */
  readonly #claimIds = new Set<string>();

  constructor(kind: Kind, request: OpenRequest, content: FleetRequest<Kind>, deps: AskDeps) {
    this.#kind = kind;
    this.#request = request;
    this.#content = content;
    this.#isSelected = hostMatcher(content.hosts);
    // A control reports each host that it hasn't reached, without waiting for it.
    this.#isNamed = nameMatcher(kind === 'control' ? '' : content.hosts);
    this.#deps = deps;
    this.#copies = {
      request: this.#follow(singleKey(request.key)),
      answers: this.#follow(withPrefix(request.answers), readingPrivateTexts(deps.api)),
      alive: this.#follow(withPrefix(ALIVE_PREFIX)),
      summaries: this.#follow(withPrefix(HOSTS_PREFIX)),
      members: this.#follow(withPrefix(MEMBERS_PREFIX)),
      // A drain counts all members anyway, and its user may not read these records.
      ...(kind === 'wait' && { stopped: this.#follow(withPrefix(STOPPED_PREFIX)) }),
    };
  }

  /** Resolves with undefined if the request has vanished. */
  async run(options: AskOptions<Kind>): Promise<Replies<Kind> | undefined> {
    const { timeoutMs, signal, onProgress } = options;
    const { clock } = this.#deps;
    const startMs = clock.monotonicMs();
    signal?.addEventListener('abort', () => this.#changed.abort(), { signal: this.#done.signal });
    using _ = defer(() => this.#done.abort());
    for (;;) {
      this.#changed = new AbortController();
      const nowMs = clock.monotonicMs();
      const deadlineMs = signal?.aborted ? nowMs : startMs + timeoutMs;
      const states = Object.values(this.#copies).map(({ state }) => state.is);
      // The first reads end by themselves, and even a timeout of 0 has to name the hosts.
      let wakeAtMs = states.includes('loading') ? nowMs + GRACE_MS : deadlineMs;
      if (states.every((state) => state === 'current')) {
        const { key, revision } = this.#request;
        if (this.#copies.request.entries.get(key)?.modRevision !== revision) return undefined;
        const replies = this.#replies(options);
        onProgress?.(replies);
        const graceEndsMs = this.#mayBeStarting(replies) ? startMs + GRACE_MS : 0;
        wakeAtMs = Math.min(deadlineMs, Math.max(graceEndsMs, this.#awaitedUntilMs(replies.silent)));
        if (wakeAtMs <= nowMs) return replies;
      } else if (wakeAtMs <= nowMs) return this.#replies(options);
      await sleep(clock, wakeAtMs - nowMs, this.#changed.signal);
      await sleep(clock, Math.max(COALESCE_MS, COALESCE_MS_PER_HOST * this.#offlineSince.size));
    }
  }

  #follow(range: ByteRange, api: FollowDeps['api'] = this.#deps.api): Copy {
    const copy: Copy = { entries: new Map(), state: { is: 'loading' } };
    const update = (entries: ReadonlyMap<string, Entry>): void => {
      copy.entries = entries;
      copy.state = { is: 'current' };
      this.#changed.abort();
    };
    const interrupted = (error: unknown): void => {
      copy.state = { is: 'interrupted', error };
      this.#changed.abort();
    };
    void follow(range, { update, interrupted }, { ...this.#deps, api }, this.#done.signal);
    return copy;
  }

  /** Whether hosts may be about to write their first reports. */
  #mayBeStarting({ answered, uncounted }: Replies<Kind>): boolean {
    if (this.#offlineSince.size === 0 && answered.length === 0) return true;
    // A member that has rendered a server into a file has reported by then.
    return this.#kind !== 'drain' && uncounted.some(({ why }) => why === 'unreported');
  }

  #awaitedUntilMs(silent: readonly Host[]): number {
    const awaitsOffline = this.#kind === 'drain' || this.#kind === 'files';
    if (silent.some(({ presence }) => awaitsOffline || presence === 'stopped'))
      return Number.POSITIVE_INFINITY;
    const untilMs = ({ name }: Host) => (this.#offlineSince.get(name) ?? Number.POSITIVE_INFINITY) + GRACE_MS;
    return silent.reduce((latest, host) => Math.max(latest, untilMs(host)), 0);
  }

  #answerOf(host: string): FleetAnswer<Kind> | IgnoredRecord | undefined {
    const { answers, alive } = this.#copies;
    const { lease, answers: prefix } = this.#request;
    const entry = answers.entries.get(prefix + host);
    if (entry === undefined) return undefined;
    if (entry.lease !== lease) return new IgnoredRecord(entry.key, 'it belongs to another request');
    if (!isCurrentAnswer(entry, alive.entries.get(ALIVE_PREFIX + host))) return undefined;
    const answer = parseRecord(SCHEMAS[this.#kind].answer, entry);
    const isRefusal =
      answer instanceof IgnoredRecord && !(parseRecord(RefusalSchema, entry) instanceof IgnoredRecord);
    if (!isRefusal) return answer;
    if (!this.#isSelected(host)) return undefined;
    throw new ConfetdError(
      'invalid_argument',
      `${printableLine(host)} has refused the request as malformed or too large: shorten the arguments, or use the same version of confetd everywhere`,
    );
  }

  /** The hosts' summaries, by key. That of a member which has left a service running lasts until `forget`. */
  #summaries(): ReadonlyMap<string, Entry> {
    const { summaries, members, stopped } = this.#copies;
    const all = new Map(summaries.entries);
    for (const entry of stopped?.entries.values() ?? []) {
      const name = entry.key.slice(STOPPED_PREFIX.length);
      const key = HOSTS_PREFIX + name;
      // Readers ignore a summary that has no lease.
      if (!all.has(key) && members.entries.has(MEMBERS_PREFIX + name))
        all.set(key, { ...entry, key, lease: 1n });
    }
    return all;
  }

  #replies(options: AskOptions<Kind>): Replies<Kind> {
    const { members, starting = [], asker = 'this confetd' } = options;
    const { answers, alive, members: required } = this.#copies;
    const summaries = this.#summaries();
    const { revision, lease, answers: prefix } = this.#request;
    const nowMs = this.#deps.clock.monotonicMs();
    // A member whose report has expired is a host only for a request that names it, or waits for all members.
    const awaitsAll = awaitsAllMembers(this.#kind, this.#content);
    const records = [...required.entries.values()].filter(({ key }) => {
      const name = key.slice(MEMBERS_PREFIX.length);
      return awaitsAll || this.#isNamed(name) || summaries.has(HOSTS_PREFIX + name);
    });
    const list = listHosts([...alive.entries.values(), ...summaries.values(), ...records]);
    const hosts = new Map(list.hosts.map((host) => [host.name, host]));
    for (const { name, presence } of list.hosts) if (presence === 'running') this.#started.add(name);
    for (const { value } of alive.entries.values()) if (value !== '') this.#claimIds.add(value);
    // After a reboot or a replacement, `web~2` may have become `web` since it said its name. No record would ever show it.
    for (const host of starting)
      if (!this.#started.has(host.name) && !this.#claimIds.has(host.claimId))
        hosts.set(host.name, startingHost(host));
    for (const { name, presence } of hosts.values())
      this.#offlineSince.set(
        name,
        presence === 'running' ? undefined : (this.#offlineSince.get(name) ?? nowMs),
      );

    const answered: Replies<Kind>['answered'][number][] = [];
    const silent: Host[] = [];
    const pending = new Map<string, FleetAnswer<Kind>>();
    const uncounted: Replies<Kind>['uncounted'][number][] = [];
    const ignored = [...list.ignored];
    // The answer of a host that has just started may arrive before its other records.
    const answering = [...answers.entries.values()].flatMap((one) =>
      one.lease === lease ? one.key.slice(prefix.length) : [],
    );
    const seen = new Set([...hosts.keys(), ...this.#offlineSince.keys(), ...answering]);
    const expected = members.some((name) => seen.has(name)) ? members : [];
    for (const name of new Set([...seen, ...expected])) {
      const found = this.#answerOf(name);
      if (found instanceof IgnoredRecord) ignored.push(found);
      const answer = found instanceof IgnoredRecord ? undefined : found;
      if (answer !== undefined && isPending(answer)) pending.set(name, answer);
      const isUnlisted = pending.has(name) && !this.#offlineSince.has(name);
      const host: Host | undefined = isUnlisted
        ? { name, presence: 'running', summary: undefined }
        : hosts.get(name);
      const why = host && whyUncounted(host, this.#kind, this.#content, options);
      if (!this.#isSelected(name)) uncounted.push({ name, why: 'excluded' });
      else if (answer !== undefined && !pending.has(name)) answered.push({ name, answer });
      else if (this.#isNamed(name)) silent.push(host ?? { name, presence: 'offline', summary: undefined });
      else if (host === undefined) uncounted.push({ name, why: seen.has(name) ? 'removed' : 'unreported' });
      else if (why !== undefined) uncounted.push({ name, why });
      else silent.push(host);
    }
    const mismatch = describeMismatch(silent, asker);
    if (mismatch !== undefined) throw new ConfetdError('failed_precondition', mismatch);
    const [outage] = Object.values(this.#copies).flatMap(({ state }) =>
      state.is === 'interrupted' ? [state.error] : [],
    );
    return { revision, answered, silent, pending, uncounted, ignored, outage };
  }
}
