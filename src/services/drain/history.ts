import type { ProcessInfo } from '../os/operating-system.ts';
import { processKey } from '../process/tree.ts';
import type { FileChange, NewContent } from '../types.ts';

/** Bounds the previous versions of files. Beyond it, those of the oldest workers are forgotten. */
const MAX_BYTES = 32 << 20;

/** The workers that one reload has replaced. */
export interface Generation {
  /** When the change began that replaced them, and when it ended; in the clock's monotonic time. */
  readonly replacedFromMs: number;
  readonly replacedByMs: number | undefined;
  /**
   * The versions that the workers have of the files that have changed since. Undefined if one isn't known. The list is
   * replaced and never modified, so that results can be cached by its identity.
   */
  readonly files: readonly NewContent[] | undefined;
}

type Entry = { -readonly [Name in keyof Generation]: Generation[Name] };

/**
 * Remembers which files the old workers of a load balancer run with. A change only leaves references here: the files are
 * parsed if a drain needs them.
 */
export class WorkerHistory {
  /** By process, from the oldest to the newest. */
  readonly #entries = new Map<string, Entry>();

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** Undefined for a worker that somebody else has replaced, or an earlier process of confetd. */
  of(worker: ProcessInfo): Generation | undefined {
    return this.#entries.get(processKey(worker));
  }

  /**
   * Records a change before the service loads it. `old` are the workers that earlier changes may have replaced, and all
   * others are forgotten. `replaced` are those that this change is going to replace.
   */
  begin(
    changed: readonly FileChange[],
    workers: Readonly<Record<'old' | 'replaced', readonly ProcessInfo[]>>,
    nowMs: number,
  ): void {
    const entries = this.#entries;
    const old = new Set(workers.old.map(processKey));
    for (const key of entries.keys()) if (!old.has(key)) entries.delete(key);
    const added: Entry = { replacedFromMs: nowMs, replacedByMs: undefined, files: [] };
    for (const worker of workers.replaced) entries.set(processKey(worker), added);

    const kept = new Set<NewContent['after']>();
    let bytes = 0;
    for (const entry of [...new Set(entries.values())].reverse()) {
      entry.files &&= withPreviousVersions(entry.files, changed);
      for (const { after } of entry.files ?? []) {
        if (!kept.has(after)) bytes += after?.length ?? 0;
        kept.add(after);
      }
      if (bytes > MAX_BYTES) entry.files = undefined;
    }
  }

  end(nowMs: number): void {
    for (const entry of this.#entries.values()) entry.replacedByMs ??= nowMs;
  }
}

function withPreviousVersions(
  files: readonly NewContent[],
  changed: readonly FileChange[],
): readonly NewContent[] | undefined {
  const dests = new Set(files.map(({ dest }) => dest));
  const more = changed.filter(({ dest, role }) => role !== 'certificate' && !dests.has(dest));
  if (more.some((file) => file.isBeforeAssumed || (file.before === undefined && !file.isNew)))
    return undefined;
  return more.length === 0 ? files : [...files, ...more.map(({ dest, before }) => ({ dest, after: before }))];
}
