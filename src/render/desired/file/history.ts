import { authorText, TRIGGER_TEXT, withoutVolatile } from '../../../lib/text/index.ts';
import type { ChangedKey, LineCounts, RenderCause } from '../../../proto/generated/render.ts';
import { sha256 } from '../../disk/index.ts';
import { type Reason, stateOf } from '../../model/index.ts';
import { countLines } from './count-lines.ts';
import type { Dirty, Trigger } from './dirty.ts';
import { type Excerpt, excerptOf } from './excerpt.ts';
import { UndoTracker } from './undo.ts';

/** How one reconcile has ended for a file. */
export interface HistoryEntry {
  /** When it ended, in Unix milliseconds. */
  readonly at: number;
  readonly durationMs: number;
  readonly trigger: Trigger;
  /** Of the keys that the file was evaluated with. */
  readonly revision: number;
  readonly written: boolean;
  /** Undefined if the file is up to date. */
  readonly reason: Reason | undefined;
  /** Reconciles in a row with the same result, of which this is the last. */
  readonly times: number;
  /** The newest of the changes that caused it. */
  readonly cause: ChangedKey | undefined;
}

/** A change of a file's content. */
export interface RecordedChange {
  /** Undefined if the change is too large. */
  readonly excerpt: Excerpt | undefined;
  /** Of the keys that the new version was rendered from. */
  readonly revision: number;
}

/** A change that isn't on disk. */
interface UnwrittenChange extends RecordedChange {
  readonly isRejected: boolean;
  /** The digest of the content that the change would replace. */
  readonly baseSha256: string;
}

/** The contents are undefined if there is no file. */
interface Versions {
  readonly before: Buffer | undefined;
  readonly after: Buffer | undefined;
  readonly revision: number;
  readonly isSensitive: boolean;
}

type NewEntry = Omit<HistoryEntry, 'times' | 'cause'>;

const MAX_ENTRIES = 5;

/** What has happened to a file since confetd was started. It is only shown, and decides nothing about the file. */
export class FileHistory {
  /** The times are in Unix milliseconds, and 0 if there has been none. */
  readonly totals = {
    renders: 0,
    renderMs: 0,
    swaps: 0,
    swappedAt: 0,
    reloads: 0,
    failedReloads: 0,
    failures: 0,
    succeededAt: 0,
  };
  /**
   * Whether any version of the file may have contained more than keys, such as variables of the host. Permission to
   * read the keys then isn't enough to see the file's text. It is never reset, because earlier output is still kept.
   */
  isPrivate = false;
  /**
   * Whether the content that is about to be replaced isn't confetd's own render: `Excerpt.isForeign` for the next
   * excerpt. It is set at the evaluation, because after the swap the record describes the new content.
   */
  replacesForeign = false;
  /** See `Evaluation.paused`. The whole content is kept, because somebody may edit any line of a paused file. */
  paused: { readonly content: Buffer | undefined; readonly revision: number } | undefined;
  pausedFailure: Reason | undefined;
  readonly undo = new UndoTracker();
  #entries: readonly HistoryEntry[] = [];
  #cause: RenderCause | undefined;
  #caused: HistoryEntry | undefined;
  #failedCause: RenderCause | undefined;
  #lines: LineCounts | undefined;
  #written: RecordedChange | undefined;
  #unwritten: UnwrittenChange | undefined;

  /** Newest first. */
  get entries(): readonly HistoryEntry[] {
    return this.#entries;
  }

  get isEmpty(): boolean {
    return this.#entries.length === 0;
  }

  /** The last relevant changes of keys; undefined if there have been none, or if an edit came later. */
  get cause(): RenderCause | undefined {
    return this.#cause;
  }

  /** The reconcile that handled the cause, or that edit. If it failed, its latest retry. */
  get caused(): HistoryEntry | undefined {
    return this.#caused;
  }

  /**
   * The changes with which the file began to fail, or the first that it didn't get while it is blocked. Later changes are
   * often harmless, but don't reach the file either. Undefined if something else was the reason, or the file is fine.
   */
  get failedCause(): RenderCause | undefined {
    return this.#failedCause;
  }

