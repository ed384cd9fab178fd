/** What the controller reports about its groups, and so all that the status and the log know of them. */

import type { FileOutcome, ManagedFile } from '../desired/index.ts';
import type { Reason, Reload, ReloadLoop, ServiceCondition } from '../model/index.ts';
import type { Change } from './change.ts';

/** A file with its outcome. It has a `change` if it differed. */
export type FileReport = FileOutcome & {
  readonly file: ManagedFile;
  readonly change: Change | undefined;
};

export interface GroupReport {
  readonly files: readonly FileReport[];
  /** The revision of the keys; undefined if nothing was rendered, or if a scan has yet to end. */
  readonly revision: number | undefined;
  readonly reloads: readonly Reload[];
  /** Set only when the loop has just been detected. */
  readonly loop: ReloadLoop | undefined;
  /** In terms of Clock.monotonicMs(). `wakeAtMs`: when the next reconcile is due, if one is. */
  readonly beganAtMs: number;
  readonly wakeAtMs: number | undefined;
}

/** What the controller and the group of a file add to its status. */
export interface Schedule {
  readonly isDebouncing: boolean;
  /** Whether an unfinished reconcile has written the file on disk. */
  readonly isJustSwapped: boolean;
  /** What a deferred file waits for, and why a file waits for a reload. */
  readonly deferral: Reason | undefined;
  readonly dueReload: Reason | undefined;
  /** Undefined for a file that has left its group. */
  readonly condition: ServiceCondition | undefined;
  readonly loop: ReloadLoop | undefined;
}

/** A reload group. */
export interface ReportedGroup {
  readonly managedFiles: Iterable<ManagedFile> & { get(dest: string): ManagedFile | undefined };
  readonly condition: ServiceCondition;
  /** In terms of Clock.monotonicMs(). */
  retryAtMs(file: ManagedFile): number | undefined;
}
