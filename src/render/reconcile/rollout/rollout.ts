import { isDeepStrictEqual } from 'node:util';
import { type Log, unlessAborted } from '../../../lib/io/index.ts';
import type { Rollout } from '../../confdir/index.ts';
import type { Expansion, ManagedFile } from '../../desired/index.ts';
import {
  describeReason,
  destsOf,
  isLeftover,
  type Policy,
  type Reason,
  type Reload,
  type RenderOptions,
  type Result,
  stateOf,
} from '../../model/index.ts';
import { type GroupFiles, groupKeyOf } from '../group-files.ts';
import type { FileReport } from '../reports.ts';
import { type EarlierKeys, type EarlierKeysDeps, loadEarlierKeys } from './earlier-keys.ts';
import type { Digests, RolloutSlots, SlotDecision, SlotOutcome, SlotRequest } from './rollout-slots.ts';
import {
  digestsOf,
  isWaiting,
  type PlannedChange,
  slotOutcome,
  slotRequest,
  swapWithinMs,
  withUndos,
} from './slot-request.ts';

export interface GroupRolloutDeps extends EarlierKeysDeps {
  /** Undefined if other hosts can't be asked. */
  readonly slots: RolloutSlots | undefined;
  readonly log: Log;
  readonly expansion: Pick<Expansion, 'parents' | 'changedRevision'>;
  readonly policy: Pick<Policy, 'joinsRollouts' | 'isDaemon'>;
  readonly options: Pick<RenderOptions, 'isEphemeral'>;
}

/** The Clock.monotonicMs() by which the swap must begin, or why the change has to wait. */
export type Admission =
  { readonly deadlineMs: number } | { readonly reason: Reason; readonly retryInMs: number };

/**
 * The part that the running reconcile has in the rollout. The usual way is `None` → `Asking` → `Changing` (it has a
 * slot) → `Ended` → `None`, where the last step reports the outcome and so releases the slot. A reconcile that gets no
 * slot ends in `Asking`. One that recovers a journal begins with `Changing`.
 */
type Turn =
  | { readonly is: 'None' }
  /** The reconcile has asked for a slot for these files. */
  | { readonly is: 'Asking'; readonly files: readonly ManagedFile[] }
  | { readonly is: 'Changing'; readonly rollout: string; readonly dests: ReadonlySet<string> }
  | { readonly is: 'Ended'; readonly rollout: string; readonly outcome: SlotOutcome }
  /** The reconcile renders the last good revision, which needs no slot. */
  | { readonly is: 'Earlier'; readonly revision: number };

const NONE: Turn = { is: 'None' };
const NO_DEADLINE: Admission = { deadlineMs: Number.POSITIVE_INFINITY };
/** Minimum time between two attempts with the last good revision. */
const EARLIER_INTERVAL_MS = 20_000;

/** A reload group's part in its rollout. The protocol between hosts is in fleet/. */
export class GroupRollout {
  readonly #key: string;
  readonly #managedFiles: GroupFiles;
  readonly #deps: GroupRolloutDeps;
  #turn = NONE;
  /**
   * The keys of the last good revision, for the next reconcile. A new host that gets no slot renders those, so that its
   * service has files that are known to work. They are dropped if the templates or definitions no longer have the
   * `digests` that the rollout was asked about.
   */
  #earlier: { readonly keys: EarlierKeys; readonly digests: Digests } | undefined;
  /** When the last good revision was last tried, and why that has failed. */
  #lastEarlier: { readonly atMs: number; readonly problem: string | undefined } | undefined;
  #goodRevision: number | undefined;

  constructor(key: string, managedFiles: GroupFiles, deps: GroupRolloutDeps) {
    this.#key = key;
    this.#managedFiles = managedFiles;
    this.#deps = deps;
  }

  /** Undefined if the group takes part in none, or if other hosts can't be asked. */
  get settings(): Rollout | undefined {
    return (
      this.#deps.slots && this.#managedFiles.resources.find(({ rollout }) => rollout !== undefined)?.rollout
    );
  }

