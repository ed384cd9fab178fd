import { isDeepStrictEqual } from 'node:util';
import type { LineCounts } from '../../../proto/generated/render.js';
import { inSubtrees } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Dependencies, Template } from '../../template/index.js';
import { LookupCache } from '../../template/index.js';
import type { Reason, Warning } from '../core/reasons.js';
import { type State, stateOf } from '../core/status.js';
import type { KeysChanged, Range } from '../keys/changes.js';
import { Due, type Trigger } from './due.js';
import type { Excerpt } from './excerpt.js';
import { History } from './history.js';
import { Inputs } from './inputs.js';
import type { DestinationState, Stamp } from './record.js';

/** The subject of a warning. */
export type Subject =
  | 'owner'
  | 'keys'
  | 'backup'
  | 'drift'
  | 'unsteady'
  | 'skipped keys'
  | 'unused keys'
  | 'absent keys'
  | 'retained keys';

/** A destination: its resource, and its current state. */
export class Target {
  resource: Resource;
  template: Template | undefined;
  /** Set if the saved state can't be read. The age of the file is then unknown, so it is left alone. */
  stateError: string | undefined;
  /** Why there is no template. */
  templateError: string | undefined;
  state: DestinationState;

  /** What the last render looked up; undefined if any change may matter. */
  dependencies: Dependencies | undefined;
  /** A render with lookups is running. Until it ends, every change of the resource's keys counts. */
  rendering = false;
  /**
   * Why the keys hold the file. `behind`: they are older than the file, so any new revision may end the hold. `too
   * few`: fewer than min_entries. `none`: there are no keys, and no evidence that there ever were any. Any key may
   * end the last two.
   */
  heldByKeys: 'behind' | 'too few' | 'none' | undefined;
  /** The entries of `keys` that have had keys in this process. */
  readonly usedSubtrees = new Set<string>();
  /** The entries of `keys` about which there is a warning. */
  suspectEntries: Readonly<Record<'unused' | 'absent', readonly string[]>> = { unused: [], absent: [] };
  /** The `Mirror.epoch` to which `state.populated` belongs; undefined if it is from an earlier process. */
  epoch: number | undefined;
  /** The existing file is the last valid one, even if it isn't in sync, so a service may start with it. */
  present = false;
  /** The resource or its template has changed since the file was last in sync. */
  isRenewed = false;
  /** The last new content that its service hasn't refused, if there was one in this process. */
  taken: Buffer | undefined;
  /** Whether contents that the service has refused are tried again: an operator or another file may cause that. */
  triesRefused: 'no' | 'after rest' | 'now' = 'no';
  stamp: Stamp | undefined;
  /** What the last render read apart from keys. */
  inputs = new Inputs();
  /** Renders in a row whose text was new only because of what they looked up. */
  unsteady = 0;
  readonly answers = new LookupCache();

  /** The command that is running for the file. `sinceMs` is in terms of Clock.monotonicMs(). */
  command: { readonly kind: 'check' | 'verify' | 'reload'; readonly sinceMs: number } | undefined;

  /** At least one pass has ended. */
  tried = false;
  /** Why the last pass that came to a result didn't bring the file up to date; undefined if it did. */
  reason: Reason | undefined;
  /** What the next result waits for, if the last one no longer counts. */
  waitsFor: Reason | undefined = { code: 'Applying' };
  /** The revision of the newest applied render. */
  appliedRevision = 0;
  /** The file is known to have matched the keys up to this revision, although it was rendered earlier. */
  matchedRevision = 0;
  renders = 0;
  /** Total time spent rendering. */
  renderMs = 0;
  swaps = 0;
  drifts = 0;
  reloads = 0;
  failedReloads = 0;
  /** Unix milliseconds of the last swap; 0 if there was none in this process. */
  swappedAtMs = 0;
  /** The size of the last change, written or not; undefined if there was none, or the file is too large. */
  lines: LineCounts | undefined;
  /** What the last change was, written or not; undefined if there was none, or it is too large. */
  excerpt: Excerpt | undefined;
  /** Whether any version of the file may have contained more than keys, such as variables of the host. */
  isPrivate = false;
  /** The version of the file if the last pass left it in sync, or as somebody had edited it; otherwise undefined. */
  fileVersion: string | undefined;
  /** Identifies the manual edit that was counted last, if the file is left as it is. */
  reportedDrift = '';
  /** Times of the latest repairs of manual edits, in terms of Clock.monotonicMs(). */
  repairsAtMs: readonly number[] = [];
  /** Failed passes in a row, and since startup. */
  failures = 0;
  failedPasses = 0;
  /** Unix milliseconds at which a pass last left the file in sync with the keys; 0 if none has. */
  succeededAtMs = 0;
  readonly history = new History();
  /**
   * Set while its reload is postponed: the first revision that stays unsettled until the reload, or Infinity if there
   * is none.
   */
  unreloadedFrom: number | undefined;

  readonly #warnings = new Map<Subject, Warning>();
  #due = new Due();
  #inPass: Due | undefined;
  #free: Promise<void> = Promise.resolve();

