import { hash } from 'node:crypto';
import { ConfetdError } from '../../../lib/index.js';
import { type Clock, isLogged, type Log } from '../../../lib/io/index.js';
import type { Mirror } from '../../backends/index.js';
import { inRole, type Resource } from '../../confdir/index.js';
import { emptyOutput, modified, tooFewKeys } from '../core/guards.js';
import { type Reason, ReasonError, reasonOf } from '../core/reasons.js';
import { stateOf } from '../core/status.js';
import type { Change, Result } from '../core/types.js';
import { isDrift } from '../desired/drift.js';
import type { Rendered } from '../desired/file-renderer.js';
import { countKeys, entriesRead, type KeyLookups, scopeOf } from '../desired/key-guard.js';
import { type KeySnapshot, keysOf, retainedKeys } from '../desired/snapshot.js';
import { validate } from '../desired/validate.js';
import { keyCountOf } from '../desired/visible-keys.js';
import type { FileWriter } from '../disk/file-writer.js';
import {
  differences,
  type ObserveDeps,
  type Observed,
  observe,
  readDestination,
  reasonToKeep,
} from '../disk/observe.js';
import { DUE, type Version } from '../disk/record.js';
import { fingerprint } from '../file/definition.js';
import type { Dirty } from '../file/dirty.js';
import { type ManagedFile, reloaderOf } from '../file/managed-file.js';
import type { Desired, Replacement } from '../file/replacement.js';
import type { Mode, RenderOptions } from '../options.js';
import type { Sensitivity } from '../sensitive/sensitivity.js';
import type { Reporter } from '../status/reporter.js';
import type { Pauses } from './pauses.js';

/** `isUsable`: see `Condition`. */
export type Evaluated =
  | { readonly replacement: Replacement }
  | { readonly result: Result; readonly isUsable: boolean };

export interface EvaluatorDeps extends ObserveDeps {
  readonly clock: Clock;
  readonly log: Log;
  readonly writer: Pick<FileWriter, 'removeStale'>;
  readonly pauses: Pauses;
  readonly sensitivity: Sensitivity;
  readonly reporter: Reporter;
  readonly mode: Mode;
  readonly options: Pick<RenderOptions, 'strict' | 'syncOnly'>;
  readonly hasStateDirectory: boolean;
}

/** Renders files, compares them with their destinations, and applies the guards. It replaces no file. */
export class Evaluator {
  readonly #deps: EvaluatorDeps;
  /** The files that have been evaluated in this process. */
  readonly #visited = new WeakSet<ManagedFile>();

  constructor(deps: EvaluatorDeps) {
    this.#deps = deps;
  }

