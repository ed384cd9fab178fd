import type { Mirror } from '../../../backends/index.ts';
import { isWithin, Mutex, messageOf } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import { type Configuration, formatProblem, type Resource, templateId } from '../../confdir/index.ts';
import { type Journals, type RenderFiles, readDestination } from '../../disk/index.ts';
import type { RenderEvent } from '../../model/index.ts';
import type { KeysChanged, Range } from '../keys/changes.ts';
import { type ConfigError, errorsOf } from './config-errors.ts';
import type { Definitions, DefinitionUpdate } from './definitions.ts';
import type { Expanded, Expansion } from './expansion.ts';
import type { ConfigurationCopy, SavedConfiguration } from './saved-configuration.ts';
import type { Templates } from './templates.ts';

/** In a longer burst, the oldest new items are shown without their cause. */
const MAX_CHANGES = 256;

export interface LoaderDeps {
  readonly definitions: Definitions;
  readonly expansion: Expansion;
  readonly templates: Templates;
  readonly journals: Pick<Journals, 'deleteUnclaimed'>;
  readonly files: RenderFiles;
  /** Undefined without a state directory. */
  readonly saved: SavedConfiguration | undefined;
  readonly mirror: Pick<Mirror, 'revision'>;
  /** Whether the mirror has all keys of these subtrees. */
  readonly covers: (subtrees: readonly string[]) => boolean;
  readonly clock: Clock;
  readonly log: Log;
  readonly emit: (event: RenderEvent) => void;
  readonly stopping: AbortSignal;
  /**
   * Receives the files that have changed. Callers that wait for a revision in `range` have to wait for them. `changes` may
   * have created the items among them.
   */
  readonly onUpdate: (
    update: DefinitionUpdate,
    range: Range | undefined,
    changes?: readonly KeysChanged[],
  ) => void;
  /** Called after each update, when the loader's own state reflects it. */
  readonly onLoaded: () => void;
}

/** Converts conf.d, and the items that the keys yield for each `for_each`, to definitions, one update at a time. */
export class Loader {
  readonly #deps: LoaderDeps;
  readonly #mutex = new Mutex();
  #tasks = 0;
  #configuration: Configuration | undefined;
  #confdErrors: readonly ConfigError[] = [];
  /** See `ConfigurationCopy.invalidFromStart`. */
  #invalidFromStart: readonly string[] | undefined;
  #templateErrors: readonly ConfigError[] = [];
  #itemErrors: readonly ConfigError[] = [];
  #warnings: Expanded['warnings'] = [];
  /** Revisions since which the items may have changed: queued, and being processed. */
  #queued: Range | undefined;
  #running: Range | undefined;
  /**
   * The changes of keys in those revisions, oldest first. A new item's file didn't exist when its keys changed, so it
   * gets its cause from here.
   */
  #changes: readonly KeysChanged[] = [];

  constructor(deps: LoaderDeps) {
    this.#deps = deps;
  }

  /** The configuration in use; undefined while the first one is loaded, or the first after an empty conf.d. */
  get configuration(): Configuration | undefined {
    return this.#configuration;
  }

