import { type Clock, sleep, withTimeout } from '../../lib/io/index.ts';
import { truncated, withoutVolatile } from '../../lib/text/index.ts';
import type { Entry, FleetApi } from '../api.ts';
import { listSyncKey } from '../keys.ts';
import { grantAnonymous, OnDemandLease } from '../leases/lease.ts';
import type { ProcessLeases } from '../leases/process-leases.ts';
import { isWithheld } from '../records/private-texts.ts';
import { put } from '../records/single-key.ts';
import { CLAIM_TTL_MS } from './claim.ts';
import {
  CURRENT,
  FOLLOWED,
  forgetFollowed,
  type ListSync,
  type ListSyncProcess,
  MAX_PROBLEM_LENGTH,
  PROCESS,
  readFollowed,
  readListSyncKeys,
  STALE_AFTER_MS,
} from './records.ts';

const RENEWAL_MS = CLAIM_TTL_MS / 4;
const CLOSE_TIMEOUT_MS = 2_000;

interface ListSyncReporterDeps {
  readonly api: FleetApi;
  readonly leases: ProcessLeases;
  readonly clock: Clock;
  /** The lease of the list sync's keys; 0 for none. */
  readonly keyLease: bigint;
  /** Why this list sync doesn't keep the list current; undefined if it does. */
  readonly problem: () => string | undefined;
}

/** Publishes the state of one list sync, as records.ts describes. */
export class ListSyncReporter {
  readonly #listSync: ListSync;
  readonly #deps: ListSyncReporterDeps;
  readonly #processLease: OnDemandLease;
  readonly #currentLease: OnDemandLease;
  #wake = new AbortController();
  #wasWorking = false;
  /** What was last written as this process's record. On a store with users, the stored one lacks the problem's text. */
  #published = '';
  #isClosed = false;
  #done: Promise<void> | undefined;

  constructor(listSync: ListSync, deps: ListSyncReporterDeps) {
    this.#listSync = listSync;
    this.#deps = deps;
    this.#processLease = new OnDemandLease(CLAIM_TTL_MS / 1_000, deps);
    this.#currentLease = new OnDemandLease(STALE_AFTER_MS / 1_000, deps, grantAnonymous);
  }

  /** Resolves after the first attempt to publish. Never rejects. */
  async start(): Promise<void> {
    const first = this.#tryToPublish();
    this.#done = first.then(() => this.#keepPublishing());
    await first;
  }

  /** Publishes at once if a problem has begun or ended. A mere change of its text waits for the next renewal. */
  changed(): void {
    if ((this.#deps.problem() === undefined) !== this.#wasWorking) this.#wake.abort();
  }

  /** After a clean stop of its last list sync, a prefix needs none. Returns whether the store has been told. */
  async close({ isClean }: { readonly isClean: boolean }): Promise<boolean> {
    const { api, leases, clock } = this.#deps;
    const { prefix } = this.#listSync;
    this.#isClosed = true;
    this.#wake.abort();
    const leave = async (): Promise<boolean> => {
      await this.#done;
      // In this order, one of two list syncs that stop together sees that it is the last.
      if (await this.#processLease.renew()) await this.#processLease.revoke();
      const followed = isClean ? await readFollowed(api, prefix) : undefined;
      if (followed?.running.every(({ lease }) => leases.holder(lease) === undefined))
        await forgetFollowed(api, prefix);
      return true;
    };
    return (await withTimeout(clock, CLOSE_TIMEOUT_MS, leave()).catch(() => false)) === true;
  }

  async #keepPublishing(): Promise<void> {
    for (;;) {
      await sleep(this.#deps.clock, RENEWAL_MS, this.#wake.signal);
      if (this.#isClosed) return;
      this.#wake = new AbortController();
      await this.#tryToPublish();
    }
  }

  /** The list sync's claim and its writes meet the same errors of the store, and report them. */
  async #tryToPublish(): Promise<void> {
    await this.#publish().catch(() => undefined);
  }

  /** Renews the leases, and writes those records that differ from the store's. */
  async #publish(): Promise<void> {
    const { api, keyLease } = this.#deps;
    const { by, prefix } = this.#listSync;
    const directory = listSyncKey(prefix);
    const problem = this.#deps.problem();
    this.#wasWorking = problem === undefined;

    const lease = await this.#processLease.renewOrAcquire();
    const own: ListSyncProcess = { by, problem: problem && truncated(problem, MAX_PROBLEM_LENGTH) };
    const process = { key: directory + PROCESS + lease.toString(16), value: JSON.stringify(own), lease };
    const wanted = [process];
    const stored = new Map((await readListSyncKeys(api, prefix)).map((entry) => [entry.key, entry]));
    const previous = stored.get(process.key);
    if (previous && isWithheld(previous.value))
      stored.set(process.key, { ...previous, value: this.#published });
    // Only a new prefix gets time for its first list, so a list sync that keeps crashing hides nothing.
    if (problem === undefined || !stored.has(directory + FOLLOWED))
      wanted.push(
        { key: directory + CURRENT, value: '', lease: await this.#currentLease.renewOrAcquire() },
        { key: directory + FOLLOWED, value: JSON.stringify(this.#listSync), lease: keyLease },
      );
    const success = wanted.filter((record) => !isEquivalent(record, stored.get(record.key))).map(put);
    if (success.length > 0) await api.txn({ compare: [], success, failure: [] });
    this.#published = process.value;
  }
}

function isEquivalent({ value, lease }: Pick<Entry, 'value' | 'lease'>, stored: Entry | undefined): boolean {
  return stored?.lease === lease && withoutVolatile(stored.value) === withoutVolatile(value);
}
