import { batch, effect } from '@preact/signals';
import { type Backoff, backoffMs, RESERVED, withoutReserved } from '../lib/index.ts';
import type { ClusterViewResponse } from '../proto/generated/cluster_view.ts';
import type { MemberListResponse, StatusResponse } from '../proto/generated/etcd_rpc.ts';
import type { RenderStatusResponse } from '../proto/generated/render.ts';
import type { ClusterView } from '../proto/index.ts';
import { type Access, readsAll } from './api/access.ts';
import { decode } from './api/decode.ts';
import { call, hasCode, isUnanswered, RpcError, serverTime, toNumber } from './api/gateway.ts';
import { fetchRenderStatus, withOwnStates } from './api/render.ts';
import { fetchSession } from './api/session.ts';
import { type KeyEvent, watch } from './api/watch.ts';
import { FleetRecords, NO_FLEET, WATCHED_RANGES } from './fleet-records.ts';
import { isChanging } from './model/host.ts';
import { RecentChanges } from './recent-changes.ts';
import { route } from './route.ts';
import {
  changes,
  cluster,
  clusterView,
  connection,
  fleet,
  hasMajority,
  isSignInDown,
  localStatus,
  memberProblems,
  now,
  session,
} from './state.ts';

/** Minimum time between two fetches of data that the watch doesn't deliver, such as the authors of changes. */
const MIN_REFRESH_INTERVAL_MS = 1_000;
/** How often to poll for events that change no key, such as a manual edit of a file. */
const POLL_INTERVAL_MS = 5_000;
/** The poll interval while the page is hidden. The requests also keep the user's token from expiring. */
const HIDDEN_POLL_INTERVAL_MS = 60_000;
/** Minimum time between two redraws while many hosts report. */
const MIN_REDRAW_INTERVAL_MS = 250;
/** Without TLS, browsers use HTTP/1.1, and all tabs share six connections. So only visible tabs keep one for a watch. */
const SHARES_CONNECTIONS = location.protocol === 'http:';
/** How long the serving host may take to send the page, which needs no store. */
const HOST_TIMEOUT_MS = 2_000;
const RECONNECT_BACKOFF: Backoff = { initialMs: 1_000, maxMs: 30_000 };

let abortAttempt = () => {};

/** Reconnects immediately, for example after signing in or to skip the backoff. */
export function reconnect(): void {
  abortAttempt();
}

let wakeUpPoll = () => {};

/** Fetches the serving host's status before the next poll, after a command that changes no key. */
export function refreshSoon(): void {
  wakeUpPoll();
}

let recent: RecentChanges | undefined;

/** Adds older changes to the list. Returns false if there are none. */
export async function loadOlderChanges(): Promise<boolean> {
  const source = recent;
  const hasMore = (await source?.readOlder()) === true;
  if (source !== undefined && source === recent) changes.value = source.list;
  return hasMore;
}

/**
 * Keeps the signals of state.ts up to date for as long as the page is open, and reconnects with backoff after a
 * failure.
 */
export async function maintainConnection(): Promise<never> {
  for (let failures = 0; ;) {
    const attempt = new AbortController();
    abortAttempt = () => attempt.abort();
    let isStoreDown = false;
    try {
      await new LiveConnection(attempt.signal).run(() => {
        failures = 0;
      });
    } catch (error) {
      // Any other error is a bug in the page, which belongs in the browser's console.
      if (!(error instanceof RpcError)) console.error(error);
      isStoreDown = isUnanswered(error) && !attempt.signal.aborted && (await refreshWithoutStore());
    }
    if (attempt.signal.aborted) continue;
    const delayMs = backoffMs(failures++, RECONNECT_BACKOFF);
    const { state, since } = connection.value;
    connection.value = {
      state: 'lost',
      since: state === 'lost' ? since : Date.now(),
      retryAt: Date.now() + delayMs,
      isStoreDown,
    };
    await sleep(delayMs, attempt.signal);
  }
}

/** Returns whether the serving host answers. If so, its status is fetched anew, and is unknown if that needs the store. */
async function refreshWithoutStore(): Promise<boolean> {
  const request = { cache: 'no-cache', signal: AbortSignal.timeout(HOST_TIMEOUT_MS) } as const;
  const response = await fetch('/ui', request).catch(() => undefined);
  if (!response?.ok) return false;
  localStatus.value = await fetchRenderStatus().then(withOwnStates, () => undefined);
  return true;
}

/** Resolves after a time, or when the signal is aborted. */
function sleep(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal.addEventListener('abort', done);
    if (signal.aborted) done();
  });
}

/** Resolves when one of the signals is aborted. */
function aborted(...signals: AbortSignal[]): Promise<void> {
  const signal = AbortSignal.any(signals);
  return new Promise((resolve) =>
    signal.aborted ? resolve() : signal.addEventListener('abort', () => resolve()),
  );
}