  /** The current errors in conf.d, templates and items. */
  get errors(): readonly ConfigError[] {
    return [...this.#confdErrors, ...this.#templateErrors, ...this.#itemErrors];
  }

  /** An error that keeps a resource out of effect, so that a supervised command may lack one of its files. */
  get errorDelayingStart(): ConfigError | undefined {
    return this.#confdErrors.find(({ lacksResources }) => lacksResources);
  }

  /** The current warnings about keys that a `for_each` skips. */
  get warnings(): Expanded['warnings'] {
    return this.#warnings;
  }

  /** The resources that have a `for_each`. */
  get parents(): readonly Resource[] {
    return this.#deps.expansion.parents;
  }

  /** The first revision whose effect on items hasn't been applied yet; undefined if all have. */
  get pendingRevision(): number | undefined {
    return this.#running?.from ?? this.#queued?.from;
  }

  /** Whether conf.d and all keys known so far have been applied. */
  get isCurrent(): boolean {
    return this.#configuration !== undefined && this.pendingRevision === undefined;
  }

  /** Whether conf.d asks for no file, whatever the keys are. */
  get isEmpty(): boolean {
    const { definitions, expansion } = this.#deps;
    return this.#configuration !== undefined && definitions.size === 0 && !expansion.isNeeded;
  }

  get isIdle(): boolean {
    return this.#tasks === 0;
  }

  /** Resolves when the updates that have been requested so far have ended. */
  idle(): Promise<void> {
    return this.#mutex.idle();
  }

  /** Returns the `dests` that conf.d and the keys no longer ask for. Empty as long as any resources or items are unknown. */
  undeclared(dests: ReadonlySet<string>): ReadonlySet<string> {
    const { definitions, expansion } = this.#deps;
    if (dests.size === 0 || !this.#isComplete || this.errorDelayingStart !== undefined) return new Set();
    return new Set(
      [...dests].filter((dest) => definitions.get(dest) === undefined && !expansion.isOrphan(dest)),
    );
  }

  /** Sets what was saved before a restart. */
  restore({ invalidFromStart }: ConfigurationCopy): void {
    this.#invalidFromStart = invalidFromStart;
  }

  /** Applies a configuration, reports its errors, and saves it for the next start, which may find errors in conf.d. */
  load(configuration: Configuration): Promise<void> {
    // When an empty conf.d gets its first files, they count as unknown until they are loaded, as at the start.
    // Otherwise a hook that catches up could run before the files are written.
    if (this.#configuration?.isEmpty && !configuration.isEmpty) this.#configuration = undefined;
    return this.#run(() => this.#load(configuration));
  }

  /**
   * Like the watcher, loads all changed templates together. Resolves with false, and loads nothing, if one is still
   * being written. Never rejects.
   */
  async loadChangedTemplates(): Promise<boolean> {
    const { templates, clock, log } = this.#deps;
    return this.#run(async () => {
      const files = await templates.changedFiles();
      // The watcher or another group may have noticed the same change.
      if (files.size === 0 || this.#configuration === undefined) return true;
      if (await templates.areBeingWritten(files, clock)) return false;
      await this.#load(this.#configuration);
      return true;
    }).catch((error: unknown) => {
      log.error({ error: messageOf(error) }, 'a changed template could not be loaded');
      return true;
    });
  }

  /** Schedules an update if the changed keys add or remove items. */
  onKeysChanged(keys: KeysChanged): void {
    const { names, range } = keys;
    const { expansion } = this.#deps;
    if (names === undefined) expansion.invalidate();
    if (names === undefined ? !expansion.isNeeded : !expansion.onChange(names)) return;
    this.#changes = [...this.#changes, keys].slice(-MAX_CHANGES);
    const isQueued = this.#queued !== undefined;
    this.#queued = { from: this.#queued?.from ?? range.from, to: range.to };
    if (isQueued) return;
    void this.#run(() => this.#updateItems());
  }

  /** Forgets a file that is no longer wanted, if it still `isPruned` by then. */
  prune(dest: string, isPruned: () => boolean): Promise<void> {
    const { definitions, expansion, onUpdate } = this.#deps;
    return this.#run(async () => {
      if (definitions.get(dest)?.resource.absent !== true || !isPruned()) return;
      expansion.forget(dest);
      await definitions.prune(dest);
      onUpdate({ changed: [], removed: [dest] }, undefined);
    });
  }