  /**
   * Never rejects. `isNewItem`: the file has no record, although others of its `for_each` have. The file counts as up to
   * date until this returns, so `drift.version` changes last: until then, a scan must still find an edit.
   */
  async evaluate(
    file: ManagedFile,
    dirty: Dirty,
    snapshot: KeySnapshot,
    isNewItem: boolean,
  ): Promise<Evaluated> {
    const { files, writer, pauses } = this.#deps;
    const { resource, dest } = file;
    const keys = keysOf(dest, snapshot);
    let observed: Observed | undefined;
    try {
      if (!this.#visited.has(file)) await writer.removeStale(resource);
      this.#visited.add(file);
      await file.record.load();
      enforce(pauses.reason(dest));
      const desired = await this.#renderWithWarnings(file, keys, dirty);
      await this.validate(resource, desired);
      observed = await this.observe(file);
      const lookups = { resource, keys, dependencies: file.renderer.dependencies };
      this.#checkRetention(file, lookups, snapshot);
      const replacement = await this.#compare(file, dirty, lookups, desired, observed);
      file.drift.version = replacement === undefined ? observed.version : undefined;
      if (replacement !== undefined) return { replacement };
      if (observed.file === undefined || !resource.absent)
        this.#recordUnchanged(file, desired.version, isNewItem);
      return { result: { dest, type: 'unchanged' }, isUsable: true };
    } catch (error) {
      const reason = reasonOf(error);
      const type = stateOf(reason) === 'Failed' ? 'failed' : 'skipped';
      const isKept =
        type === 'skipped' ||
        file.guard.isStoreSuspect({ resource, keys, dependencies: file.renderer.dependencies });
      const isUsable = isKept && (await readDestination(dest, files)) !== undefined;
      file.drift.version = reason.code === 'Modified' ? observed?.version : undefined;
      return { result: { dest, type, reason }, isUsable };
    }
  }

  /** Fails if the template does, or a guard blocks it. */
  async render(file: ManagedFile, keys: Mirror, hasKeyChange: boolean): Promise<Desired> {
    const { clock, sensitivity, reporter } = this.#deps;
    const { resource, template, templateError } = file.definition;
    const { dest, subtrees, minEntries, absent } = resource;
    reporter.activity({ type: 'rendering', dest, revision: keys.revision });
    await sensitivity.assess(resource);
    if (absent) {
      enforce(file.guard.checkSource(keys));
      const stamp = { revision: keys.revision, nowMs: clock.wallMs(), sha256: '' };
      return {
        content: undefined,
        version: versionOf({ resource, keys, dependencies: undefined }, stamp),
        revision: keys.revision,
        warnings: [],
      };
    }
    if (template === undefined)
      throw new ConfetdError('template', templateError ?? `Missing template: ${resource.srcPath}`);
    enforce(
      file.guard.checkSource(keys) ??
        tooFewKeys({ count: countKeys(keys, subtrees, minEntries), minEntries, subtrees }),
    );
    const state = { hasKeyChange, isEdited: file.guard.isEdited };
    return desiredOf(
      file,
      keys,
      await file.renderer.render({ resource, template, keys }, file.record.value.applied, state),
    );
  }

  /** Renders the same keys once more, with another value for `@revision`. Fails if the template does. */
  async renumber(replacement: Replacement, snapshot: KeySnapshot, revision: number): Promise<Replacement> {
    const { file, desired } = replacement;
    const { resource, template } = file.definition;
    if (template === undefined || desired.content === undefined) return replacement;
    const keys = keysOf(file.dest, snapshot);
    const rendered = await file.renderer.renderAt(
      { resource, template, keys },
      { revision, nowMs: desired.version.nowMs },
    );
    return { ...replacement, desired: desiredOf(file, keys, rendered) };
  }

  /** Fails if the content is empty or malformed, and the resource doesn't allow that. */
  async validate(resource: Resource, { content }: Desired): Promise<void> {
    if (content === undefined) return;
    enforce(emptyOutput({ refuseEmpty: resource.refuseEmpty, content }));
    await validate(resource, content, this.#deps.sensitivity);
  }

  /**
   * Reads the destination. An account that this host lacks is only a warning, because confd ignores the names
   * altogether: its configuration has to keep working.
   */
  async observe(file: ManagedFile): Promise<Observed> {
    const { mode, options, reporter } = this.#deps;
    const observed = await observe(file.resource, this.#deps, mode === 'preview');
    const { missingAccounts } = observed;
    if (missingAccounts.length === 0) reporter.warn(file, 'owner', undefined);
    else {
      const what = `${placeOf(file.resource)}: this host has no ${missingAccounts.join(' and no ')}`;
      if (options.strict)
        throw new ConfetdError('config', `${what}: name an account that it has, or a number`);
      reporter.warn(file, 'owner', {
        code: 'ConfigIgnored',
        detail: `${what}: ${file.dest} keeps the owner that it has`,
      });
    }
    return observed;
  }

  async #renderWithWarnings(file: ManagedFile, keys: Mirror, { cause }: Dirty): Promise<Desired> {
    const { reporter } = this.#deps;
    let detail = '';
    try {
      const desired = await this.render(file, keys, cause !== undefined);
      detail = desired.warnings.join('; ');
      file.history.isPrivate ||= file.renderer.inputs.isPrivate;
      reporter.warn(file, 'nondeterminism', file.renderer.nondeterminism(file.resource));
      return desired;
    } finally {
      reporter.warn(file, 'skipped keys', detail === '' ? undefined : { code: 'KeysSkipped', detail });
    }
  }

  /** Warns for as long as the template reads expired keys, and blocks the removal of an item that consists of them. */
  #checkRetention(file: ManagedFile, lookups: KeyLookups, snapshot: KeySnapshot): void {
    const retained = retainedKeys(lookups, snapshot);
    const { absent } = file.resource;
    this.#deps.reporter.warn(
      file,
      'retained keys',
      retained && !absent ? { code: 'KeysRetained', ...retained } : undefined,
    );
    if (retained && absent) enforce({ code: 'KeysMissing', kind: 'expired', keys: retained.keys });
  }