  constructor(resource: Resource, state: DestinationState) {
    this.resource = resource;
    this.state = state;
    // A swap that had begun may have completed, so the next render is compared with its text.
    this.stamp = state.swap ?? state.applied;
  }

  /** The state in which its passes have left the file. Its status also considers what is still to be done. */
  get phase(): State {
    return stateOf(this.waitsFor ?? this.reason);
  }

  /** The first revision whose effect isn't settled yet; undefined if all are. */
  get unsettledFrom(): number | undefined {
    return this.#inPass?.range?.from ?? this.#due.range?.from;
  }

  /** The lookups that decide whether a change matters; undefined if any change of the resource's keys does. */
  get relevantLookups(): Dependencies | undefined {
    const isHeld = this.heldByKeys === 'too few' || this.heldByKeys === 'none';
    return this.rendering || isHeld ? undefined : this.dependencies;
  }

  /** Records the changed keys that the file depends on. Returns false if there are none. */
  touch(keys: KeysChanged): boolean {
    const names: string[] = [];
    for (const name of keys.names ?? []) if (this.#touchedBy(name)) names.push(name);
    if (names.length === 0) return false;
    if (this.phase === 'UpToDate' && this.unsettledFrom === undefined)
      this.matchedRevision = keys.range.from - 1;
    this.#due.change(keys, names);
    return true;
  }

  /** Requires a pass for these revisions, even if nothing changed for the file. Call it through `Targets.settle`. */
  settle(range: Range): void {
    this.#due.settle(range);
  }

  /** Records why the next pass runs. A changed key takes precedence. */
  because(trigger: Trigger): void {
    if (trigger === 'reconcile' || trigger === 'retry') this.answers.clear();
    const isWeak = trigger === 'reconcile' || trigger === 'resume';
    if (trigger !== 'change' && !(isWeak && this.#due.trigger !== undefined)) this.#due.trigger = trigger;
  }

  /** Begins a pass, and returns everything that has accumulated. `beganAtMs` is in terms of Clock.monotonicMs(). */
  begin(beganAtMs: number): Due {
    const due = this.#due;
    due.beganAtMs = beganAtMs;
    if (due.cause !== undefined) due.trigger = 'change';
    else if (!this.tried) due.trigger = 'start';
    else due.trigger ??= due.range === undefined ? 'group' : 'keys';
    if (this.#mayHaveNewInputs(due.trigger)) this.inputs.timeout = undefined;
    this.#inPass = due;
    this.#due = new Due();
    return due;
  }

  end(): void {
    this.#inPass = undefined;
  }

  /** Ends a pass that was postponed: everything that has accumulated is left to the next one. */
  postpone(): void {
    this.#inPass?.join(this.#due);
    this.#due = this.#inPass ?? this.#due;
    this.#inPass = undefined;
  }

  /** Its item is gone, and nothing is left to do for the file. */
  get isRemoved(): boolean {
    const { swap, reload } = this.state;
    return (
      this.resource.absent &&
      this.tried &&
      this.phase === 'UpToDate' &&
      swap === undefined &&
      reload === 'none'
    );
  }

  /** Problems that don't prevent the file from being rendered. */
  get warnings(): readonly Warning[] {
    return [...this.#warnings.values()];
  }

  /** Sets the warning on a subject, or clears it. Returns whether it changed. */
  warn(subject: Subject, warning: Warning | undefined): boolean {
    const isChanged = !isDeepStrictEqual(this.#warnings.get(subject), warning);
    if (warning === undefined) this.#warnings.delete(subject);
    else this.#warnings.set(subject, warning);
    return isChanged;
  }

  /**
   * The next pass accepts the source as it is, whatever the file was made from, and even if there are no keys for it.
   */
  acceptSource(): void {
    this.heldByKeys = undefined;
    this.state.accepted = true;
    this.state.lostRevision = false;
    this.state.lostKeys = false;
    this.isRenewed = false;
    this.state.origin = '';
    if (this.state.swap !== undefined) this.state.swap = { ...this.state.swap, origin: '' };
    this.stamp = undefined;
  }

  /** Waits until no other reload group works on the file, and locks it until the returned function is called. */
  async acquire(): Promise<() => void> {
    const before = this.#free;
    let release = (): void => {};
    this.#free = new Promise((resolve) => {
      release = resolve;
    });
    await before;
    return release;
  }

  #mayHaveNewInputs(trigger: Trigger): boolean {
    // Nothing reports that the result of a lookup has changed.
    if (trigger === 'reconcile') return this.inputs.lookups.length > 0;
    return trigger !== 'group' && trigger !== 'pause' && trigger !== 'resume';
  }

  #touchedBy(name: string): boolean {
    return this.relevantLookups?.isAffectedBy(name) ?? inSubtrees(this.resource.subtrees, name);
  }
}

/** Everything that a resource says, except for its position. */
export function fingerprint(resource: Resource): string {
  return JSON.stringify({ ...resource, position: undefined });
}
