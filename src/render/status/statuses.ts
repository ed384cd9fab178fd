import { maskCredentials } from '../../lib/credentials/index.ts';
import type { RenderStatusResponse, ResourceStatus } from '../../proto/generated/render.ts';
import { type BriefStatus, type FileSelection, MAX_LISTED_PENDING } from '../../proto/index.ts';
import type { Loader, ManagedFile } from '../desired/index.ts';
import { configFailureOfFile, heldBack, toldBy } from './config-failure.ts';
import { MAX_SKIPPED, type StatusDeps } from './deps.ts';
import { lastAppliedRevision, needsAttention, newsOf, statusOf } from './file-status.ts';

/** Enough to tell the versions of one template apart. */
const TEMPLATE_DIGEST_LENGTH = 8;
/** Bounds the files without `for_each` that have metrics although they need no attention. */
const MAX_QUIET_MONITORED = 2_000;

const EMPTIED = 'conf.d has no files left, so no file is written and no hook runs';

/** Whether conf.d is empty, but has had resources or hooks. That of a host which only stores keys is no news. */
function isEmptied(configuration: Loader['configuration']): boolean {
  const { isEmpty, files = [] } = configuration ?? {};
  return isEmpty === true && files.some(({ resources, hooks }) => resources.length + hooks.length > 0);
}

/** See `RenderProgress`. */
interface Progress {
  readonly changedRevision: number;
  readonly areFilesKnown: boolean;
}

/** Derives the status of a daemon's files from their present state. */
export class Statuses {
  readonly #deps: StatusDeps;
  readonly #progress: Progress;

  constructor(deps: StatusDeps, progress: Progress) {
    this.#deps = deps;
    this.#progress = progress;
  }

