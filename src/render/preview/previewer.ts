import { basename, join } from 'node:path';
import { mapConcurrently } from '../../lib/index.js';
import type { Snapshot } from '../backends/index.js';
import { Mirror } from '../backends/index.js';
import type { Problem, Resource } from '../confdir/index.js';
import { reservedDirectories } from '../confdir/index.js';
import type { Activity, RenderDeps, RenderFiles } from '../engine/index.js';
import {
  check,
  createContext,
  createTarget,
  describeReason,
  type Expanded,
  Expansion,
  examine,
  type Look,
  newState,
  type PassContext,
  type Reason,
  Reporter,
  reasonOf,
  reasonToKeep,
  stateOf,
  Target,
  Templates,
} from '../engine/index.js';
import type { Dependencies } from '../template/index.js';
import { problemAt } from './locate-error.js';
import { readOnly } from './read-only-files.js';

export interface PreviewOptions {
  readonly deps: RenderDeps;
  /** The directory that contains conf.d and templates. */
  readonly confdir: string;
  /** The renderer's state directory, which is only read; undefined if there is none. */
  readonly stateDirectory?: string | undefined;
  /** Whether warnings are treated as errors. */
  readonly strict: boolean;
  /** Aborts lookups. */
  readonly signal: AbortSignal;
  /** Called when a slow operation starts. Must not throw. */
  readonly onActivity?: (activity: Activity) => void;
}

/** What the daemon would write for one destination. */
export interface PreviewFile {
  readonly resource: Resource;
  /** Undefined if rendering failed, or if the file would be removed because its `for_each` item is gone. */
  readonly content: Buffer | undefined;
  /** Why the update of the destination would be blocked or paused; undefined if it wouldn't. */
  readonly blocked: Reason | undefined;
  /** Why the file can't be rendered or compared; undefined if it can. */
  readonly failure: Reason | undefined;
  /** Warnings about keys that the template has skipped. */
  readonly warnings: readonly string[];
  /** The keys that the render looked up; undefined if it failed before that. */
  readonly dependencies: Dependencies | undefined;
  /** The observed state of the destination; undefined if it wasn't requested or can't be inspected. */
  readonly observed: Look | undefined;
  /** Whether the content may include secrets of the host, as far as that is known. */
  readonly isPrivate: boolean;
  /** Whether the content is shown only on explicit request. The error is already redacted. */
  readonly isSensitive: boolean;
}

interface RenderOptions {
  /** Whether to inspect the destinations, for a comparison. */
  readonly disk: boolean;
  /** Whether to ignore groups, so that one file's failure doesn't block the other files of its group. */
  readonly ignoreGroups?: boolean;
}

const NOWHERE = { file: '', line: 0, column: 0 };

/** Maximum number of concurrent renders and comparisons. */
const RENDER_CONCURRENCY = 16;

/** Renders resources as the daemon does, but stops before anything would be written, and runs no command. */
export class Previewer {
  readonly #options: PreviewOptions;
  readonly #deps: RenderDeps;
  readonly #templates: Templates;

  constructor(options: PreviewOptions) {
    this.#options = options;
    this.#deps = { ...options.deps, files: readOnly(options.deps.files) };
    this.#templates = new Templates(join(options.confdir, 'templates'), this.#deps);
  }

  /** Expands the resources for a snapshot. Fails if the directory of a destination can't be read. */
  async at(snapshot: Snapshot, declared: readonly Resource[]): Promise<RevisionPreview> {
    const { confdir, stateDirectory, strict, signal, onActivity } = this.#options;
    const deps = this.#deps;
    const mirror = new Mirror(snapshot);
    const { report } = new Reporter({ onActivity });
    const pass = { isPreview: true, strict };
    const context = createContext(deps, { pass, stateDirectory, mirror, stopping: signal, report });
    await context.pauses.load();
    const expansion = new Expansion(context, reservedDirectories(confdir, {}));
    expansion.declare(declared);
    const expanded = await expansion.expand(() => true);
    for (const resource of expanded.resources) await context.sensitivity.assess(resource);
    return new RevisionPreview(context, this.#templates, this.#options.deps.files, expanded);
  }
}

/** The destinations of the resources at one revision of the keys. */
export class RevisionPreview {
  readonly resources: readonly Resource[];
  /** Errors about the items of a `for_each`, as `FILE:LINE: message`. */
  readonly errors: readonly string[];
  /** Warnings about keys that a `for_each` skips, in the same format. */
  readonly warnings: readonly string[];
  /** The same errors and warnings, with their positions. */
  readonly problems: readonly Problem[];
  readonly #context: PassContext;
  readonly #templates: Templates;
  /** Can write, but is only used to stage files for checks. */
  readonly #staging: RenderFiles;

