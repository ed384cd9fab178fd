import { codeOf } from '../../lib/index.ts';
import { type Clock, sleep } from '../../lib/io/index.ts';
import { plural, printableLine, truncated } from '../../lib/text/index.ts';
import type { Reason, StaleList } from '../../proto/generated/render.ts';
import { encodeReason } from '../../render/index.ts';
import { type Entry, type FleetApi, withPrefix } from '../api.ts';
import { LIST_SYNCS_PREFIX } from '../keys.ts';
import { type FollowDeps, follow } from '../records/follow.ts';
import { readingPrivateTexts } from '../records/private-texts.ts';
import { type FollowedPrefix, listFollowed, STALE_AFTER_MS } from './records.ts';

const MAX_LISTS = 100;
const MAX_NAMED_LIST_SYNCS = 2;
const MAX_PREFIX_LENGTH = 200;
/** How often the listener is told that the lists have aged. */
const AGING_MS = 30_000;

interface StaleListsOptions {
  readonly store: { open(): Promise<(FollowDeps & { readonly api: FleetApi }) | undefined> };
  readonly clock: Clock;
  /** See `NextStep.store_flags` in render.proto. */
  readonly storeFlags: readonly string[];
  /** Whether the daemon's user needs no access to confetd's keys, so that a denied read isn't repeated. */
  readonly mayBeDenied: boolean;
  readonly onChange: () => void;
}

/** Watches the list syncs' records for a daemon's status. Ages come from this host's monotonic clock alone. */
export class StaleLists {
  readonly #options: StaleListsOptions;
  readonly #closed = new AbortController();
  #stale = new Map<string, FollowedPrefix & { readonly noticedAtMs: number }>();
  #aging = new AbortController();
  #hasStarted = false;

  constructor(options: StaleListsOptions) {
    this.#options = options;
  }

  /** Only the first call has an effect. Never rejects. */
  async start(): Promise<void> {
    if (this.#hasStarted) return;
    this.#hasStarted = true;
    const { store, mayBeDenied } = this.#options;
    const deps = await store.open();
    if (deps === undefined) return;
    await follow(
      withPrefix(LIST_SYNCS_PREFIX),
      {
        update: (entries) => this.#update(entries.values()),
        interrupted: (error) => {
          if (!mayBeDenied || codeOf(error) !== 'permission_denied') return;
          this.#update([]);
          this.#closed.abort();
        },
      },
      { ...deps, api: readingPrivateTexts(deps.api) },
      this.#closed.signal,
    );
  }

  list(): StaleList[] {
    const { clock, storeFlags } = this.#options;
    const nowMs = clock.monotonicMs();
    return [...this.#stale.values()].map((followed) => {
      const prefix = printableLine(truncated(followed.path, MAX_PREFIX_LENGTH));
      const ageSeconds = Math.round((nowMs - followed.noticedAtMs + STALE_AFTER_MS) / 1_000);
      return { prefix, ageSeconds, reason: explain(prefix, ageSeconds, followed, storeFlags) };
    });
  }

  close(): Promise<void> {
    this.#closed.abort();
    this.#aging.abort();
    return Promise.resolve();
  }

  #update(entries: Iterable<Entry>): void {
    const { clock, onChange } = this.#options;
    const previous = this.#stale;
    const stale = listFollowed(entries).filter(({ isStale }) => isStale);
    this.#stale = new Map(
      stale.slice(0, MAX_LISTS).map((followed) => {
        const noticedAtMs = previous.get(followed.path)?.noticedAtMs ?? clock.monotonicMs();
        return [followed.path, { ...followed, noticedAtMs }];
      }),
    );
    if (stale.length === 0) this.#aging.abort();
    else if (previous.size === 0) void this.#announceAging();
    if (previous.size + stale.length > 0) onChange();
  }

  async #announceAging(): Promise<void> {
    const { clock, onChange } = this.#options;
    this.#aging = new AbortController();
    const { signal } = this.#aging;
    for (await sleep(clock, AGING_MS, signal); !signal.aborted; await sleep(clock, AGING_MS, signal))
      onChange();
  }
}

function explain(
  prefix: string,
  ageSeconds: number,
  { listSync, running }: FollowedPrefix,
  storeFlags: readonly string[],
): Reason {
  const list = { item: prefix, age: roundedDown(ageSeconds) };
  const situation = { dest: '', storeFlags };
  if (running.length === 0)
    return encodeReason({ code: 'ListSyncGone', ...list, listSync: listSync.by }, situation);
  const causes = new Set(
    running.map(({ by, problem }) => `list sync ${by}: ${problem ?? 'no recent report'}`),
  );
  const detail = [...causes].sort().slice(0, MAX_NAMED_LIST_SYNCS).join('; ');
  return encodeReason({ code: 'ListSyncFailing', ...list, detail }, situation);
}

/** Each host writes its report again when this text changes, so the steps grow with the age. */
function roundedDown(seconds: number): string {
  const minutes = Math.floor(seconds / 60);
  if (minutes === 0) return plural(STALE_AFTER_MS / 1_000, 'second');
  if (minutes >= 60) return plural(Math.floor(minutes / 60), 'hour');
  return plural(minutes < 10 ? minutes : minutes - (minutes % 10), 'minute');
}
