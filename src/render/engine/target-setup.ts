import { mapConcurrently, messageOf } from '../../lib/index.js';
import type { Resource } from '../confdir/index.js';
import { type ConfigError, ConfigErrorList } from './config/config-errors.js';
import type { Templates, Usable } from './config/templates.js';
import { StaleFiles } from './disk/stale-files.js';
import type { StateDirectory } from './disk/state-directory.js';
import type { PassContext } from './pass/context.js';
import { scopeOf } from './pass/guard.js';
import { repairGroup } from './pass/replace/restore.js';
import { removeStale } from './pass/replace/stage.js';
import type { Targets } from './schedule/targets.js';
import { newState } from './target/record.js';
import { fingerprint, Target } from './target/target.js';

/** Number of templates compiled, and of states read, at the same time. */
const AT_ONCE = 16;

/** The targets that need a pass, and the errors in templates and states. */
export interface SetupResult {
  readonly changed: readonly Target[];
  readonly errors: readonly ConfigError[];
}

/** Creates targets from resources, with their templates and the recorded state of their files. */
export class TargetSetup {
  readonly #context: PassContext;
  readonly #targets: Targets;
  readonly #templates: Templates;
  /** The templates in use, by path. All files of a template share one version of it, also items that come later. */
  readonly #loaded = new Map<string, Promise<Usable>>();
  #stale: StaleFiles;

  constructor(context: PassContext, targets: Targets, templates: Templates) {
    this.#context = context;
    this.#targets = targets;
    this.#templates = templates;
    this.#stale = new StaleFiles(context.deps.files);
  }

  /** Makes the next {@link apply} use the newest version of each template. */
  unloadTemplates(): void {
    this.#loaded.clear();
  }

  /**
   * Updates the targets to match the resources. `parents` are the resources with a `for_each`: errors in their
   * templates are reported even if there are no items.
   */
  apply(resources: readonly Resource[], parents: readonly Resource[] = []): Promise<SetupResult> {
    this.#stale = new StaleFiles(this.#context.deps.files);
    const wanted = new Set(resources.map(({ dest }) => dest));
    const removed = [...this.#targets]
      .map(({ resource }) => resource.dest)
      .filter((dest) => !wanted.has(dest));
    return this.update(resources, removed, parents);
  }

  /** Like {@link apply}, but leaves all targets alone that are neither among the resources nor removed. */
  async update(
    resources: readonly Resource[],
    removed: readonly string[],
    parents: readonly Resource[] = [],
  ): Promise<SetupResult> {
    const gone = removed.flatMap((dest) => this.#targets.at(dest) ?? []);
    await Promise.all(gone.map((target) => this.#remove(target)));

    const changed: Target[] = [];
    const errors = new ConfigErrorList();
    for (const parent of parents) {
      const { error } = await this.#template(parent.srcPath);
      if (error !== undefined) errors.add(error, parent, parent.srcPath);
    }
    await mapConcurrently(resources, AT_ONCE, async (resource) => {
      await this.#context.sensitivity.assess(resource);
      const compiled = await this.#template(resource.srcPath);
      if (compiled.error !== undefined) errors.add(compiled.error, resource, resource.srcPath);
      const known = this.#targets.at(resource.dest);
      const target =
        known === undefined
          ? await this.#add(resource, compiled, errors)
          : await this.#change(known, resource, compiled);
      if (target !== undefined) changed.push(target);
    });
    this.#targets.dropEmptyGroups();
    await this.#repairGroups(changed);
    return { changed, errors: errors.all() };
  }

  #template(path: string): Promise<Usable> {
    const loaded = this.#loaded.get(path) ?? this.#templates.usable(path);
    this.#loaded.set(path, loaded);
    return loaded;
  }

  async #add(resource: Resource, compiled: Usable, errors: ConfigErrorList): Promise<Target> {
    const target = await createTarget(resource, compiled, this.#context.states);
    if (target.stateError !== undefined) errors.add(target.stateError, resource);
    await removeStale(resource, this.#stale, this.#context);
    const { scope } = target.state;
    const hasOtherScope = scope !== '' && scope !== scopeOf(resource);
    target.isRenewed = hasOtherScope || this.#templates.isRenewed(resource.srcPath);
    this.#targets.add(target);
    return target;
  }

  /** Returns undefined if nothing has changed. */
  async #change(target: Target, resource: Resource, compiled: Usable): Promise<Target | undefined> {
    const { template } = compiled;
    const sameResource = fingerprint(target.resource) === fingerprint(resource);
    const error = template === undefined ? compiled.error : undefined;
    if (sameResource && template === target.template && error === target.templateError) return undefined;
    const release = await target.acquire();
    this.#targets.change(target, resource);
    target.template = template;
    target.templateError = error;
    // Set here, since a changed key may start a pass before the other targets are updated.
    target.isRenewed = true;
    release();
    return target;
  }

  async #remove(target: Target): Promise<void> {
    const { name, dest } = target.resource;
    this.#targets.remove(target);
    // A running pass must end before another resource may claim the destination.
    (await target.acquire())();
    this.#context.deps.log.info(
      { resource: name, dest },
      `${name} is no longer declared: ${dest} stays as it is`,
    );
    this.#context.report({ type: 'removed', resource: name, dest });
  }

  /** Forgets a target whose file was removed with its item. */
  async drop(target: Target): Promise<void> {
    const { dest } = target.resource;
    if (!this.#targets.has(target)) return;
    this.#targets.remove(target);
    const release = await target.acquire();
    // Another resource may have claimed the destination meanwhile.
    if (this.#targets.at(dest) === undefined) {
      this.#context.sensitivity.forget(dest);
      await this.#context.states.forget(dest).catch(() => undefined);
    }
    release();
    this.#targets.dropEmptyGroups();
  }

  /** Repairs groups that a crash has left partly swapped, before anything else happens to them. */
  async #repairGroups(changed: readonly Target[]): Promise<void> {
    const torn = changed.filter(
      ({ state, resource }) =>
        state.swap !== undefined && (resource.groupName !== undefined || resource.service !== undefined),
    );
    for (const group of new Set(torn.map((target) => this.#targets.groupOf(target))))
      await group.withLock(() => repairGroup(group.involved, this.#context));
  }
}

/** Creates a target with its template and the recorded state of its file. Never rejects. */
export async function createTarget(
  resource: Resource,
  { template, error }: Usable,
  states: StateDirectory,
): Promise<Target> {
  let state = newState(resource.dest);
  let stateError: string | undefined;
  try {
    state = await states.load(resource.dest);
  } catch (thrown) {
    stateError = messageOf(thrown);
  }
  const target = new Target(resource, state);
  target.stateError = stateError;
  target.template = template;
  target.templateError = template === undefined ? error : undefined;
  return target;
}
