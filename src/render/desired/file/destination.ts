import { type Clock, withTimeout } from '../../../lib/io/index.ts';
import type { Resource } from '../../confdir/index.ts';
import { differences, type ObserveDeps, type Observed, observe, sha256 } from '../../disk/index.ts';
import { type DiskState, type Reason, reasonOf } from '../../model/index.ts';

/** Number of destinations that are looked at in one turn of the event loop. */
const SLICE = 128;
/** A mount that hangs must not delay the status. Its files are overdue until it responds, or their operations fail. */
const SCAN_TIMEOUT_MS = 1_000;

type Observation =
  /** `attributes` says how the mode and the owner differ from those that the resource wants. */
  | {
      readonly is: 'Read';
      readonly disk: DiskState;
      readonly attributes: readonly string[];
      readonly modifiedAtMs: number;
    }
  | { readonly is: 'Unreadable'; readonly reason: Reason };

/** What was last seen at one destination. Observations may overlap with each other, and with confetd's own writes. */
export class Destination {
  #last: Observation | undefined;
  /**
   * Observations are numbered as they begin. A result is discarded unless its number is above `#newest`: a slow read
   * that began before confetd's own write would otherwise report the old content as an edit.
   */
  #begun = 0;
  #newest = 0;
  /** The newest observation that has ended, and the one that a scan has stopped waiting for. See {@link isOverdue}. */
  #ended = 0;
  #awaited = 0;
  readonly #onChange: () => void;

  /** `onChange` is called when {@link last} changes, or the file becomes overdue. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Undefined before the first observation, and after a write by confetd. */
  get last(): Observation | undefined {
    return this.#last;
  }

  /** The file's `stat` and digest at the last observation; undefined if there is none, or the file was unreadable. */
  get disk(): DiskState | undefined {
    return this.#last?.is === 'Read' ? this.#last.disk : undefined;
  }

  /** Whether a scan has timed out and nothing has been seen since it began, so that {@link last} may be stale. */
  get isOverdue(): boolean {
    return this.#ended < this.#awaited;
  }

  /** Must be called before a scan. The returned function records that the scan has timed out. */
  beginScan(): () => void {
    const next = this.#begun + 1;
    return () => {
      this.#awaited = Math.max(this.#awaited, next);
      this.#onChange();
    };
  }

  /** Must be called after confetd may have changed the file, or has failed to read it. */
  invalidate(): void {
    this.#last = undefined;
    this.#newest = this.#begun;
    this.#onChange();
  }

  /** Reads the file. Fails like `observe`. */
  async read(resource: Resource, deps: ObserveDeps, isReadOnly: boolean): Promise<Observed> {
    const number = ++this.#begun;
    const store = (observation: Observation): void => {
      this.#ended = Math.max(this.#ended, number);
      if (number <= this.#newest) return;
      this.#last = observation;
      this.#newest = number;
      this.#onChange();
    };
    try {
      const observed = await observe(resource, deps, isReadOnly);
      const content = observed.file?.content;
      store({
        is: 'Read',
        // Give an unknown `stat` a unique value, so that two such observations never suggest that the file was untouched.
        disk: {
          stat: observed.version === 'unknown' ? `unknown ${number}` : observed.version,
          sha256: sha256(content),
        },
        attributes: differences(resource.dest, observed, content, false),
        modifiedAtMs: observed.file?.modifiedAtMs ?? 0,
      });
      return observed;
    } catch (error) {
      store({ is: 'Unreadable', reason: reasonOf(error) });
      throw error;
    }
  }

  /** Reads the file if it may have changed since the last observation. Never rejects. */
  async refresh(resource: Resource, deps: ObserveDeps): Promise<DiskState | undefined> {
    const number = ++this.#begun;
    const stat = this.disk && (await deps.files.version(resource.dest).catch(() => undefined));
    if (stat !== undefined && stat === this.disk?.stat) {
      this.#ended = Math.max(this.#ended, number);
      return this.disk;
    }
    await this.read(resource, deps, true).catch(() => undefined);
    // Read again if a write by confetd has invalidated the observation meanwhile.
    if (this.#last === undefined) await this.read(resource, deps, true).catch(() => undefined);
    return this.disk;
  }
}

interface Scanned {
  readonly resource: Resource;
  readonly destination: Destination;
}
type ScanDeps = ObserveDeps & { readonly clock: Clock };

/** Refreshes what is known of the destinations, in slices. Changes nothing on disk. */
export async function refreshAll(files: readonly Scanned[], deps: ScanDeps): Promise<void> {
  await Promise.all(await beginAll(files, deps));
}

/** Like {@link refreshAll}, but doesn't wait for a mount that hangs: see {@link Destination.isOverdue}. */
export async function scan(files: readonly Scanned[], deps: ScanDeps): Promise<void> {
  const onTimeouts = files.map(({ destination }) => destination.beginScan());
  const begun = await beginAll(files, deps);
  if (begun.length === 0) return;
  const results = await withTimeout(deps.clock, SCAN_TIMEOUT_MS, Promise.all(begun));
  if (results === undefined) for (const onTimeout of onTimeouts) onTimeout();
}

async function beginAll(files: readonly Scanned[], deps: ScanDeps): Promise<readonly Promise<unknown>[]> {
  const begun: Promise<unknown>[] = [];
  for (const { resource, destination } of files) {
    if (begun.length % SLICE === 0 && begun.length > 0) await deps.clock.yield();
    begun.push(destination.refresh(resource, deps));
  }
  return begun;
}