  /** Whether all files are known, so that the state of other files may be forgotten. */
  get #isComplete(): boolean {
    return this.isCurrent && !this.#configuration?.isEmpty && this.#deps.expansion.isComplete;
  }

  #run<T>(task: () => Promise<T>): Promise<T> {
    this.#tasks++;
    return this.#mutex.run(async () => {
      try {
        const result = await task();
        if (this.#isComplete && this.#confdErrors.length === 0) await this.#deps.journals.deleteUnclaimed();
        return result;
      } finally {
        this.#tasks--;
        this.#deps.onLoaded();
      }
    });
  }

  async #load(configuration: Configuration): Promise<void> {
    const {
      definitions,
      expansion,
      templates,
      saved,
      mirror,
      clock,
      log,
      emit,
      stopping,
      onUpdate,
      onLoaded,
    } = this.#deps;
    if (stopping.aborted) return;
    const { resources, problems, files, isEmpty = false } = configuration;
    const confdErrors = await this.#errorsOf(configuration);
    expansion.declare(resources, { isComplete: !isEmpty && confdErrors.length === 0 });
    definitions.unloadTemplates();
    const update = await this.#expandAll([]);
    this.#configuration = configuration;
    // Templates of a for_each are kept while it has no items, since the keys may not be loaded yet.
    if (!isEmpty) templates.keepOnly(new Set(resources.map(templateId)));
    for (const problem of problems)
      log[problem.severity === 'error' ? 'error' : 'warn']({ file: problem.file }, formatProblem(problem));
    this.#confdErrors = confdErrors;
    const messages = [...this.#confdErrors, ...this.#templateErrors].map(({ message }) => message);
    const services = new Map(resources.flatMap(({ service }) => (service ? [[service.id, service]] : [])));
    const gracefulStops = [...services.values()].map(({ programs, stopSignal, gracefulStopSignal }) => ({
      programs,
      stopSignal,
      gracefulStopSignal,
    }));
    const rollouts = [...new Set(resources.flatMap(({ rollout }) => rollout?.name ?? []))];
    emit({ type: 'configuration', resources: resources.length, problems: messages, gracefulStops, rollouts });
    // The expansion above may already have found the items for which an update is queued. That update would then find
    // nothing to do, so the callers that wait for its revisions have to wait for these files.
    onUpdate(update, { from: this.#queued?.from ?? mirror.revision, to: mirror.revision }, this.#changes);
    // Rendering needn't wait for the copy.
    onLoaded();
    const invalidFromStart = this.#invalidFromStart;
    if (files !== undefined)
      await saved?.save({ files, isEmpty, invalidFromStart, templates: await templates.copies(clock) });
  }

  async #errorsOf(configuration: Configuration): Promise<readonly ConfigError[]> {
    const { files } = this.#deps;
    const before = this.#invalidFromStart;
    const isInvalidFromStart = (file: string): boolean =>
      before?.some((path) => isWithin(path, file)) ?? true;
    const isOccupied = async (dest: string): Promise<boolean> =>
      !configuration.resources.some((resource) => resource.dest === dest) &&
      (await readDestination(dest, files).then(Boolean, () => true));
    const errors = await errorsOf(configuration, { isInvalidFromStart, isOccupied });
    const invalid = errors.flatMap(({ file, lacksResources }) => (lacksResources ? (file ?? []) : []));
    this.#invalidFromStart = [...new Set(invalid)].filter(isInvalidFromStart);
    return errors;
  }

  async #updateItems(): Promise<void> {
    const { expansion, mirror, log, stopping, onUpdate } = this.#deps;
    const range = this.#queued;
    this.#queued = undefined;
    if (range === undefined || stopping.aborted) return;
    this.#running = range;
    const handled = new Set(this.#changes);
    try {
      onUpdate(
        await this.#expandChanged([...this.errors, ...this.#warnings]),
        {
          from: range.from,
          to: mirror.revision,
        },
        this.#changes,
      );
    } catch (error) {
      expansion.invalidate();
      const message = `the items of a for_each can't be applied: ${messageOf(error)}. To try again, send confetd SIGHUP`;
      log.error({}, message);
      this.#itemErrors = [{ message, subtrees: expansion.parents.flatMap(({ subtrees }) => subtrees) }];
    } finally {
      this.#running = undefined;
      this.#changes = this.#changes.filter((keys) => !handled.has(keys));
    }
  }

  /** Logs the errors and warnings, except for those in `known`. */
  async #expandAll(known: readonly ConfigError[]): Promise<DefinitionUpdate> {
    const { definitions, expansion, templates, covers } = this.#deps;
    const expanded = await expansion.expand(covers);
    const update = await definitions.replace(expanded.resources, expansion.parents);
    // The error of a helper is that of each template that calls it, and is reported even if none does.
    const listed = new Set(update.errors.map(({ message }) => message));
    const ofHelpers = ((await templates.helpers())?.errors ?? [])
      .filter(({ message }) => !listed.has(message))
      .map(({ message }) => ({ message, templates: new Set<string>(), subtrees: [] }));
    this.#templateErrors = [...update.errors, ...ofHelpers];
    this.#recordProblems(expanded, known);
    return update;
  }

  /** Like `#expandAll`, but if possible only for the items that have come or gone. */
  async #expandChanged(known: readonly ConfigError[]): Promise<DefinitionUpdate> {
    const { definitions, expansion } = this.#deps;
    const expanded = await expansion.update();
    if (expanded === undefined) return this.#expandAll(known);
    const update = await definitions.update(expanded.resources, expanded.removed);
    const listed = new Set(this.#templateErrors.map(({ message }) => message));
    const unlisted = update.errors.filter(({ message }) => !listed.has(message));
    this.#recordProblems({ ...expanded, errors: [...unlisted, ...expanded.errors] }, known);
    return update;
  }

  #recordProblems({ errors, warnings }: Expanded, known: readonly ConfigError[]): void {
    const { log, emit } = this.#deps;
    this.#itemErrors = errors;
    this.#warnings = warnings;
    const logged = new Set(known.map(({ message }) => message));
    for (const { message } of [...this.#templateErrors, ...errors])
      if (!logged.has(message)) log.error({}, message);
    for (const { resource, dest, message } of warnings) {
      if (logged.has(message)) continue;
      log.warn({ resource }, message);
      emit({ type: 'warning', resource, dest, message });
    }
  }
}
