import { type Backoff, backoffMs, isBug } from '../../lib/index.ts';
import { logUnexpected, sleep } from '../../lib/io/index.ts';
import type { RolloutReport, SlotOutcome } from '../../render/index.ts';
import { withoutSuffix } from '../hosts/host-pattern.ts';
import { renewLease } from '../leases/lease.ts';
import type { AdmittedChange } from './admission.ts';
import { type Attempt, isSameTester, type Tester } from './record.ts';
import { afterOutcome, afterRecovery } from './results.ts';
import type { RolloutStore, RolloutView, SlotDeps } from './store.ts';

const BACKOFF: Backoff = { initialMs: 1_000, maxMs: 10_000 };
/** Conflicts are retried at once this many times, since the other hosts wait for the slot. */
const MAX_CONFLICTS = 5;

/**
 * Writes what the reports of one service mean for its rollout, and retries until that is done. A slot is released only
 * after its outcome is in the record, so no other host gets it after a failure.
 */
export class ReportWriter {
  readonly #store: RolloutStore;
  readonly #name: () => string;
  readonly #deps: SlotDeps;
  #change: AdmittedChange | undefined;
  /** The newest report, and the outcome of that or an earlier one, until they are written. */
  #report: RolloutReport | undefined;
  #outcome: SlotOutcome | undefined;
  /** Until the record has shown otherwise, it may be halted at this host, which the next report could end. */
  #mayBeHalted = true;
  #writing: Promise<void> | undefined;
  #backoff = new AbortController();
  #isClosed = false;

  constructor(store: RolloutStore, name: () => string, deps: SlotDeps) {
    this.#store = store;
    this.#name = name;
    this.#deps = deps;
  }

  /** Whether the outcome of the last slot isn't recorded yet. */
  get isReleasing(): boolean {
    return this.#outcome !== undefined;
  }

  onBegan(change: AdmittedChange): void {
    this.#change = change;
  }

  /** Never rejects. */
  async write(report: RolloutReport): Promise<void> {
    this.#outcome ??= report.outcome;
    if (this.#outcome === undefined && !this.#mayBeHalted) return;
    this.#report = report;
    if (report.outcome !== undefined) this.#backoff.abort();
    this.#writing ??= this.#run();
    await this.#writing;
  }

  /** Resolves when all reports so far are written. */
  async flush(): Promise<void> {
    await this.#writing;
  }

  /** Resolves after a last attempt. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#backoff.abort();
    await this.#writing;
  }

  async #run(): Promise<void> {
    const { api, clock, random, log } = this.#deps;
    for (let failures = 0; this.#report !== undefined;) {
      const [report, isLast] = [this.#report, this.#isClosed];
      this.#backoff = new AbortController();
      const isWritten = await this.#attempt(report).catch((error: unknown) => {
        if (isBug(error)) logUnexpected(log, "the result of a rollout can't be reported", error);
        return false;
      });
      if (isWritten && this.#report === report) this.#report = undefined;
      if (isWritten) continue;
      if (isLast) break;
      // A store that is full rejects the halt, but renews leases. That keeps the next host waiting.
      if (this.#outcome?.type === 'failed' && this.#change !== undefined)
        await renewLease(api, this.#change.slot.lease).catch(() => undefined);
      await sleep(clock, backoffMs(failures++, BACKOFF, random), this.#backoff.signal);
    }
    this.#writing = undefined;
  }

  /** Returns false if it has to be repeated. */
  async #attempt(report: RolloutReport): Promise<boolean> {
    const outcome = this.#outcome;
    const self = { host: this.#name(), service: report.service };
    for (let conflicts = 0; conflicts < MAX_CONFLICTS; conflicts++) {
      const view = await this.#store.read(self.host);
      const change = outcome && (this.#change ?? this.#fromEarlierProcess(view, self));
      // Don't end an earlier process's change while another process uses this host's name: this host's disk may have
      // been copied from a host that is still changing.
      if (change !== undefined && this.#change === undefined && view.isNameTaken) return false;
      let { record } = view;
      if (outcome !== undefined && (change !== undefined || !view.isNameTaken))
        record = afterOutcome(
          record,
          change?.tester ?? self,
          change && inHistory(change.attempt, view),
          outcome,
        );
      if (outcome?.type !== 'failed' && !view.isNameTaken && report.revision <= view.storeRevision)
        record = afterRecovery(record, self, report);
      const isChanged = JSON.stringify(record) !== JSON.stringify(view.record);
      if (isChanged && !(await this.#store.write(view, record))) continue;

      const failure = record.phase.state === 'halted' ? record.phase.failure : undefined;
      const wanted = (tester: Tester): Tester => ({ ...tester, host: withoutSuffix(tester.host) });
      this.#mayBeHalted = failure !== undefined && isSameTester(wanted(failure), wanted(self));
      if (outcome !== undefined) {
        await change?.slot.release();
        this.#change = this.#outcome = undefined;
      }
      // After a reboot, a host has to wait for its own name.
      return !this.#mayBeHalted || (failure?.host === self.host && !view.isNameTaken);
    }
    return false;
  }

  #fromEarlierProcess({ holders }: RolloutView, self: Tester): AdmittedChange | undefined {
    const { lease = 0n, attempt } =
      holders.find((holder) => holder.attempt && isSameTester(holder, self)) ?? {};
    // If this fails, the slot expires.
    const release = async (): Promise<void> => {
      await this.#deps.api.leaseRevoke({ ID: lease }).catch(() => undefined);
    };
    return attempt && { slot: { lease, release }, tester: self, attempt };
  }
}

/** Drops the revisions of an attempt if a restore has lost them. A record with such revisions would be ignored. */
function inHistory(attempt: Attempt, { storeRevision }: RolloutView): Attempt {
  return attempt.observedRevision <= storeRevision
    ? attempt
    : { ...attempt, revision: 0, observedRevision: 0, previous: undefined };
}