/** One connection to the serving host: a watch of the readable keys and of the fleet's small records, and the polling that complements it. */
class LiveConnection {
  readonly #closed = new AbortController();
  readonly #signal: AbortSignal;
  /** Aborted to refresh before the poll interval has passed. */
  #wakeUp = new AbortController();
  /** Number of key changes since the last refresh. */
  #eventCount = 0;
  /** Whether the serving host's status is expected to change without another event. */
  #expectsChange = false;
  readonly #records = new FleetRecords();
  /** Aborted when the records have changed, or another host is shown. */
  #recordsChanged = new AbortController();

  constructor(signal: AbortSignal) {
    this.#signal = AbortSignal.any([signal, this.#closed.signal]);
    wakeUpPoll = () => this.#wakeUp.abort();
  }

  /**
   * Runs until the signal aborts.
   *
   * @throws {RpcError} When the connection is lost.
   */
  async run(onConnected: () => void): Promise<void> {
    const currentSession = await fetchSession();
    session.value = currentSession;
    void reloadIfUpgraded();
    if (currentSession.isAuthEnabled && currentSession.user === undefined) {
      fleet.value = NO_FLEET;
      changes.value = localStatus.value = cluster.value = undefined;
      connection.value = { state: 'live', since: 0, retryAt: 0 };
      await this.#pollSignIn();
      return;
    }
    const { access } = currentSession;
    recent = new RecentChanges(access.readable);
    this.#eventCount = Number.POSITIVE_INFINITY;
    const loaded = this.#load(access).then(async (revision) => {
      await this.#publishRecords();
      return revision;
    });
    await this.#refresh(recent, loaded);
    const revision = await loaded;
    connection.value = { state: 'live', since: 0, retryAt: 0 };
    onConnected();
    const dispose = effect(() => {
      // oxlint-disable-next-line no-meaningless-void-operator -- Reading the signal subscribes this effect to it.
      void route.value;
      this.#recordsChanged.abort();
    });
    try {
      await Promise.race([this.#follow(access, revision), this.#poll(recent), this.#followRecords()]);
    } finally {
      this.#closed.abort();
      dispose();
    }
  }

  /** While authentication is on, a member shows its status to nobody, and its view to anybody only if it has no leader. */
  async #pollSignIn(): Promise<void> {
    while (!this.#signal.aborted) {
      const view = await fetchView();
      const isOpen = await fetchMemberStatus().then(Boolean, () => false);
      if (this.#signal.aborted) return;
      isSignInDown.value = view !== undefined && !isOpen;
      if (isOpen) reconnect();
      await sleep(document.hidden ? HIDDEN_POLL_INTERVAL_MS : POLL_INTERVAL_MS, this.#signal);
    }
  }

  /** Reads the records of the fleet, and returns the revision from which the watch continues. */
  async #load(access: Access): Promise<number> {
    return readsAll(access, RESERVED) ? await this.#records.load() : (await fetchMemberStatus()).revision;
  }

  async #publishRecords(): Promise<void> {
    this.#recordsChanged = new AbortController();
    const shown = route.peek();
    const records = await this.#records.complete('host' in shown ? shown.host : undefined);
    if (!this.#signal.aborted) fleet.value = records;
  }

  async #followRecords(): Promise<void> {
    for (;;) {
      await aborted(this.#recordsChanged.signal, this.#signal);
      if (this.#signal.aborted) return;
      await this.#publishRecords();
      this.#wakeUp.abort();
      await sleep(MIN_REDRAW_INTERVAL_MS, this.#signal);
    }
  }

  /** Applies the changes after a revision: from a watch, or by reading again while this tab must do without one. */
  async #follow(access: Access, loadedRevision: number): Promise<void> {
    for (let revision = loadedRevision; ;) {
      const toggled = new AbortController();
      const signal = AbortSignal.any([this.#signal, toggled.signal]);
      if (SHARES_CONNECTIONS)
        document.addEventListener('visibilitychange', () => toggled.abort(), { signal });
      try {
        if (SHARES_CONNECTIONS && document.hidden) await sleep(HIDDEN_POLL_INTERVAL_MS, signal);
        else await this.#watch(access, revision + 1, signal);
      } catch (error) {
        if (!toggled.signal.aborted) throw error;
      }
      toggled.abort();
      if (this.#signal.aborted) return;
      revision = await this.#load(access);
      this.#recordsChanged.abort();
      this.#eventCount = Number.POSITIVE_INFINITY;
      this.#wakeUp.abort();
    }
  }

  async #watch(access: Access, revision: number, signal: AbortSignal): Promise<void> {
    const ranges = [
      ...access.readable.flatMap(withoutReserved),
      ...(readsAll(access, RESERVED) ? WATCHED_RANGES : []),
    ];
    // A user without read permissions has nothing to watch.
    if (ranges.length === 0) await new Promise(() => {});
    for await (const events of watch(ranges, revision, signal))
      for (const event of events) this.#onEvent(event);
  }

  #onEvent({ key, pair }: KeyEvent): void {
    if (key.startsWith(RESERVED.key)) {
      this.#records.apply(key, pair());
      this.#recordsChanged.abort();
    } else {
      this.#eventCount++;
      this.#wakeUp.abort();
    }
  }

  async #poll(recent: RecentChanges): Promise<void> {
    while (!this.#signal.aborted) {
      await sleep(MIN_REFRESH_INTERVAL_MS, this.#signal);
      const delayMs = document.hidden ? HIDDEN_POLL_INTERVAL_MS : this.#expectsChange ? 0 : POLL_INTERVAL_MS;
      await sleep(delayMs, AbortSignal.any([this.#signal, this.#wakeUp.signal]));
      if (this.#signal.aborted) return;
      await this.#refresh(recent);
      // The user's permissions can be read again.
      if (session.value?.readOnlyReason === 'no quorum' && hasMajority.value) reconnect();
    }
  }

  /**
   * Fetches the cluster's status, the renderer's status and new changes. Publishes them only after `loaded` has
   * resolved.
   */
  async #refresh(recent: RecentChanges, loaded?: Promise<unknown>): Promise<void> {
    this.#wakeUp = new AbortController();
    const eventCount = this.#eventCount;
    this.#eventCount = 0;
    const [status, members, rendererStatus] = await Promise.all([
      fetchMemberStatus(),
      call<MemberListResponse>('/cluster/member/list'),
      fetchRenderStatus().catch((error: unknown) => {
        // A member with --no-render doesn't have this path, and --proxy-restrict-render may deny it.
        if (hasCode(error, 'not_found', 'permission_denied')) return undefined;
        throw error;
      }),
      eventCount > 0 ? recent.read(eventCount) : undefined,
      loaded,
    ]);
    // The page may learn of a changed key before the renderer does.
    this.#expectsChange = rendererStatus !== undefined && (eventCount > 0 || isChanging(rendererStatus));
    const list = members.members ?? [];
    const view = list.length > 1 || rendererStatus === undefined ? await fetchView() : undefined;
    const memberName = (id: string | undefined) => list.find(({ ID }) => ID === id)?.name ?? '';
    batch(() => {
      publishView(view);
      memberProblems.value = unlistedProblems(view, rendererStatus);
      cluster.value = {
        name: memberName(status.member),
        leader: memberName(status.leader),
        members: list.map(({ ID = '0', name = '', isLearner, clientURLs = [], peerURLs = [] }) => ({
          id: BigInt(ID).toString(16),
          name,
          role: isLearner ? 'learner' : ID === status.leader ? 'leader' : 'follower',
          clientUrls: clientURLs,
          peerUrls: peerURLs,
        })),
        revision: status.revision,
      };
      localStatus.value = rendererStatus && withOwnStates(rendererStatus);
      changes.value = recent.list;
      now.value = serverTime();
    });
  }
}

/** A member's status includes its own entries. For a proxy, a member's report has all but those about the cluster. */
function unlistedProblems(view: ClusterViewResponse | undefined, status: RenderStatusResponse | undefined) {
  const all = view?.problems ?? [];
  if (status === undefined) return all;
  return status.problems.some(({ scope }) => scope) ? [] : all.filter(({ scope }) => scope === 'cluster');
}

/** Undefined for etcd, and if the member refuses. */
function fetchView(): Promise<ClusterViewResponse | undefined> {
  return call<ClusterViewResponse>('/cluster/view').then(
    (json) => decode('ClusterViewResponse', json),
    () => undefined,
  );
}

/** An unchanged view isn't published, because that would redraw all hosts. */
function publishView(view: ClusterView | undefined): void {
  const text = (one: typeof view) => one?.members.map((member) => Object.values(member)).join();
  if (text(view) !== text(clusterView.peek())) clusterView.value = view;
}

async function fetchMemberStatus() {
  const { header, leader } = await call<StatusResponse>('/maintenance/status');
  return { revision: toNumber(header?.revision), leader, member: header?.member_id };
}

/** The ETag of the running script; undefined until it has been fetched. */
let runningEtag: string | undefined;

/** Reloads the page if the host serves another version of it, unless that would discard the user's input. */
async function reloadIfUpgraded(): Promise<void> {
  const response = await fetch('/ui/page.js', { cache: 'no-cache' }).catch(() => undefined);
  const etag = response?.ok ? (response.headers.get('etag') ?? undefined) : undefined;
  runningEtag ??= etag;
  if (etag === undefined || etag === runningEtag) return;
  if (document.querySelector('textarea, dialog[open], .save, .pending-edits') === null) location.reload();
}
