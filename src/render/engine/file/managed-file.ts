import { isDeepStrictEqual } from 'node:util';
import { commandText } from '../../../lib/subprocess/index.js';
import { inSubtrees } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import type { Dependencies } from '../../template/index.js';
import type { NotInForceReason, Reason, Warning } from '../core/reasons.js';
import { DriftTracker } from '../desired/drift.js';
import { FileRenderer, type FileRendererDeps } from '../desired/file-renderer.js';
import { KeyGuard, type KeyGuardDeps, scopeOf } from '../desired/key-guard.js';
import { DUE } from '../disk/record.js';
import type { StoredRecord } from '../disk/records.js';
import type { KeysChanged } from '../keys/changes.js';
import type { Definition } from './definition.js';
import { type Dirty, dirtyFrom, merge } from './dirty.js';
import { History } from './history.js';

/** A reload that was interrupted this often may be what ends confetd, and waits until the file or its command changes. */
const MAX_INTERRUPTIONS = 2;

/** The state of a file after its last reconcile. */
export type Condition =
  /** `revision` is the newest at which the file is known to have matched the keys. */
  | { readonly is: 'UpToDate'; readonly revision: number }
  /** `isUsable`: a file exists, and is the last valid one, so a service may start with it. */
  | {
      readonly is: 'Outdated';
      readonly reason: Reason;
      readonly revision: number;
      readonly isUsable: boolean;
    };

/** The subject of a warning. A file has at most one on each. */
export type Subject =
  | 'owner'
  | 'backup'
  | 'drift'
  | 'nondeterminism'
  | `${'deleted' | 'skipped' | 'unused' | 'absent' | 'retained'} keys`;

/** A destination that confetd keeps up to date. Only the reload group that it belongs to works on it. */
export class ManagedFile {
  readonly record: StoredRecord;
  readonly renderer: FileRenderer;
  readonly guard: KeyGuard;
  readonly drift = new DriftTracker();
  readonly history = new History();
  condition: Condition = { is: 'Outdated', reason: { code: 'Applying' }, revision: 0, isUsable: false };
  /** The content that its service has loaded last in this process. Somebody may have edited the file since. */
  loadedContent: Buffer | undefined;
  #definition: Definition;
  #dirty: Dirty = {};
  /** What the running reconcile has taken from `#dirty`. */
  #taken: Dirty | undefined;
  /** Which keys may change the result of the last evaluation. Until one ends, all that the resource can see may. */
  #dependsOn: 'lookups' | 'subtrees' | 'revision' = 'subtrees';
  /** Its keys or its template have changed since the last render, so the next one may look up other keys. */
  #hasStaleLookups = false;
  readonly #warnings = new Map<Subject, Warning>();

  constructor(definition: Definition, record: StoredRecord, deps: FileRendererDeps & KeyGuardDeps) {
    const scope = record.value.applied?.scope;
    const isEdited =
      definition.isEditedOffline || (scope !== undefined && scope !== scopeOf(definition.resource));
    this.#definition = definition;
    this.record = record;
    this.guard = new KeyGuard(record, isEdited, deps);
    this.renderer = new FileRenderer({
      ...deps,
      onRendered: (durationMs) => {
        this.history.totals.renders++;
        this.history.totals.renderMs += durationMs;
        deps.onRendered(durationMs);
      },
    });
  }

  get definition(): Definition {
    return this.#definition;
  }

  get resource(): Resource {
    return this.#definition.resource;
  }

  get dest(): string {
    return this.record.dest;
  }

  /** Why the last reconcile hasn't brought it up to date; undefined if it has. */
  get reason(): Reason | undefined {
    return this.condition.is === 'Outdated' ? this.condition.reason : undefined;
  }

  get isUsable(): boolean {
    return this.condition.is === 'UpToDate' || this.condition.isUsable;
  }

  /** The first revision whose callers wait for this file; undefined if none do. */
  get pendingRevision(): number | undefined {
    return this.#taken?.range?.from ?? this.#dirty.range?.from;
  }

  /** The lookups that decide whether a change matters; undefined if any change of the resource's keys does. */
  get relevantLookups(): Dependencies | undefined {
    return this.#dependsOn === 'subtrees' ? undefined : this.renderer.dependencies;
  }

  /** Whether any new revision may release it, whatever keys that changes. */
  get awaitsRevision(): boolean {
    return this.#dependsOn === 'revision';
  }

  get isReloadExhausted(): boolean {
    const { dueReload } = this.record.value;
    return (
      dueReload !== undefined &&
      dueReload.interruptions >= MAX_INTERRUPTIONS &&
      dueReload.reloader === reloaderOf(this.resource)
    );
  }

  /** Why the file in place isn't loaded, if that has been tried. This is known across restarts. */
  get reloadFailure(): Reason | undefined {
    const isGivenUp = this.isReloadExhausted && this.history.running === undefined;
    return isGivenUp
      ? { code: 'ReloadInterrupted', isRepeated: true }
      : (this.record.value.dueReload?.failure ?? this.notInForce);
  }

