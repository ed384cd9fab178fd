import type { Generation, ReservedDirectory } from '../confdir/index.js';
import { formatProblem } from '../confdir/index.js';
import { type ConfigError, errorsOf } from './config/config-errors.js';
import { type Expanded, Expansion } from './config/expansion.js';
import type { SavedConfiguration } from './config/saved-configuration.js';
import type { Templates } from './config/templates.js';
import type { KeysChanged, Range } from './keys/changes.js';
import type { KeyFeed } from './keys/feed.js';
import type { PassContext } from './pass/context.js';
import type { Targets } from './schedule/targets.js';
import type { Target } from './target/target.js';
import { TargetSetup } from './target-setup.js';

export interface AdoptionParts {
  readonly context: PassContext;
  readonly targets: Targets;
  readonly reserved: readonly ReservedDirectory[];
  readonly templates: Templates;
  readonly saved: SavedConfiguration;
  readonly keys: KeyFeed;
}

/**
 * Turns conf.d, and the items that the keys yield for each `for_each`, into targets. Calls must not overlap. Each
 * returns the targets that need a pass.
 */
export class Adoption {
  readonly #parts: AdoptionParts;
  readonly #expansion: Expansion;
  readonly #setup: TargetSetup;
  #hasGeneration = false;
  #confdErrors: readonly ConfigError[] = [];
  #templateErrors: readonly ConfigError[] = [];
  #itemErrors: readonly ConfigError[] = [];
  #warnings: readonly ConfigError[] = [];
  /** Revisions since which the items may have changed: queued, and being processed. */
  #queued: Range | undefined;
  #running: Range | undefined;

  constructor(parts: AdoptionParts) {
    const { context, targets, templates, reserved } = parts;
    this.#parts = parts;
    this.#expansion = new Expansion(context, reserved);
    this.#setup = new TargetSetup(context, targets, templates);
  }

