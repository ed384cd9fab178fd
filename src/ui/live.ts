import { isInRange, RESERVED } from '../lib/index.js';
import type { MemberListResponse, StatusResponse } from '../proto/generated/etcd_rpc.js';
import { CallError, CODE, call, hostTime } from './api/gateway.js';
import { number, rangeOf, renderStatus } from './api/messages.js';
import { currentSession } from './api/session.js';
import { type KeyEvent, watch } from './api/watch.js';
import { decoded } from './model/bytes.js';
import type { Rights } from './model/rights.js';
import { RecentChanges } from './recent.js';
import { changes, cluster, connection, local, now, reports, session } from './state.js';
import { followUpgrade } from './upgrade.js';

/** Minimum time between two reads of what the watch doesn't tell, such as the authors of changes. */
const REFRESH_MS = 1_000;
/** How often to look for what happens without a change of a key, such as a file that is edited by hand. */
const POLL_MS = 5_000;
/** The same while the page isn't visible. It also keeps the user signed in. */
const HIDDEN_POLL_MS = 60_000;
/** Minimum time between two redraws while many hosts report. */
const REDRAW_MS = 250;
const MAX_RETRY_MS = 30_000;

let restart = () => {};

/** Connects again, now: the user has changed, or doesn't want to wait. */
export function reconnect(): void {
  restart();
}

let recent: RecentChanges | undefined;

/** Adds older changes to the list. Returns false if there are none. */
export async function showOlderChanges(): Promise<boolean> {
  const from = recent;
  const isMore = (await from?.readOlder()) === true;
  if (from !== undefined && from === recent) changes.value = from.list;
  return isMore;
}

/** Keeps the state up to date for as long as the page is open. */
export async function follow(): Promise<never> {
  for (let failures = 0; ; ) {
    const attempt = new AbortController();
    restart = () => attempt.abort();
    try {
      await new Connection(attempt.signal).run(() => {
        failures = 0;
      });
    } catch (error) {
      // Anything else is an error in the page itself, which belongs in the browser's console.
      if (!(error instanceof CallError)) console.error(error);
    }
    if (attempt.signal.aborted) continue;
    const delayMs = Math.min(MAX_RETRY_MS, 1_000 * 2 ** failures++);
    const { state, since } = connection.value;
    connection.value = {
      state: 'lost',
      since: state === 'lost' ? since : Date.now(),
      retryAt: Date.now() + delayMs,
    };
    await pause(delayMs, attempt.signal);
  }
}

/** Resolves after a time, or when the signal is aborted. */
function pause(ms: number, signal: AbortSignal): Promise<void> {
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

/** One watch, and what is read besides. */
class Connection {
  readonly #ending = new AbortController();
  readonly #signal: AbortSignal;
  /** Ends the wait for the next refresh. */
  #news = new AbortController();
  /** Changes of keys since the last refresh. */
  #events = 0;
  #redraw: ReturnType<typeof setTimeout> | undefined;
  #values = new Map<string, string>();

  constructor(signal: AbortSignal) {
    this.#signal = AbortSignal.any([signal, this.#ending.signal]);
  }

  /** Fails when the connection is lost. */
  async run(connected: () => void): Promise<void> {
    const found = await currentSession();
    session.value = found;
    void followUpgrade();
    if (found.isSecured && found.user === undefined) {
      reports.value = new Map();
      changes.value = local.value = cluster.value = undefined;
      connection.value = { state: 'live', since: 0, retryAt: 0 };
      await new Promise<void>((resolve) => this.#signal.addEventListener('abort', () => resolve()));
      return;
    }
    const { rights } = found;
    recent = new RecentChanges(rights.readable);
    this.#events = Number.POSITIVE_INFINITY;
    const loaded = this.#load(rights);
    await this.#refresh(recent, loaded);
    const revision = await loaded;
    connection.value = { state: 'live', since: 0, retryAt: 0 };
    connected();
    try {
      await Promise.race([this.#watch(rights, revision + 1), this.#keepFresh(recent)]);
    } finally {
      this.#ending.abort();
      clearTimeout(this.#redraw);
    }
  }

  /** Reads the hosts' reports, and returns the revision from which the watch continues. */
  async #load({ readable }: Rights): Promise<number> {
    const isReadable = readable.some((range) => isInRange(RESERVED, range));
    const { pairs, revision } = isReadable
      ? await rangeOf(RESERVED)
      : { pairs: [], revision: (await memberStatus()).revision };
    this.#values = new Map(pairs.map(({ key, value }) => [decoded(key) ?? '', decoded(value) ?? '']));
    reports.value = new Map(this.#values);
    return revision;
  }

  async #watch({ readable }: Rights, revision: number): Promise<void> {
    // Whoever may read nothing has nothing to watch.
    if (readable.length === 0) await new Promise(() => {});
    for await (const events of watch(readable, revision, this.#signal))
      for (const event of events) this.#take(event);
  }

  #take({ key, value }: KeyEvent): void {
    if (!key.startsWith(RESERVED.key)) {
      this.#events++;
      this.#news.abort();
      return;
    }
    const text = value();
    if (text === undefined) this.#values.delete(decoded(key) ?? '');
    else this.#values.set(decoded(key) ?? '', decoded(text) ?? '');
    this.#redraw ??= setTimeout(() => {
      this.#redraw = undefined;
      reports.value = new Map(this.#values);
      this.#news.abort();
    }, REDRAW_MS);
  }

  async #keepFresh(recent: RecentChanges): Promise<void> {
    while (!this.#signal.aborted) {
      await pause(REFRESH_MS, this.#signal);
      // A file that is being checked or reloaded is done without another change of a key.
      const isMoving = local.value?.resources.some(({ state }) => state === 'pending') ?? false;
      const restMs = document.hidden ? HIDDEN_POLL_MS : isMoving ? 0 : POLL_MS;
      await pause(restMs, AbortSignal.any([this.#signal, this.#news.signal]));
      if (this.#signal.aborted) return;
      await this.#refresh(recent);
    }
  }

  /** Shows nothing new until `loaded` is resolved. */
  async #refresh(recent: RecentChanges, loaded?: Promise<unknown>): Promise<void> {
    this.#news = new AbortController();
    const events = this.#events;
    this.#events = 0;
    const [status, members, rendered] = await Promise.all([
      memberStatus(),
      call<MemberListResponse>('/cluster/member/list'),
      renderStatus().catch((error: unknown) => {
        if (error instanceof CallError && error.code === CODE.unimplemented) return undefined;
        throw error;
      }),
      events > 0 ? recent.read(events) : undefined,
      loaded,
    ]);
    const list = members.members ?? [];
    const nameOf = (id: string | undefined) => list.find(({ ID }) => ID === id)?.name ?? '';
    cluster.value = {
      name: nameOf(status.member),
      leader: nameOf(status.leader),
      members: list.map(({ name = '' }) => name),
      revision: status.revision,
    };
    local.value = rendered;
    changes.value = recent.list;
    now.value = hostTime();
  }
}

async function memberStatus() {
  const { header, leader } = await call<StatusResponse>('/maintenance/status');
  return { revision: number(header?.revision), leader, member: header?.member_id };
}