  /** The size of the last change, written or not; undefined if there was none, or the file is too large. */
  get lines(): LineCounts | undefined {
    return this.#lines;
  }

  /** The last change that was written, and wasn't rolled back. */
  get written(): RecordedChange | undefined {
    return this.#written;
  }

  /** The change that the latest attempt has left unwritten. */
  get unwritten(): UnwrittenChange | undefined {
    return this.#unwritten;
  }

  /**
   * Says in a log line why the file is rendered: which keys were changed, by whom and when, such as
   * `delete /web/a by alice at 2026-12-23T03:12:07.120Z`, or what else caused it.
   */
  because({ cause, trigger = 'retry' }: Dirty): string {
    // A retry is about the change that failed before.
    const changes = cause ?? (trigger === 'retry' ? this.#cause : undefined);
    if (changes === undefined) return TRIGGER_TEXT[trigger];
    const more = changes.count - changes.keys.length;
    return [...changes.keys.map(changeText), ...(more > 0 ? [`${more} more`] : [])].join(', ');
  }

  forgetFailedCause(): void {
    this.undo.clear();
    this.#failedCause = undefined;
  }

  /** `failedCause`: the changes that weren't applied, if that is known from something else than the cause. */
  record(entry: NewEntry, cause: RenderCause | undefined, failedCause = cause): void {
    const [last, ...before] = this.#entries;
    if (entry.reason === undefined) {
      this.#failedCause = undefined;
      this.totals.succeededAt = entry.at;
    } else if (stateOf(last?.reason) !== 'Failed') this.#failedCause ??= failedCause;
    const isSame = last !== undefined && isRepetition(last, entry);
    const kept = { ...entry, times: isSame ? last.times + 1 : 1, cause: cause?.keys[0] };
    this.#entries = [kept, ...(isSame ? before : this.#entries)].slice(0, MAX_ENTRIES);
    this.#cause = cause ?? this.#cause;
    if (cause !== undefined || this.#caused?.reason !== undefined) this.#caused = kept;
  }

  /** Makes an edit of the template or the resource the last change, if the latest reconcile shows an effect of it. */
  recordEdit(): void {
    const [latest, previous] = this.#entries;
    if (latest?.written !== true && latest?.reason?.code === previous?.reason?.code) return;
    this.#cause = undefined;
    this.#caused = latest;
  }

  recordLines({ before, after, revision }: Versions): void {
    const counts = countLines(before, after);
    this.#lines = counts && { ...counts, revision };
  }

  recordWritten(versions: Versions): void {
    this.#written = this.changeOf(versions);
    this.forgetUnwritten();
  }

  recordUnwritten(versions: Versions, isRejected: boolean): void {
    this.#unwritten = { ...this.changeOf(versions), isRejected, baseSha256: sha256(versions.before) };
  }

  forgetUnwritten(): void {
    this.#unwritten = undefined;
  }

  changeOf(
    { before, after, revision, isSensitive }: Versions,
    isForeign = this.replacesForeign,
  ): RecordedChange {
    return { excerpt: excerptOf(before, after, isSensitive, isForeign), revision };
  }
}

/** Repeated resyncs, and retries with the same error, share one entry: hours of them would displace all others. */
function isRepetition(last: HistoryEntry, next: NewEntry): boolean {
  return (
    ['resync', 'retry', 'lookup'].includes(next.trigger) &&
    last.trigger === next.trigger &&
    !last.written &&
    !next.written &&
    withoutVolatile(JSON.stringify([last.reason])) === withoutVolatile(JSON.stringify([next.reason]))
  );
}

function changeText({ key, deleted, changedBy, changedAt }: ChangedKey): string {
  const change = `${deleted ? 'delete' : 'put'} ${key}`;
  if (changedBy === undefined) return change;
  const expiry = changedBy.isInternal && deleted ? ' (lease ended)' : '';
  return `${change} by ${authorText(changedBy)}${expiry} at ${new Date(changedAt).toISOString()}`;
}