  /** The last good revision, if this process has brought all files to it. */
  get goodRevision(): number | undefined {
    return this.#goodRevision;
  }

  /** Whether the running reconcile has to call {@link admit} before it changes a file. */
  get needsSlot(): boolean {
    return this.settings !== undefined && !this.isEarlier;
  }

  /** Whether the reconcile renders the last good revision. Its results then say nothing about the current keys. */
  get isEarlier(): boolean {
    return this.#turn.is === 'Earlier';
  }

  /** The files to try again when the rollout may give another answer. */
  get waitingFiles(): readonly ManagedFile[] {
    const asking = this.#turn.is === 'Asking' ? this.#turn.files : [];
    return [...new Set([...asking, ...[...this.#managedFiles].filter(isWaiting)])];
  }

  /** Called before the evaluation. Returns the keys and files that take the place of the current ones, if there are any. */
  takeEarlier(): EarlierKeys | undefined {
    const earlier = this.#earlier;
    this.#earlier = undefined;
    if (earlier === undefined || !isDeepStrictEqual(earlier.digests, digestsOf(this.#managedFiles)))
      return undefined;
    const { snapshot, files } = earlier.keys;
    this.#turn = { is: 'Earlier', revision: snapshot.keys.revision };
    // A file in place that matches the current keys has nothing to go back from.
    const isCurrent = ({ finished, reason, deferral }: ManagedFile): boolean =>
      finished !== undefined && (reason ?? deferral) === undefined;
    const isNeeded = (file: ManagedFile): boolean =>
      this.#managedFiles.get(file.dest) === file && !isCurrent(file);
    return { snapshot, files: files.filter(isNeeded) };
  }

  /** Asks the rollout for a slot. */
  async admit(change: PlannedChange): Promise<Admission> {
    const { clock, slots, stopping, expansion, policy } = this.#deps;
    const { settings } = this;
    if (settings === undefined || slots === undefined) return NO_DEADLINE;

    const rollout = settings.name;
    const files = change.changes.map(({ file }) => file);
    const isReadOnly = !policy.joinsRollouts;
    const request = {
      ...slotRequest(settings, this.#managedFiles, change, expansion),
      service: this.#key,
      isReadOnly,
      // A one-shot run can't wait, so it gets the last good revision whatever an earlier run has left.
      ...(!policy.isDaemon && { isNew: this.#goodRevision === undefined }),
    };
    const deadlineMs = clock.monotonicMs() + swapWithinMs(this.#managedFiles.resources);
    this.#turn = { is: 'Asking', files };
    const decision = await unlessAborted(slots.acquire(request), stopping);
    // The decision is undefined if confetd has begun to stop. The caller then drops the batch.
    if (decision !== undefined && decision.status !== 'granted') return this.#deny(decision, request);
    this.#turn = { is: 'Changing', rollout, dests: new Set(destsOf(files)) };
    return isReadOnly ? NO_DEADLINE : { deadlineMs };
  }

  /** The journal of an earlier process has these changes, so that process may have had a slot. */
  onRecovered(dests: readonly string[]): void {
    const rollout = this.settings?.name;
    if (rollout !== undefined) this.#turn = { is: 'Changing', rollout, dests: new Set(dests) };
  }

  /** Takes the results of a reconcile. It must not be called if the journal, and so the slot, is left to the next process. */
  onEnded(results: readonly Result[], reload: Reload | undefined): void {
    const turn = this.#turn;
    if (turn.is === 'Changing') {
      const own = results.filter(({ dest }) => turn.dests.has(dest));
      const outcome = slotOutcome(own, reload, this.#deps.options.isEphemeral === true);
      this.#turn = { is: 'Ended', rollout: turn.rollout, outcome };
    } else if (turn.is === 'Earlier') this.#onEarlierEnded(turn.revision, results);
  }

  /**
   * Tells the rollout about a reconcile whose files have their results. `revision` is that of its keys; undefined if it
   * has rendered nothing, or only a part of a scan.
   */
  report(files: readonly FileReport[], revision: number | undefined): void {
    const turn = this.#turn;
    this.#turn = NONE;
    const hasNews = revision !== undefined && turn.is !== 'Earlier';
    const rollout = turn.is === 'Ended' ? turn.rollout : hasNews ? this.settings?.name : undefined;
    if (rollout === undefined || !this.#deps.policy.joinsRollouts) return;
    // A file that was left behind never gets a revision.
    const managedFiles = [...this.#managedFiles].filter(({ reason }) => !isLeftover(reason));
    const written = new Set(files.flatMap(({ file, result }) => (result.type === 'written' ? file : [])));
    const isBehind = (file: ManagedFile): boolean =>
      file.finished === undefined ||
      (file.reason ?? file.deferral ?? file.reloadFailure) !== undefined ||
      (file.isDirty && !written.has(file));
    void this.#deps.slots?.report({
      rollout,
      service: this.#key,
      outcome: turn.is === 'Ended' ? withUndos(turn.outcome, this.#managedFiles) : undefined,
      isWaiting: managedFiles.some(isWaiting),
      revision: revision ?? 0,
      behind: destsOf(managedFiles.filter(isBehind)),
      ...digestsOf(managedFiles),
    });
  }

  async #deny(
    decision: Exclude<SlotDecision, { status: 'granted' }>,
    request: SlotRequest,
  ): Promise<Admission> {
    const { goodRevision, retryMs: retryInMs } = decision;
    if (goodRevision !== undefined) await this.#prepareEarlier(goodRevision, request);
    // The last good revision has been loaded, and the next reconcile renders it at once.
    if (this.#earlier !== undefined) return { reason: { code: 'Applying' }, retryInMs: 0 };
    const problem = goodRevision === undefined ? undefined : this.#lastEarlier?.problem;
    const detail =
      problem && `this host is new, and can't use the last good revision ${goodRevision} (${problem})`;
    const reason: Reason =
      decision.status === 'pending'
        ? { code: 'RolloutWait', rollout: request.rollout, detail: decision.reason }
        : { ...decision.reason, ...(detail && { detail: `${detail}: undo or correct the change` }) };
    return { reason, retryInMs };
  }

  async #prepareEarlier(revision: number, { templates, definitions }: Digests): Promise<void> {
    const { clock, expansion } = this.#deps;
    const atMs = clock.monotonicMs();
    if (this.#lastEarlier !== undefined && atMs - this.#lastEarlier.atMs < EARLIER_INTERVAL_MS) return;
    const parents = expansion.parents.filter((resource) => groupKeyOf(resource) === this.#key);
    const keys = await loadEarlierKeys(revision, [...this.#managedFiles], parents, this.#deps);
    this.#lastEarlier = { atMs, problem: typeof keys === 'string' ? keys : undefined };
    if (typeof keys !== 'string' && keys.files.length > 0)
      this.#earlier = { keys, digests: { templates, definitions } };
  }

  #onEarlierEnded(revision: number, results: readonly Result[]): void {
    const { clock, log } = this.#deps;
    if (results.length > 0 && results.every((result) => !('reason' in result))) this.#goodRevision = revision;
    for (const result of results) {
      const { dest } = result;
      const reason = 'reason' in result ? result.reason : undefined;
      if (result.type === 'written')
        log.info({ dest, revision }, `${dest} has the last good revision of its rollout, ${revision}`);
      if (reason === undefined || stateOf(reason) === 'Pending') continue;
      log.warn({ dest, revision }, `${dest}, at revision ${revision}: ${describeReason(reason, dest)}`);
      // The reason may quote the file, and who may see that is decided by the code of a status.
      this.#lastEarlier = { atMs: clock.monotonicMs(), problem: `${reason.code}: see its log` };
    }
  }
}