  get notInForce(): NotInForceReason | undefined {
    const { notInForce } = this.record.value;
    const { service } = this.resource;
    return notInForce && service && { code: 'NotInForce', service: service.name, detail: notInForce.reason };
  }

  /** Its item is gone, and nothing is left to do for the file. */
  get isPruned(): boolean {
    const isDone = this.condition.is === 'UpToDate' && this.pendingRevision === undefined;
    return this.resource.absent && isDone && (this.record.value.dueReload ?? this.notInForce) === undefined;
  }

  get warnings(): readonly Warning[] {
    return [...this.#warnings.values()];
  }

  /** Must be called between two reconciles, so that each sees one version. */
  redefine(definition: Definition): void {
    this.#definition = definition;
    this.guard.onEdited();
    this.renderer.clearTimeout();
  }

  /** Sets the warning on a subject, or clears it. Returns whether it has changed. */
  setWarning(subject: Subject, warning: Warning | undefined): boolean {
    const isChanged = !isDeepStrictEqual(this.#warnings.get(subject), warning);
    if (warning === undefined) this.#warnings.delete(subject);
    else this.#warnings.set(subject, warning);
    return isChanged;
  }

  /** Shows the file as pending, whatever has been wrong with it. */
  setPending(reason: Reason = { code: 'Applying' }, isUsable = this.isUsable): void {
    this.condition = { is: 'Outdated', reason, revision: this.condition.revision, isUsable };
  }

  /** Counts an activation as interrupted until it has ended. */
  beginReload(): void {
    const reloader = reloaderOf(this.resource) ?? '';
    const due = this.record.value.dueReload ?? DUE;
    const interruptions = due.reloader === reloader ? due.interruptions + 1 : 1;
    this.record.update({ dueReload: { ...due, reloader, interruptions } });
  }

  /** Forgets the interruptions of a reload that is due, because the file has changed or an operator asks for it. */
  resetReload(): void {
    const { dueReload } = this.record.value;
    this.record.update({ dueReload: dueReload && { ...dueReload, interruptions: 0, reloader: '' } });
  }

  markDirty(dirty: Dirty): void {
    this.#dirty = merge(this.#dirty, dirty);
  }

  /** Marks the file dirty if it depends on one of the changed keys, and returns whether it does. */
  onKeysChanged(keys: KeysChanged, candidates: Iterable<string>): boolean {
    const lookups = this.relevantLookups;
    const names = [...candidates].filter(
      (name) => lookups?.isAffectedBy(name) ?? inSubtrees(this.resource.subtrees, name),
    );
    if (names.length === 0) return false;
    if (this.condition.is === 'UpToDate' && this.pendingRevision === undefined)
      this.condition = { is: 'UpToDate', revision: keys.range.from - 1 };
    this.markDirty(dirtyFrom(keys, names));
    return true;
  }

  /** Begins a reconcile, and returns everything that has accumulated. */
  take(): Dirty {
    const dirty = this.#dirty;
    let trigger = dirty.trigger ?? (dirty.range === undefined ? 'group' : 'keys');
    if (dirty.cause !== undefined) trigger = 'change';
    else if (this.history.isEmpty) trigger = 'start';
    if (dirty.trigger === 'resync' || dirty.trigger === 'retry') this.renderer.lookups.clear();
    // Nothing reports that the result of a lookup has changed.
    const mayDiffer =
      trigger === 'resync'
        ? this.renderer.inputs.lookups.length > 0
        : !['group', 'pause', 'resume'].includes(trigger);
    if (mayDiffer) this.renderer.clearTimeout();
    this.#taken = { ...dirty, trigger };
    this.#dirty = {};
    this.#dependsOn = 'subtrees';
    return this.#taken;
  }

  /** `reason` is what has ended the evaluation, if anything has. */
  onEvaluated(reason: Reason | undefined): void {
    const code = reason?.code;
    if (code === 'Paused') {
      this.onSkipped();
      return;
    }
    this.#hasStaleLookups = false;
    if (code === 'SourceBehind' || code === 'SourceChanged' || code === 'SourceCorrupt')
      this.#dependsOn = 'revision';
    else this.#dependsOn = code === 'TooFewKeys' || code === 'KeysMissing' ? 'subtrees' : 'lookups';
  }

  /** Takes the place of an evaluation, if the template hasn't been run. */
  onSkipped(): void {
    this.#hasStaleLookups ||= this.#taken?.cause !== undefined || this.#taken?.trigger === 'configuration';
    this.#dependsOn = this.#hasStaleLookups ? 'subtrees' : 'lookups';
  }

  /** Ends a reconcile. If it has deferred the file, what it had taken is left to the next one. */
  release(isDeferred: boolean): void {
    if (isDeferred && this.#taken !== undefined) this.#dirty = merge(this.#taken, this.#dirty);
    this.#taken = undefined;
  }
}

/** The name of the service, or the command, that reloads a file; undefined if nothing does. */
export function reloaderOf({ service, reloadCmd }: Resource): string | undefined {
  return service?.name ?? (reloadCmd === undefined ? undefined : commandText(reloadCmd));
}