  constructor(
    context: PassContext,
    templates: Templates,
    staging: RenderFiles,
    { resources, errors, warnings }: Expanded,
  ) {
    this.resources = resources;
    this.errors = errors.map(({ message }) => message);
    this.warnings = warnings.map(({ message }) => message);
    const locate = ({ position = NOWHERE, message }: Expanded['errors'][number]) =>
      problemAt(position, message);
    this.problems = [
      ...errors.map(locate),
      ...warnings.map((one): Problem => ({ ...locate(one), severity: 'warning' })),
    ];
    this.#context = context;
    this.#templates = templates;
    this.#staging = staging;
  }

  get revision(): number {
    return this.#context.mirror.revision;
  }

  /**
   * Renders the destinations that `isSelected` selects, in the order of the resources. Fails only if the template files
   * can't be read.
   */
  async render(
    isSelected: (resource: Resource) => boolean,
    options: RenderOptions,
  ): Promise<readonly PreviewFile[]> {
    const selected = this.resources.filter(isSelected);
    // A file that can't be installed blocks the rest of its group, so the whole group is rendered.
    const groups = new Set(selected.flatMap(({ groupName }) => groupName ?? []));
    const needed = this.resources.filter(
      (resource) =>
        isSelected(resource) || (resource.groupName !== undefined && groups.has(resource.groupName)),
    );
    this.#context.report({ type: 'files', count: needed.length });
    const files = await mapConcurrently(needed, RENDER_CONCURRENCY, (resource) =>
      this.#render(resource, options.disk),
    );
    const results = options.ignoreGroups === true ? files : files.map((file) => blockWithGroup(file, files));
    return results.filter(({ resource }) => isSelected(resource));
  }

  /**
   * Runs the check command on a rendered file. The file is staged in a directory that the caller created for it and
   * removes afterwards. Returns the error, or an empty string if the check passed or there is none.
   */
  async check({ resource, content }: PreviewFile, directory: string): Promise<string> {
    if (content === undefined) return '';
    const path = join(directory, basename(resource.dest));
    const attributes = { mode: resource.mode ?? 0o644, uid: undefined, gid: undefined };
    try {
      await this.#staging.create(path, attributes, content);
      const { revision } = this;
      await check(new Target(resource, newState(resource.dest)), { path, content, revision }, this.#context);
      return '';
    } catch (thrown) {
      return describeReason(reasonOf(thrown), resource.dest);
    }
  }

  async #render(resource: Resource, disk: boolean): Promise<PreviewFile> {
    const context = this.#context;
    const template = await this.#templates.usable(resource.srcPath);
    const target = await createTarget(resource, template, context.states);
    let blocked: Reason | undefined = context.pauses.reason(resource.dest);
    let examined = await examine(target, context, { disk });
    if (examined.draft === undefined && isGuard(examined.obstacle) && !resource.absent) {
      blocked ??= reasonOf(examined.obstacle);
      // A safety check such as `min_entries` blocks the file, but its content is still worth showing. If rendering
      // fails without the check, the check's reason is the better message.
      const unguarded = new Target({ ...resource, minEntries: 0 }, newState(resource.dest));
      unguarded.template = target.template;
      const unguardedResult = await examine(unguarded, context, { disk });
      if (unguardedResult.draft !== undefined) examined = unguardedResult;
    }
    const { draft, look: observed, obstacle: thrown } = examined;
    const keptBecause = observed && reasonToKeep(target, observed);
    if (keptBecause !== undefined) blocked ??= { code: 'NotPruned', detail: keptBecause };
    if (isGuard(thrown)) blocked ??= reasonOf(thrown);
    let failure = thrown === undefined || isGuard(thrown) ? undefined : reasonOf(thrown);
    if (failure?.code === 'TemplateFailed' && template.template === undefined)
      failure = { ...failure, position: template.errorPosition };
    const isPrivate = target.inputs.isPrivate || observed === undefined;
    return {
      resource,
      content: draft?.content,
      blocked,
      failure,
      warnings: draft?.warnings ?? [],
      dependencies: target.dependencies,
      observed,
      isPrivate,
      isSensitive: context.sensitivity.isSensitive(resource),
    };
  }
}

function isGuard(thrown: unknown): boolean {
  return thrown !== undefined && stateOf(reasonOf(thrown)) !== 'Failed';
}

/** Why a file wouldn't be installed; undefined if it would. */
export function problemOf({ failure, blocked }: PreviewFile): Reason | undefined {
  return failure ?? blocked;
}

export function byDest(files: readonly PreviewFile[]): ReadonlyMap<string, PreviewFile> {
  return new Map(files.map((file) => [file.resource.dest, file]));
}

/** Blocks a file if another file of its group can't be installed, because a group is swapped as a whole. */
function blockWithGroup(file: PreviewFile, all: readonly PreviewFile[]): PreviewFile {
  const { groupName } = file.resource;
  if (groupName === undefined || problemOf(file) !== undefined) return file;
  for (const other of all) {
    const cause = other.resource.groupName === groupName ? problemOf(other) : undefined;
    if (cause !== undefined)
      return { ...file, blocked: { code: 'GroupBlocked', by: other.resource.dest, cause } };
  }
  return file;
}
