/** What the controller reports about its groups, and so all that the status and the log know of them. */
import type { Health, ServiceResult } from '../../service/index.js';
import type { Reason, ReloadLoop } from '../core/reasons.js';
import type { Result } from '../core/types.js';
import type { Dirty } from '../file/dirty.js';
import type { ManagedFile } from '../file/managed-file.js';
import type { Replacement } from '../file/replacement.js';

/** What a reconcile has done with one file. */
export interface FileReport {
  readonly file: ManagedFile;
  readonly result: Result;
  /** Why it was reconciled; undefined if the result is only that of a journal. */
  readonly dirty: Dirty | undefined;
  /** Of the keys that it was evaluated with. */
  readonly revision: number;
  readonly replacement: Replacement | undefined;
  /** Clock.monotonicMs() of the swap, if the new file has stayed in place. */
  readonly swappedAtMs: number | undefined;
  /** See `Condition`. */
  readonly isUsable: boolean;
}

export interface GroupReport {
  readonly files: readonly FileReport[];
  readonly reloads: readonly ReloadReport[];
  /** Set only when the loop has just been detected. */
  readonly loop: ReloadLoop | undefined;
  /** In terms of Clock.monotonicMs(). See `Outcome` for `wakeAtMs`. */
  readonly beganAtMs: number;
  readonly wakeAtMs: number | undefined;
}

/** How a reload has ended. */
export interface ReloadReport {
  /** The name of the service, or the command. */
  readonly reloader: string;
  readonly isService: boolean;
  readonly dests: readonly string[];
  readonly durationMs: number;
  /** Its output is redacted. */
  readonly result: ServiceResult;
  /** Undefined if it has succeeded. */
  readonly failure: Reason | undefined;
}

/** The result of a file that wasn't deferred. */
export interface FileOutcome extends FileReport {
  /** Undefined if the file is as desired. */
  readonly reason: Reason | undefined;
  /** Whether it is the first in this process, and whether it differs from the last. */
  readonly isFirst: boolean;
  readonly isNew: boolean;
  readonly retryInMs: number | undefined;
}

/** What the controller and the group of a file add to its status. */
export interface Schedule {
  readonly isDebouncing: boolean;
  /** In terms of Clock.monotonicMs(); undefined if no attempt is scheduled. */
  readonly retryAtMs: number | undefined;
  readonly health: Health | undefined;
  readonly loop: ReloadLoop | undefined;
}

/** A reload group. */
export interface ReportedGroup {
  readonly members: Iterable<ManagedFile> & { get(dest: string): ManagedFile | undefined };
  readonly health: Health | undefined;
  /** In terms of Clock.monotonicMs(). */
  retryAtMs(file: ManagedFile): number | undefined;
}
