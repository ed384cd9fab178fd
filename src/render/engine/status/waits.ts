import { ConfetdError } from '../../../lib/index.js';
import type { Clock } from '../../../lib/io/index.js';
import type { RenderWaitResponse } from '../../../proto/generated/render.js';
import { cleanKey, inSubtrees, textPrefix } from '../../backends/index.js';
import type { Resource } from '../../confdir/index.js';
import { unitOf } from '../controller/members.js';
import type { Reason } from '../core/reasons.js';
import { reasonOfFile, stateOf } from '../core/status.js';
import type { Definition } from '../file/definition.js';
import type { FileSet } from '../file/file-set.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { KeysChanged } from '../keys/changes.js';
import { editBeforeLoad, factsOf } from './facts.js';
import type { Schedule } from './reports.js';

/** Bounds on the commits that are remembered, on their keys, on the files of deleted items, and on waiting callers. */
const MAX_COMMITS = 1_024;
const MAX_NAMES = 200_000;
const MAX_REMOVED = 1_024;
const MAX_WAITING = 1_024;

export interface WaitedFiles {
  readonly files: FileSet;
  scheduleOf(file: ManagedFile): Schedule;
  nextDefinitionOf(file: ManagedFile): Definition | undefined;
}

export interface WaitedKeys {
  /** The newest revision for which the controller has all files. */
  knownRevision(): number;
  /** Whether the keys of a revision have been received, from a source that is still connected. */
  hasArrived(revision: number): boolean;
}

/** Describes the caller's change further. See `RenderWaitRequest`. */
export interface WaitOptions {
  /** The keys of the change. Without any, they are those that its revisions have changed. */
  readonly keys?: readonly string[];
  /** The first revision of the change; by default, its only one. */
  readonly since?: number;
  /** Also waits for files that only earlier revisions have affected. */
  readonly includesEarlier?: boolean;
}

export interface WaitRequest extends WaitOptions {
  readonly revision: number;
  readonly timeoutMs: number;
}

/** The keys of a change, as far as they are known. */
export interface ChangedNames {
  /** Undefined if the change is no longer remembered, or hasn't arrived. It may then have changed any key. */
  readonly names: ReadonlySet<string> | undefined;
  readonly hasKeyIn: (subtree: string) => boolean;
}

/** What has become of the files that a revision affects. */
export interface RevisionReport
  extends Pick<RenderWaitResponse, 'files' | 'latencyMs' | 'timedOut' | 'unread' | 'unreadKeys'> {
  readonly change: ChangedNames;
  /** Whether or not they had to be written. */
  readonly affected: ReadonlySet<ManagedFile>;
  readonly problems: readonly { readonly dest: string; readonly reason: Reason }[];
}

type Commit = Pick<KeysChanged, 'range' | 'names' | 'namesByRevision' | 'committedAtMs'>;

/** The files that a revision may affect. Until a file has been rendered, it isn't certain which keys it reads. */
interface Readers {
  readonly change: ChangedNames;
  readonly files: readonly ManagedFile[];
  readonly isAffected: (file: ManagedFile) => boolean;
}

interface Waiter {
  readonly request: WaitRequest;
  /** Whether its revision has been seen to arrive. It then doesn't matter if the source is lost. */
  hasArrived: boolean;
  /** Undefined until the files of the revision are known. `open` are the files that haven't been seen to be done. */
  progress: { readonly readers: Readers; readonly open: ManagedFile[] } | undefined;
  answer(timedOut: boolean): void;
}

/**
 * Answers callers that wait for a revision. It remembers only which keys the recent revisions have changed. The answer
 * is derived from the files that read those keys, so a late caller gets their current results.
 */
export class Waits {
  readonly #clock: Clock;
  readonly #controller: WaitedFiles;
  readonly #keys: WaitedKeys;
  /** By ascending revision. */
  readonly #commits: Commit[] = [];
  #names = 0;
  /** The controller forgets these as soon as they are removed. */
  readonly #removed = new Set<ManagedFile>();
  readonly #waiting = new Set<Waiter>();
  #isClosed = false;

  constructor(clock: Clock, controller: WaitedFiles, keys: WaitedKeys) {
    this.#clock = clock;
    this.#controller = controller;
    this.#keys = keys;
  }