  /** Returns undefined if the file stays as it is. */
  async #compare(
    file: ManagedFile,
    dirty: Dirty,
    lookups: KeyLookups,
    desired: Desired,
    observed: Observed,
  ): Promise<Replacement | undefined> {
    const { clock, log, sensitivity, reporter, mode } = this.#deps;
    const { resource, record, guard, drift, dest } = file;
    this.#checkBackups(file);
    const kept =
      resource.absent && observed.file !== undefined ? reasonToKeep(record.value, observed.file) : undefined;
    if (kept !== undefined) {
      log.warn({ dest, resource: resource.name }, `${dest} is no longer wanted, but stays: ${kept}`);
      return undefined;
    }

    const isSensitive = sensitivity.isSensitive(resource);
    const level = mode === 'daemon' ? 'debug' : 'info';
    const isShown = isLogged(log, level) || resource.onDrift === 'report';
    const found = differences(dest, observed, desired.content, isShown && !isSensitive);
    if (found.length > 0 && observed.file !== undefined)
      enforce(await guard.checkReplacement(lookups, observed.file));
    guard.onPassed(lookups);
    reporter.warn(file, 'unused keys', guard.warnings.unused);
    reporter.warn(file, 'absent keys', guard.warnings.absent);
    reporter.warn(file, 'drift', drift.warning(clock.monotonicMs()));
    if (found.length === 0) {
      log.debug({ dest }, `Target config ${dest} in sync`);
      return undefined;
    }

    const isEdit = isDrift(record.value.applied, desired.version);
    if (isEdit) drift.onEdit(observed.file);
    const edited = modified({ isDrift: isEdit, onDrift: resource.onDrift, differences: found });
    if (edited !== undefined) {
      file.history.recordExcerpt(observed.file?.content, desired.content, isSensitive);
      enforce(edited);
    }
    for (const difference of found) log[level]({ dest }, difference);
    log[level]({ dest, resource: resource.name }, `Target config ${dest} out of sync`);
    reporter.warn(file, 'deleted keys', guard.deletionWarning(lookups, observed.file !== undefined));

    const digest = hash('sha256', `${fingerprint(resource)}\n${desired.version.sha256}`);
    const checked = inRole(resource, [desired.content, observed.file?.content]);
    const change: Change = {
      type: 'change',
      dest,
      digest,
      restoreOnFailure: resource.service !== undefined || resource.rollbackOnReloadFailure,
      hasJointCheck: checked.jointVerifyCmd !== undefined,
      request: dirty.request,
      rejection: this.#rejectionOf(file, digest),
      cause: dirty.commits,
    };
    return { file, resource: checked, dirty, change, desired, observed, isDrift: isEdit };
  }

  #rejectionOf({ record }: ManagedFile, digest: string): Change['rejection'] {
    const { clock, mode } = this.#deps;
    const { rejection } = record.value;
    // A one-shot run was asked to write the file now.
    if (mode !== 'daemon' || rejection?.digest !== digest || rejection.reason === undefined) return undefined;
    const { reason, count } = rejection;
    // If the wall clock was set back, the age isn't known.
    const ageMs = clock.wallMs() - rejection.at;
    return { reason, count, atMs: ageMs < 0 ? Number.NEGATIVE_INFINITY : clock.monotonicMs() - ageMs };
  }

  /** The file in place is the desired one, so it counts as applied. */
  #recordUnchanged({ record, resource }: ManagedFile, version: Version, isNewItem: boolean): void {
    const { applied } = record.value;
    // Another host that mounts the same file system has written it, so the service here has read the previous one.
    const isForeign =
      applied === undefined ? isNewItem && !resource.absent : applied.sha256 !== version.sha256;
    if (isForeign && reloaderOf(resource) !== undefined && !this.#deps.options.syncOnly)
      record.update({ dueReload: DUE });
    // A newer revision alone isn't worth a write.
    const isSame = applied?.sha256 === version.sha256 && applied.origin === version.origin;
    const stamp = isSame && { revision: applied.revision, nowMs: applied.nowMs };
    record.update({ applied: { ...version, ...stamp }, item: resource.item, rejection: undefined });
  }

  #checkBackups(file: ManagedFile): void {
    const { options, reporter, hasStateDirectory } = this.#deps;
    const { dest, backup } = file.resource;
    if (backup === 0 || hasStateDirectory) {
      reporter.warn(file, 'backup', undefined);
      return;
    }
    const what = `${placeOf(file.resource)}: backup = ${backup} needs a state directory`;
    if (options.strict) throw new ConfetdError('config', `${what}: start confetd with --state-dir`);
    reporter.warn(file, 'backup', {
      code: 'ConfigIgnored',
      detail: `${what}: without --state-dir no backups of ${dest} are kept`,
    });
  }
}

/** Ends an evaluation if a guard has returned a reason. */
function enforce(reason: Reason | undefined): void {
  if (reason !== undefined) throw new ReasonError(reason);
}

function desiredOf(
  { resource, renderer }: ManagedFile,
  keys: Mirror,
  { content, stamp, warnings }: Rendered,
): Desired {
  return {
    content,
    version: versionOf({ resource, keys, dependencies: renderer.dependencies }, stamp),
    revision: keys.revision,
    warnings,
  };
}

function versionOf(lookups: KeyLookups, stamp: Rendered['stamp']): Version {
  const { resource, keys, dependencies } = lookups;
  const { mode, uid, gid, owner, group } = resource;
  return {
    ...stamp,
    origin: keys.origin,
    madeFromKeys: dependencies?.found === true,
    keyCount: keyCountOf(resource, keys),
    scope: scopeOf(resource),
    read: entriesRead(lookups),
    attributes: [mode?.toString(8), owner ?? uid, group ?? gid].join(':'),
  };
}

function placeOf({ position }: Resource): string {
  return `${position.file}:${position.line}`;
}
