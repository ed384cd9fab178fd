/**
 * The rule for reloads. There are three facts about a file: the content that is desired, the one that is on disk, and
 * the one that its service is known to have loaded. A difference between the first two is a change (see `plan.ts`). A
 * difference between the last two is a due reload, and {@link isReloadDue} alone decides that.
 */
import type { Reason } from './reasons/table.ts';

/** What was observed at a destination. */
export interface DiskState {
  /** Differs whenever the file may have changed: see `RenderFiles.version`. */
  readonly stat: string;
  /** Digest of the content; '' if there is no file. */
  readonly sha256: string;
}

/**
 * What a service runs with, compared with the *applied* content: the last that confetd has put in place or found there.
 *
 * A *generation* identifies one load of a service's files. It changes with the main process, with the workers if a
 * reload replaces those, and with each reload by confetd.
 */
export type Loaded =
  /** The service had the applied content in this generation, and the file had this `stat`. */
  | { readonly is: 'Known'; readonly stat: string; readonly generation: string }
  /** The service may have loaded content that somebody else has written. */
  | { readonly is: 'Unknown' }
  | Outdated;

/** Names a generation. `ofService` is what the service's processes show, and `reloadedAt` the end of confetd's last reload. */
export function generationOf(ofService: string | undefined, reloadedAt: number): string {
  return `${ofService ?? ''}@${reloadedAt}`;
}

/** The `reloadedAt` of the generation in which a file is known to be loaded; NaN if there is none. */
export function reloadedAtOf(loaded: Loaded | undefined): number {
  return Number.parseFloat(loaded?.is === 'Known' ? (loaded.generation.split('@').at(-1) ?? '') : '');
}

/** confetd has changed the file, or an operator has asked for a reload, and no reload has succeeded since. */
export interface Outdated {
  readonly is: 'Outdated';
  /** Reloads in a row that have begun but not ended, and the service or command that they were for. */
  readonly interruptions: number;
  readonly reloader: string;
  /** confetd has stopped the service for a restart, and may not have started it again. */
  readonly isRestarting: boolean;
  /** An operator has asked for the reload, and it hasn't been tried since. */
  readonly isRequested: boolean;
  /** Only a SIGHUP has made the reload due: the service has the applied content, and must not be restarted for this. */
  readonly isOnlySignalled: boolean;
  /** The last reload has succeeded, but the file was written to while it ran. */
  readonly wasDisturbed: boolean;
  /** If the file in place is a restored one: the digest of the change that was rolled back. Otherwise ''. */
  readonly rolledBack: string;
  /** Why the last reload has failed. */
  readonly failure: Reason | undefined;
}

export const OUTDATED: Outdated = {
  is: 'Outdated',
  interruptions: 0,
  reloader: '',
  isRestarting: false,
  isRequested: false,
  isOnlySignalled: false,
  wasDisturbed: false,
  rolledBack: '',
  failure: undefined,
};
const UNKNOWN: Loaded = { is: 'Unknown' };

/** A reload that was interrupted this often may be what ends confetd, and waits until the file or its command changes. */
const MAX_INTERRUPTIONS = 2;

/** The part of a file's record that this rule needs. Without an applied version, any content on disk counts as applied. */
export interface LoadRecord {
  readonly applied: { readonly sha256: string } | undefined;
  readonly loaded: Loaded | undefined;
}

/**
 * Whether the service has to be reloaded for this file. An edit is never a reason to: while it is in place, a reload
 * would only make sure that the service runs with it. `disk` is undefined if it hasn't been observed.
 */
export function isReloadDue(record: LoadRecord, disk: DiskState | undefined): boolean {
  const { loaded } = record;
  return (
    loaded?.is === 'Outdated' || (loaded?.is === 'Unknown' && disk !== undefined && !isEdited(record, disk))
  );
}

/** Whether somebody else has written, or removed, what is on disk. */
export function isEdited({ applied }: LoadRecord, disk: DiskState): boolean {
  return applied !== undefined && applied.sha256 !== disk.sha256;
}

/**
 * What is known after a look at the disk and the service. The knowledge survives a new generation, as after a log
 * rotation, and it survives a write to the file that leaves the applied content, such as an edit that was undone. It
 * doesn't survive both, because the service may have been reloaded while something else was on disk.
 */
export function afterObservation(record: LoadRecord, disk: DiskState, generation: string): Loaded {
  const { loaded } = record;
  if (loaded?.is === 'Outdated' || loaded?.is === 'Unknown') return loaded;
  if (isEdited(record, disk)) return UNKNOWN;
  // A missing record alone causes no reload.
  if (loaded === undefined || loaded.stat === disk.stat) return { is: 'Known', stat: disk.stat, generation };
  // The old `stat` stays: a reload that is still in progress may have read the other content.
  return loaded.generation === generation ? loaded : UNKNOWN;
}

/** A file before and after a reload that has succeeded. Each observation is undefined if the file couldn't be read. */
export interface ReloadedFile {
  /** Digest of the content that the reload was for; undefined if that is whatever was on disk. */
  readonly sha256: string | undefined;
  readonly before: DiskState | undefined;
  readonly after: DiskState | undefined;
}

/**
 * What is known after a reload by confetd has succeeded. If the file was written to meanwhile, the reload is repeated,
 * but only once: it may be the reload that does so. `mayTouch`: that is expected, as of `reload_cmd = "touch FILE"`.
 */
export function afterReload(
  loaded: Loaded | undefined,
  { before, after, sha256 = after?.sha256 }: ReloadedFile,
  generation: string,
  mayTouch: boolean,
): Loaded {
  if (after === undefined || after.sha256 !== sha256) return UNKNOWN;
  const isRepetition = loaded?.is === 'Outdated' && loaded.wasDisturbed;
  const isAccepted = before?.sha256 === sha256 && (before.stat === after.stat || mayTouch || isRepetition);
  if (!isAccepted) return { ...OUTDATED, wasDisturbed: true };
  // After an unexpected write, the old `stat` keeps a runtime update from relying on what has been loaded.
  return { is: 'Known', stat: mayTouch ? after.stat : before.stat, generation };
}

/**
 * Whether a reload that has succeeded has read the content that it was for, whatever has been written since. `mayRewrite`:
 * a write since the service was started or signalled is taken for its own, which comes after it has read the file.
 */
export function hasRead({ sha256, before, after }: ReloadedFile, mayRewrite: boolean): boolean {
  return before !== undefined && before.sha256 === sha256 && (mayRewrite || before.stat === after?.stat);
}

/** Whether a due reload has been given up. `reloader` is the service or command that conf.d names now. */
export function isExhausted(loaded: Loaded | undefined, reloader: string | undefined): boolean {
  return (
    loaded?.is === 'Outdated' && loaded.interruptions >= MAX_INTERRUPTIONS && loaded.reloader === reloader
  );
}
