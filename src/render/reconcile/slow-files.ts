import { addCount } from '../../lib/index.ts';
import { type Dirty, type ManagedFile, type RenderScheduler, SLOW_MS } from '../desired/index.ts';
import type { EvaluatedFile } from '../model/index.ts';
import type { Change } from './change.ts';
import { changesetOf } from './group-files.ts';
import { linkFiles } from './rules/linked-files.ts';
import type { WorkQueue } from './work-queue.ts';

/** Evaluates the files that may be slow, after the others. Returns the files that have to be deferred. */
export type EvaluateSlow = (progress: Progress) => Promise<ReadonlySet<ManagedFile>>;

interface Progress {
  /** The files that have been evaluated. */
  readonly found: ReadonlyMap<ManagedFile, EvaluatedFile<Change>>;
  /** Adds the file to `found`, unless `mayWait` returns false before its template runs. */
  readonly evaluate: (file: ManagedFile, mayWait: () => boolean) => Promise<void>;
}

/**
 * Keeps the slow files of a reload group from delaying its other files. A reconcile evaluates them last, one at a time,
 * and stops as soon as there is a result to apply or to report, or another file has become dirty. The remaining files
 * are deferred to the next reconcile, together with the changes that are linked to them.
 */
export class SlowFiles {
  readonly #queue: Pick<WorkQueue<ManagedFile>, 'hasDirty'>;
  readonly #scheduler: Pick<RenderScheduler, 'isDelaying'>;
  /** False if the last reconcile has stopped before its slow files got any time. The next must give them some. */
  #mayStopAtOnce = true;

  constructor(
    queue: Pick<WorkQueue<ManagedFile>, 'hasDirty'>,
    scheduler: Pick<RenderScheduler, 'isDelaying'>,
  ) {
    this.#queue = queue;
    this.#scheduler = scheduler;
  }

  /** Must be called before a reconcile evaluates its files. `retried` are those that are retried together. */
  begin(taken: ReadonlyMap<ManagedFile, Dirty>, retried: ReadonlySet<ManagedFile>): EvaluateSlow {
    const fast = [...taken.keys()].filter(({ renderer }) => renderer.speed === 'fast');
    return (progress) => {
      // A file that has only now turned out to be slow has had its time.
      const spentMs = fast.some(({ renderer }) => renderer.speed === 'slow') ? SLOW_MS : 0;
      return this.#evaluate(taken, retried, progress, spentMs);
    };
  }

  async #evaluate(
    taken: ReadonlyMap<ManagedFile, Dirty>,
    retried: ReadonlySet<ManagedFile>,
    { found, evaluate }: Progress,
    earlierMs: number,
  ): Promise<ReadonlySet<ManagedFile>> {
    const files = [...taken.keys()];
    const links = linkFiles(
      [...taken].map(([file, { transactions = [] }]) => ({
        names: [changesetOf(file.resource), ...(retried.has(file) ? ['retry'] : [])],
        transactions,
      })),
    );
    const linkOf = new Map(files.map((file, index) => [file, links[index]]));
    const remaining = files.filter((file) => !found.has(file));
    const waiting = new Map<number | undefined, number>();
    for (const file of remaining) addCount(waiting, linkOf.get(file), 1);

    // A file that stays as it is needn't wait for its transaction, but it may block the rest of its `[[group]]` or retry.
    const isDeferred = (file: ManagedFile): boolean => {
      const type = found.get(file)?.type;
      const isAlone = file.resource.groupName === undefined && !retried.has(file);
      const isFinal = isAlone && (type === 'unchanged' || type === 'failed' || type === 'skipped');
      return !isFinal && Boolean(waiting.get(linkOf.get(file)));
    };
    const isReady = (file: ManagedFile): boolean =>
      found.get(file)?.type === 'unchanged' ? !waiting.get(linkOf.get(file)) : !isDeferred(file);
    let hasResult = files.some(isReady);
    let spentMs = earlierMs;
    // A file that waits for a limit is ready in each reconcile, so stopping for it again and again would be a busy loop.
    const hasNewResult = files.some(
      (file) => isReady(file) && (file.deferral?.code ?? 'Applying') === 'Applying',
    );
    const losesNoTime = (): boolean => this.#scheduler.isDelaying && (hasNewResult || this.#queue.hasDirty);
    const mayWait = (): boolean => {
      const mayStop = this.#mayStopAtOnce || spentMs >= SLOW_MS;
      return !losesNoTime() && !(mayStop && (hasResult || this.#queue.hasDirty));
    };

    // As in `RenderScheduler`: the doubtful files first, and of those the one with the newest change.
    const isSlow = ({ renderer }: ManagedFile): number => Number(renderer.speed === 'slow');
    const newest = (file: ManagedFile): number => taken.get(file)?.transactions?.at(-1)?.to ?? 0;
    remaining.sort((a, b) => isSlow(a) - isSlow(b) || (isSlow(a) ? 0 : newest(b) - newest(a)));
    for (const file of remaining) {
      const beforeMs = file.history.totals.renderMs;
      if (mayWait()) await evaluate(file, mayWait);
      if (!found.has(file)) break;
      spentMs += file.history.totals.renderMs - beforeMs;
      addCount(waiting, linkOf.get(file), -1);
      hasResult ||= isReady(file);
    }
    const deferred = new Set(files.filter(isDeferred));
    this.#mayStopAtOnce = deferred.size === 0 || spentMs >= SLOW_MS || losesNoTime();
    return deferred;
  }
}