  /** All files of a `for_each` have the same template, so one entry stands for any number of them. */
  #declared(): RenderStatusResponse['declared'] {
    const { controller, loader } = this.#deps;
    const templates = new Map<string, string>();
    // A stored template is a key, so it is the same on all hosts that have its set and its revision.
    for (const { resource, definition } of controller.files)
      if (resource.templateRoot === undefined) templates.set(resource.srcPath, definition.templateDigest);
    return (loader.configuration?.resources ?? []).map(({ name, dest, srcPath, subtrees, forEach }) => ({
      name,
      dest,
      subtrees: [...subtrees],
      forEach: forEach !== undefined,
      template: templates.get(srcPath)?.slice(0, TEMPLATE_DIGEST_LENGTH) ?? '',
    }));
  }

  whole(): Omit<RenderStatusResponse, 'sensitiveSubtrees'> {
    const { unlistedPending: _, ...status } = this.#statusOfFiles('all');
    return status;
  }

  brief(selection: FileSelection = 'notable'): Omit<BriefStatus, 'sensitiveSubtrees'> {
    const { controller, loader } = this.#deps;
    const { files } = controller;
    const { resources, ...rest } = this.#statusOfFiles(selection);
    const brief = { ...rest, notableFiles: resources, fileCount: files.size };
    if (selection !== 'monitored') return brief;
    const plain = resources.filter(({ dest }) => files.get(dest)?.resource.item === undefined);
    return { ...brief, counters: [...plain, ...files.itemCounters(loader.configuration?.resources ?? [])] };
  }

  /**
   * `held` has the destinations of the files that an error in the configuration holds back. For `unready` and
   * `reported`, `#abridge` narrows the result.
   */
  #select(selection: FileSelection, held: ReadonlyMap<string, unknown>): readonly ManagedFile[] {
    const { controller, clock } = this.#deps;
    const { files } = controller;
    if (typeof selection === 'object') return [files.get(selection.dest) ?? []].flat();
    const heldOr = (isSelected: (file: ManagedFile) => boolean) =>
      [...files].filter((file) => (held.size > 0 && held.has(file.dest)) || isSelected(file));
    switch (selection) {
      case 'none':
        return [];
      case 'unready':
        return files.inOrder(
          new Set([
            ...[...held.keys()].flatMap((dest) => files.get(dest) ?? []),
            ...controller.unreadyFiles(),
          ]),
        );
      case 'notable':
        return heldOr((file) => newsOf(controller.assess(file)) !== 'none');
      case 'monitored': {
        const nowMs = clock.wallMs();
        let plainFiles = 0;
        return heldOr(
          (file) =>
            (file.resource.item === undefined && ++plainFiles <= MAX_QUIET_MONITORED) ||
            needsAttention(file, controller.assess(file), nowMs),
        );
      }
      case 'reported':
      case 'all':
        return [...files];
    }
  }

  /** Keeps the notable files, but of those that are merely pending, only the first ones. */
  #abridge(files: readonly ManagedFile[], held: ReadonlyMap<string, unknown>) {
    const { controller, feed, mirror } = this.#deps;
    // A file that is ahead of the keys shows the host's reporter that the store may have been restored.
    const isAhead = (file: ManagedFile): boolean =>
      feed.loaded && lastAppliedRevision(file) > mirror.revision;
    let pending = 0;
    const listed = files.filter((file) => {
      const news = held.has(file.dest) ? 'more' : newsOf(controller.assess(file));
      return news === 'pending' ? isAhead(file) || ++pending <= MAX_LISTED_PENDING : news === 'more';
    });
    return { listed, unlistedPending: Math.max(0, pending - MAX_LISTED_PENDING) };
  }

  #statusOfFiles(
    selection: FileSelection,
  ): Omit<RenderStatusResponse, 'sensitiveSubtrees'> & Pick<BriefStatus, 'unlistedPending'> {
    const { controller, feed, loader, reporter } = this.#deps;
    const { errors, warnings } = loader;
    const held = heldBack(controller.files, errors);
    const told = toldBy([...held.values()]);
    const selected = this.#select(selection, held);
    const { listed, unlistedPending } =
      selection === 'unready' || selection === 'reported'
        ? this.#abridge(selected, held)
        : { listed: selected, unlistedPending: 0 };
    return {
      resources: listed.map((file) => statusOf(file, held.get(file.dest), this.#deps)),
      ...(unlistedPending > 0 && { unlistedPending }),
      ...feed.state.fields,
      configErrors: errors
        .map(({ message }) => message)
        .filter((message) => !told.has(message))
        .map(maskCredentials),
      configErrorCount: errors.length,
      staleLists: [],
      halts: [],
      problems: [],
      declared:
        selection === 'notable' || selection === 'reported' || selection === 'all' ? this.#declared() : [],
      skippedKeys: this.#skippedKeys(),
      changedRevision: this.#progress.changedRevision,
      filesKnown: this.#progress.areFilesKnown,
      histograms: reporter.meters.snapshot(),
      // The daemon adds what it has to say about itself.
      warnings: warnings.map(({ message }) => message),
      ...(isEmptied(loader.configuration) && { note: EMPTIED }),
      reportedAs: '',
      host: '',
      configDigest: '',
      servesKeys: false,
      hidden: 0,
      hooks: [],
      hiddenHooks: 0,
    };
  }

  ofFile(file: ManagedFile): ResourceStatus {
    return statusOf(file, configFailureOfFile(file.definition, this.#deps.loader.errors), this.#deps);
  }

  /** The most recently written keys that are skipped, and the matches that a `for_each` skips. */
  #skippedKeys(): string[] {
    const { controller, loader } = this.#deps;
    const named = controller.files
      .inOrder(controller.files.withKeyWarnings)
      .flatMap(({ warnings, renderer }) =>
        warnings.flatMap((warning) =>
          warning.code === 'KeysSkipped'
            ? warning.keys.flatMap((key) => renderer.skipped.get(key) ?? [])
            : [],
        ),
      );
    const keys = [
      ...loader.warnings.flatMap(({ key }) => (key === undefined ? [] : [key, `${key}/`])),
      ...named.sort((a, b) => b.revision - a.revision).map(({ key }) => key),
    ];
    return [...new Set(keys)].slice(0, MAX_SKIPPED);
  }
}
