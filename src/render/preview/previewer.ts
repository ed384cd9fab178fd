import { basename, join } from 'node:path';
import { mapConcurrently, messageOf } from '../../lib/index.js';
import type { Snapshot } from '../backends/index.js';
import { Mirror } from '../backends/index.js';
import type { Resource } from '../confdir/index.js';
import { reservedDirectories } from '../confdir/index.js';
import type { Activity, RenderFiles, RenderPorts } from '../engine/index.js';
import {
  check,
  createContext,
  createTarget,
  type Expanded,
  Expansion,
  examine,
  Hold,
  type Look,
  newState,
  type PassContext,
  Reporter,
  reasonToKeep,
  Target,
  Templates,
} from '../engine/index.js';
import type { Dependencies } from '../template/index.js';
import { readOnly } from './read-only-files.js';

export interface PreviewOptions {
  readonly ports: RenderPorts;
  /** The directory that contains conf.d and templates. */
  readonly confdir: string;
  /** State directory of earlier passes, which is only read; undefined if there is none. */
  readonly stateDirectory?: string | undefined;
  /** Whether warnings are treated as errors. */
  readonly strict: boolean;
  /** Aborts lookups. */
  readonly signal: AbortSignal;
  /** Called when a slow operation starts. Must not throw. */
  readonly onActivity?: (activity: Activity) => void;
}

/** What a render pass would produce for one destination. */
export interface PreviewFile {
  readonly resource: Resource;
  /** Undefined if rendering failed, or if the file would be removed with its item. */
  readonly content: Buffer | undefined;
  /** Why a pass would leave the destination unchanged; empty if it wouldn't. */
  readonly held: string;
  /** The error; empty if there is none. */
  readonly error: string;
  /** About the keys that the template has skipped. */
  readonly warnings: readonly string[];
  /** The keys that the render looked up; undefined if it failed before that. */
  readonly dependencies: Dependencies | undefined;
  /** The current destination; undefined if it wasn't requested or can't be inspected. */
  readonly look: Look | undefined;
  /** Whether it may contain secrets of the host, as far as that is known. */
  readonly isPrivate: boolean;
  /** Whether its content may be shown only to somebody who asks for it. Its error is redacted already. */
  readonly isSensitive: boolean;
}

export interface RenderOptions {
  /** Whether to inspect the destinations, for a comparison. */
  readonly disk: boolean;
  /** Whether files are treated individually, so that a failure doesn't hold the other files of a group. */
  readonly alone?: boolean;
}

/** Maximum number of concurrent renders and comparisons. */
const AT_ONCE = 16;

/** Renders resources as a render pass does, but stops before anything would be written, and runs no command. */
export class Previewer {
  readonly #options: PreviewOptions;
  readonly #ports: RenderPorts;
  readonly #templates: Templates;

  constructor(options: PreviewOptions) {
    this.#options = options;
    this.#ports = { ...options.ports, files: readOnly(options.ports.files) };
    this.#templates = new Templates(join(options.confdir, 'templates'), this.#ports);
  }

  /** Expands the resources for a snapshot. Fails if the directory of a destination can't be read. */
  async at(snapshot: Snapshot, declared: readonly Resource[]): Promise<RevisionPreview> {
    const { confdir, stateDirectory, strict, signal, onActivity } = this.#options;
    const ports = this.#ports;
    const mirror = new Mirror(snapshot);
    const { report } = new Reporter({ onActivity });
    const pass = { isPreview: true, strict };
    const context = createContext(ports, { pass, stateDirectory, mirror, stopping: signal, report });
    await context.pauses.load();
    const expansion = new Expansion(context, reservedDirectories(confdir, {}));
    expansion.declare(declared);
    const expanded = await expansion.expand(() => true);
    for (const resource of expanded.resources) context.sensitivity.assess(resource);
    return new RevisionPreview(context, this.#templates, this.#options.ports.files, expanded);
  }
}

/** The destinations of the resources at one revision of the keys. */
export class RevisionPreview {
  readonly resources: readonly Resource[];
  /** Errors about the items of a `for_each`, as `FILE:LINE: message`. */
  readonly errors: readonly string[];
  /** The same for keys that a `for_each` skips. */
  readonly warnings: readonly string[];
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
    this.#context = context;
    this.#templates = templates;
    this.#staging = staging;
  }

  get revision(): number {
    return this.#context.mirror.revision;
  }

  /**
   * Renders the destinations that `wanted` selects, in the order of the resources. Fails only if the template files
   * can't be read.
   */
  async render(
    wanted: (resource: Resource) => boolean,
    options: RenderOptions,
  ): Promise<readonly PreviewFile[]> {
    const picked = this.resources.filter(wanted);
    // A file of a group that can't be installed holds the others, so the whole group is rendered.
    const groups = new Set(picked.flatMap(({ groupName }) => groupName ?? []));
    const needed = this.resources.filter(
      (one) => wanted(one) || (one.groupName !== undefined && groups.has(one.groupName)),
    );
    this.#context.report({ type: 'files', count: needed.length });
    const files = await mapConcurrently(needed, AT_ONCE, (resource) => this.#render(resource, options.disk));
    const told = options.alone === true ? files : files.map((file) => groupHold(file, files));
    return told.filter(({ resource }) => wanted(resource));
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
      return messageOf(thrown);
    }
  }

  async #render(resource: Resource, disk: boolean): Promise<PreviewFile> {
    const context = this.#context;
    const template = await this.#templates.usable(resource.srcPath);
    const target = await createTarget(resource, template, context.states);
    let held = context.pauses.reason(resource.dest) ?? '';
    let found = await examine(target, context, { disk });
    if (found.draft === undefined && found.obstacle instanceof Hold && !resource.absent) {
      held ||= found.obstacle.message;
      // The keys hold the file back, but its content is still worth showing. If it can't be rendered, that is what the
      // guard is for.
      const unguarded = new Target({ ...resource, minEntries: 0 }, newState(resource.dest));
      unguarded.template = target.template;
      const shown = await examine(unguarded, context, { disk });
      if (shown.draft !== undefined) found = shown;
    }
    const { draft, look, obstacle } = found;
    const stays = look && reasonToKeep(target, look);
    if (stays !== undefined) held ||= `no longer wanted, but stays: ${stays}`;
    if (obstacle instanceof Hold) held ||= obstacle.message;
    const error = obstacle === undefined || obstacle instanceof Hold ? '' : messageOf(obstacle);
    const isPrivate = target.inputs.isPrivate || look === undefined;
    return {
      resource,
      content: draft?.content,
      held,
      error,
      warnings: draft?.warnings ?? [],
      dependencies: target.dependencies,
      look,
      isPrivate,
      isSensitive: context.sensitivity.isSensitive(resource),
    };
  }
}

export function byDest(files: readonly PreviewFile[]): ReadonlyMap<string, PreviewFile> {
  return new Map(files.map((file) => [file.resource.dest, file]));
}

/** Holds a file if another file of its group can't be installed, because a group is swapped as a whole. */
function groupHold(file: PreviewFile, all: readonly PreviewFile[]): PreviewFile {
  const { groupName, dest } = file.resource;
  if (groupName === undefined || file.held !== '' || file.error !== '') return file;
  const culprit = all.find(
    ({ resource, held, error }) =>
      resource.groupName === groupName && resource.dest !== dest && (held !== '' || error !== ''),
  );
  if (culprit === undefined) return file;
  const held = `its group waits for ${culprit.resource.dest}: ${culprit.error || culprit.held}`;
  return { ...file, held };
}