  onCommitted({ isOtherHistory, range, names, namesByRevision, committedAtMs }: KeysChanged): void {
    const commits = this.#commits;
    commits.push({ range, names, namesByRevision, committedAtMs });
    this.#names += names?.size ?? 0;
    while (commits.length > 1 && (isOtherHistory || commits.length > MAX_COMMITS || this.#names > MAX_NAMES))
      this.#names -= commits.shift()?.names?.size ?? 0;
    for (const waiter of this.#waiting)
      waiter.hasArrived =
        (waiter.hasArrived && !isOtherHistory) || this.#keys.hasArrived(waiter.request.revision);
  }

  /** The file of a deleted item has been reconciled. */
  onRemoved(file: ManagedFile): void {
    const [oldest] = this.#removed.add(file);
    if (this.#removed.size > MAX_REMOVED && oldest !== undefined) this.#removed.delete(oldest);
  }

  /** Must be called when a file may have become done. */
  update(): void {
    for (const waiter of this.#waiting) if (this.#isDone(waiter)) waiter.answer(false);
  }

  /** Resolves once the files are done, or after the timeout with what is known by then. Fails with `resource_exhausted`. */
  wait(request: WaitRequest): Promise<RevisionReport> {
    return new Promise((resolve) => {
      const answer = (timedOut: boolean): void => {
        this.#waiting.delete(waiter);
        timer?.cancel();
        resolve(this.#report(waiter, timedOut));
      };
      const waiter: Waiter = { request, hasArrived: false, progress: undefined, answer };
      const isDone = this.#isDone(waiter);
      if (!isDone && this.#waiting.size >= MAX_WAITING)
        throw new ConfetdError(
          'resource_exhausted',
          `confetd: more than ${MAX_WAITING} callers wait for renders`,
        );
      const isFinal = isDone || this.#isClosed;
      const timer = isFinal ? undefined : this.#clock.schedule(request.timeoutMs, () => answer(true));
      if (isFinal) answer(!isDone);
      else this.#waiting.add(waiter);
    });
  }

  /** Answers all callers, also later ones, since nothing more will be done. */
  close(): void {
    this.#isClosed = true;
    for (const waiter of this.#waiting) waiter.answer(true);
  }

  #isDone(waiter: Waiter): boolean {
    const { revision, includesEarlier } = waiter.request;
    // While the source is lost, the store may have been restored, so that the caller's revision is another one of the
    // same number.
    waiter.hasArrived ||= this.#keys.hasArrived(revision);
    if (!waiter.hasArrived || this.#keys.knownRevision() < revision) return false;
    if (waiter.progress === undefined) {
      const readers = this.#readersOf(waiter.request);
      waiter.progress = { readers, open: [...(includesEarlier ? this.#controller.files : readers.files)] };
    }
    const { readers, open } = waiter.progress;
    const isOpen = (file: ManagedFile): boolean =>
      this.#isPending(file, revision) && (includesEarlier || readers.isAffected(file));
    for (let file = open.at(-1); file !== undefined && !isOpen(file); file = open.at(-1)) open.pop();
    if (open.length > 0) return false;
    // A reload may have become due for a file that was done.
    for (const file of readers.files.filter(isOpen)) open.push(file);
    return open.length === 0 && (includesEarlier || !this.#awaitsBisection(readers, revision));
  }

  /** Whether an affected file has only failed in a batch with unrelated units, one of which may be at fault. */
  #awaitsBisection({ files, isAffected }: Readers, revision: number): boolean {
    const units = new Set<string>();
    let largest = 0;
    for (const file of files) {
      const result = file.finished?.result;
      if (result?.type !== 'failedInBatch' || file.matchedRevision >= revision || !isAffected(file)) continue;
      units.add(file.sharedUnit ?? unitOf(file.resource));
      largest = Math.max(largest, result.batchSize);
    }
    return largest > units.size;
  }

  /** Whether a file has yet to be reconciled for a revision, or its service has yet to be reloaded. */
  #isPending(file: ManagedFile, revision: number): boolean {
    if (!this.#controller.files.has(file)) return false;
    if (file.finished === undefined || (file.pendingRevision ?? Number.POSITIVE_INFINITY) <= revision)
      return true;
    // What has happened after it has matched the revision, such as a pause, doesn't stand in for the reload.
    const result = file.matchedRevision >= revision ? undefined : file.reason;
    const hasFailed = (result ?? file.reloadFailure) !== undefined;
    // The service may have loaded an edit instead, which the next reconcile either replaces or reports.
    const isInDoubt =
      file.isDirty && file.resource.service !== undefined && file.record.value.loaded?.is === 'Unknown';
    return !hasFailed && (isInDoubt || this.#controller.scheduleOf(file).dueReload !== undefined);
  }

  #commitOf(revision: number): Commit | undefined {
    return this.#commits.find(({ range }) => range.from <= revision && revision <= range.to);
  }

  #changeOf({ revision, since = revision, keys = [] }: Omit<WaitRequest, 'timeoutMs'>): ChangedNames {
    const names = keys.length > 0 ? new Set(keys.map(cleanKey)) : this.#namesOf(since, revision);
    return { names, hasKeyIn: names === undefined ? () => true : subtreeTest(names) };
  }

  /** The keys that these revisions have changed; undefined if that isn't known for one of them. */
  #namesOf(from: number, to: number): ReadonlySet<string> | undefined {
    if (from > to) return new Set();
    if (this.#commitOf(from) === undefined || this.#commitOf(to) === undefined) return undefined;
    const parts = this.#commits
      .filter(({ range }) => range.from <= to && from <= range.to)
      .flatMap(({ names, namesByRevision }) =>
        namesByRevision === undefined
          ? [names]
          : [...namesByRevision].filter(([one]) => from <= one && one <= to).map(([, some]) => some),
      );
    if (parts.length === 1) return parts[0];
    return parts.includes(undefined) ? undefined : new Set(parts.flatMap((some) => [...(some ?? [])]));
  }

  #readersOf(request: WaitRequest): Readers {
    const { revision, since = revision } = request;
    const { files } = this.#controller;
    const change = this.#changeOf(request);
    const { names, hasKeyIn } = change;
    const lookedUp = new Map(names === undefined ? [] : files.candidates(names));
    // The index has the lookups of the last render. A file that is dirty gets new ones, and one that is behind has older ones.
    const unindexed = new Set([...files].filter(({ isDirty, reason }) => isDirty || reason !== undefined));
    const namesFor = (file: ManagedFile): readonly Iterable<string>[] => [
      lookedUp.get(file) ?? [],
      (unindexed.has(file) && file.resource.subtrees.some(hasKeyIn) && names) || [],
    ];

    const hasItemOf = ({ item, prefix }: Resource): boolean =>
      item !== undefined && hasKeyIn(prefix + item.key);
    const isAffected = (file: ManagedFile): boolean => {
      const { subtrees, absent } = file.resource;
      // The revision may have added or deleted its item.
      if ((absent || file.firstRevision >= since) && hasItemOf(file.resource)) return true;
      // A new definition may read other keys, but that of a deleted item reads none.
      const next = this.#controller.nextDefinitionOf(file)?.resource;
      if (next !== undefined && (next.absent ? hasItemOf(next) : next.subtrees.some(hasKeyIn))) return true;
      if (absent) return false;
      // A retry alone doesn't make a file that has failed a reader of other keys.
      const lookups = hasNeverRendered(file) ? undefined : file.lastLookups;
      const mayReadOthers =
        file.hasStaleLookups && (file.pendingRevision ?? Number.POSITIVE_INFINITY) <= revision;
      if (names === undefined || lookups === undefined || mayReadOthers) return subtrees.some(hasKeyIn);
      // A render that fails may not get as far as a key whose old value is still in the file.
      for (const some of namesFor(file))
        for (const name of some)
          if (lookups.isAffectedBy(name) || file.appliedLookups?.isAffectedBy(name)) return true;
      return false;
    };
    const removed = [...this.#removed].filter(
      (file) => !files.has(file) && (file.finished?.revision ?? 0) >= since,
    );
    // Neither a render that fails nor a removal that is held up shows that the file has ceased to read a key.
    const isStillAffected = ({ reason, resource, appliedLookups, written }: ManagedFile): boolean => {
      if (!resource.absent) return reason?.code === 'TemplateFailed';
      if (reason === undefined) return written !== undefined && written.revision >= since;
      if (names === undefined || appliedLookups === undefined) return true;
      return [...names].some((name) => appliedLookups.isAffectedBy(name));
    };
    // A file whose group is busy doesn't yet show that its item was deleted before the change.
    let sinceThen: ChangedNames | undefined;
    const isLeftOver = (file: ManagedFile): boolean => {
      const next = this.#controller.nextDefinitionOf(file)?.resource;
      if (next?.item === undefined || !next.absent) return false;
      sinceThen ??= this.#changeOf({ since, revision: this.#keys.knownRevision() });
      return !sinceThen.hasKeyIn(next.prefix + next.item.key);
    };
    return {
      change,
      files: [...files, ...removed].filter((file) => isAffected(file) && !isLeftOver(file)),
      isAffected: (file) => isStillAffected(file) || isAffected(file),
    };
  }

  #report({ request, progress }: Waiter, timedOut: boolean): RevisionReport {
    const { revision, since: first = revision, keys = [] } = request;
    const change = progress?.readers.change ?? this.#changeOf(request);
    const affected = progress?.readers.files.filter(progress.readers.isAffected) ?? [];
    const done = affected.filter((file) => !this.#isPending(file, revision));
    const judged = request.includesEarlier
      ? [...this.#controller.files].filter((file) => !this.#isPending(file, revision))
      : done;
    const committedAtMs = this.#commitOf(revision)?.committedAtMs;
    const since = (atMs = 0): number => (committedAtMs === undefined ? 0 : Math.max(0, atMs - committedAtMs));
    return {
      files: done.flatMap(({ dest, written }) =>
        written === undefined || written.revision < first
          ? []
          : { dest, revision: written.revision, latencyMs: since(written.swappedAtMs) },
      ),
      latencyMs: done.reduce((longest, { finished }) => Math.max(longest, since(finished?.endedAtMs)), 0),
      timedOut,
      change,
      unread: !timedOut && affected.length === 0,
      unreadKeys: timedOut ? [] : this.#unreadOf(keys, affected),
      affected: new Set(affected),
      problems: judged.flatMap((file) => {
        const reason = this.#problemOf(file, revision);
        return reason === undefined ? [] : { dest: file.dest, reason };
      }),
    };
  }

  /** Those of the keys that no template has looked up, and that aren't the item of one of the `affected` files. */
  #unreadOf(keys: readonly string[], affected: readonly ManagedFile[]): string[] {
    const names = new Set(keys.map(cleanKey));
    const unread = new Set(names);
    for (const [file, some] of this.#controller.files.candidates(names)) {
      const { relevantLookups, appliedLookups, resource } = file;
      const isRead = (name: string): boolean =>
        (relevantLookups?.isAffectedBy(name) ?? inSubtrees(resource.subtrees, name)) ||
        appliedLookups?.isAffectedBy(name) === true;
      for (const name of some === names ? unread : some) if (isRead(name)) unread.delete(name);
    }
    for (const { resource } of affected)
      if (resource.item !== undefined) unread.delete(resource.prefix + resource.item.key);
    for (const { resource } of affected.filter(hasNeverRendered))
      for (const name of unread) if (inSubtrees(resource.subtrees, name)) unread.delete(name);
    return [...unread];
  }

  /** Why a file that is done isn't in use with a revision. What later revisions have made of it doesn't count. */
  #problemOf(file: ManagedFile, revision: number): Reason | undefined {
    const facts = factsOf(file, this.#controller.scheduleOf(file));
    const hasMatched = file.matchedRevision >= revision;
    const reason = reasonOfFile({
      ...facts,
      result: hasMatched ? undefined : facts.result,
      edit: hasMatched
        ? file.isDirty
          ? undefined
          : editBeforeLoad(file, facts)
        : (facts.edit ?? (facts.result?.code === 'Modified' ? facts.result : undefined)),
      pending: undefined,
      isSuperseded: false,
    });
    return stateOf(reason) === 'Pending' ? undefined : reason;
  }
}

/** A template that has only failed in this process may read any of its `keys`. */
function hasNeverRendered({ reason, appliedLookups }: ManagedFile): boolean {
  return reason?.code === 'TemplateFailed' && appliedLookups === undefined;
}

/** Returns a test of whether a subtree has one of the names, whose cost doesn't depend on their number. */
function subtreeTest(names: ReadonlySet<string>): (subtree: string) => boolean {
  const paths = new Set<string>(names.size === 0 ? [] : ['']);
  for (const name of names)
    for (
      let end = name.length;
      end > 0 && !paths.has(name.slice(0, end));
      end = name.lastIndexOf('/', end - 1)
    )
      paths.add(name.slice(0, end));
  return (subtree) =>
    textPrefix(subtree) === undefined
      ? paths.has(subtree)
      : [...names].some((name) => inSubtrees([subtree], name));
}