  /** The current errors in conf.d, templates and items. */
  get errors(): readonly ConfigError[] {
    return [...this.#confdErrors, ...this.#templateErrors, ...this.#itemErrors];
  }

  /** The current warnings about keys that a `for_each` skips. */
  get warnings(): readonly ConfigError[] {
    return this.#warnings;
  }

  /** The first revision whose effect on items hasn't been applied yet; undefined if all have. */
  get unsettledFrom(): number | undefined {
    return this.#running?.from ?? this.#queued?.from;
  }

  /** Whether conf.d asks for no file, whatever the keys are. */
  get isEmpty(): boolean {
    return this.#hasGeneration && this.#parts.targets.isEmpty && !this.#expansion.isNeeded;
  }

  /** Whether conf.d and all keys known so far have been applied. */
  get isSettled(): boolean {
    return this.#hasGeneration && this.unsettledFrom === undefined;
  }

  /** Those of `dests` that conf.d and the keys no longer ask for. Empty as long as conf.d or any items are unknown. */
  undeclared(dests: ReadonlySet<string>): ReadonlySet<string> {
    if (dests.size === 0 || !this.isSettled || !this.#expansion.isComplete) return new Set();
    const isDeclared = (dest: string): boolean =>
      this.#parts.targets.at(dest) !== undefined || this.#expansion.isOrphan(dest);
    return new Set([...dests].filter((dest) => !isDeclared(dest)));
  }

  /** Updates the targets to match a generation. */
  async adopt(generation: Generation): Promise<readonly Target[]> {
    const { templates, context } = this.#parts;
    context.ownKeys.clear();
    for (const { key } of generation.registers) context.ownKeys.add(key);
    this.#expansion.declare(generation.resources);
    this.#setup.unloadTemplates();
    const changed = await this.#apply([]);
    this.#hasGeneration = true;
    // Not in sync until a pass has ended with the new version.
    const { revision } = context.mirror;
    for (const target of changed) this.#parts.targets.settle(target, { from: revision, to: revision });
    // Templates of a for_each are kept while it has no items, since the keys may not be loaded yet.
    templates.keepOnly(new Set(generation.resources.map(({ srcPath }) => srcPath)));
    this.#report(generation);
    return changed;
  }

  /** Saves the generation in use for the next start, which may find errors in conf.d. */
  async save({ files }: Generation): Promise<void> {
    const { context, templates, saved } = this.#parts;
    if (files === undefined || context.states.directory === undefined) return;
    await saved.save({ files, templates: await templates.copies(context.deps.clock) });
  }

  /** Records changed keys. Returns whether `expand` has to be called for them. */
  take({ names, range }: KeysChanged): boolean {
    if (names === undefined) this.#expansion.invalidate();
    if (names === undefined ? !this.#expansion.isNeeded : !this.#expansion.onChange(names)) return false;
    const isQueued = this.#queued !== undefined;
    this.#queued = { from: this.#queued?.from ?? range.from, to: range.to };
    return !isQueued;
  }

  /** Updates the targets to match the items of each `for_each`. */
  async expand(): Promise<readonly Target[]> {
    const { context } = this.#parts;
    const range = this.#queued;
    this.#queued = undefined;
    if (range === undefined || context.stopping.aborted) return [];
    this.#running = range;
    try {
      const changed = await this.#update([...this.errors, ...this.#warnings]);
      for (const target of changed)
        this.#parts.targets.settle(target, { from: range.from, to: context.mirror.revision });
      return changed;
    } catch (error) {
      this.#expansion.invalidate();
      throw error;
    } finally {
      this.#running = undefined;
    }
  }

  /** Forgets a target whose file was removed with its item, unless the item has come back meanwhile. */
  async drop(target: Target): Promise<readonly Target[]> {
    if (target.isRemoved) {
      this.#expansion.forget(target.resource.dest);
      await this.#setup.drop(target);
    }
    return [];
  }

  /** Sets up all targets. Logs the errors and warnings, except for those in `known`. */
  async #apply(known: readonly ConfigError[]): Promise<readonly Target[]> {
    const expanded = await this.#expansion.expand((subtrees) => this.#parts.keys.covers(subtrees));
    const { changed, errors } = await this.#setup.apply(expanded.resources, this.#expansion.parents);
    this.#templateErrors = errors;
    this.#recordProblems(expanded, known);
    return changed;
  }

  /** Like `#apply`, but if possible only for the items that have come or gone. */
  async #update(known: readonly ConfigError[]): Promise<readonly Target[]> {
    const update = await this.#expansion.update();
    if (update === undefined) return this.#apply(known);
    const { changed, errors } = await this.#setup.update(update.resources, update.removed);
    const listed = new Set(this.#templateErrors.map(({ message }) => message));
    const unlisted = errors.filter(({ message }) => !listed.has(message));
    this.#recordProblems({ ...update, errors: [...unlisted, ...update.errors] }, known);
    return changed;
  }

  #recordProblems({ errors, warnings }: Expanded, known: readonly ConfigError[]): void {
    const { context } = this.#parts;
    this.#itemErrors = errors;
    this.#warnings = warnings;
    const logged = new Set(known.map(({ message }) => message));
    for (const { message } of [...this.#templateErrors, ...errors])
      if (!logged.has(message)) context.deps.log.error({}, message);
    for (const { resource, dest, message } of warnings) {
      if (logged.has(message)) continue;
      context.deps.log.warn({ resource }, message);
      context.report({ type: 'warning', resource, dest, message });
    }
  }

  #report(generation: Generation): void {
    const { problems, resources } = generation;
    const { log } = this.#parts.context.deps;
    for (const problem of problems) {
      if (problem.severity === 'error') log.error({ file: problem.file }, formatProblem(problem));
      else log.warn({ file: problem.file }, formatProblem(problem));
    }
    this.#confdErrors = errorsOf(generation);
    this.#parts.context.report({
      type: 'configuration',
      resources: resources.length,
      problems: [...this.#confdErrors, ...this.#templateErrors].map(({ message }) => message),
    });
  }
}
