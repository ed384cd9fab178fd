import { ConfetdError } from '../../../lib/index.ts';
import type { BackgroundTask, MemberEvent } from '../consensus/events.ts';
import type { PendingProposals } from '../consensus/proposals.ts';
import type { DiskWait, RaftLoop } from '../consensus/raft-loop.ts';
import type { DiskMonitor } from '../directory/disk-monitor.ts';

/** How long entries may wait for a full disk. A write into space that was reserved earlier takes less. */
const FULL_DISK_MS = 1_000;
/** How long entries may wait for one write to a disk that has space. */
const HANGING_DISK_MS = 10_000;
/** A longer time between two ticks means that the process was suspended, which says nothing about the disk. */
const MAX_TICK_HEARTBEATS = 5;

export interface StallMonitorDeps {
  readonly options: { readonly heartbeatMs: number };
  readonly loop: Pick<RaftLoop, 'appliedIndex' | 'diskWait' | 'failReads'>;
  readonly diskMonitor: Pick<DiskMonitor, 'describeFull' | 'directoryOf' | 'setFull'>;
  readonly proposals: Pick<PendingProposals, 'failAll'>;
}

/**
 * Notices that the member is stalled: it can't apply entries, because its disk is full or a write hangs. Only the wait for
 * a single write counts, so a member that is slow or has a long backlog isn't stalled.
 */
export class StallMonitor implements BackgroundTask {
  readonly #deps: StallMonitorDeps;
  #wait: DiskWait | undefined;
  #waitedMs = 0;
  #lastTickMs = 0;
  #appliedIndex = 0;
  #cause: string | undefined;

  constructor(deps: StallMonitorDeps) {
    this.#deps = deps;
  }

  /** Why the member is stalled; undefined if it isn't. */
  get cause(): string | undefined {
    return this.#cause;
  }

  onEvent(event: MemberEvent): void {
    if (event.type !== 'tick') return;
    const { loop, options, diskMonitor, proposals } = this.#deps;
    const elapsedMs = Math.min(event.nowMs - this.#lastTickMs, MAX_TICK_HEARTBEATS * options.heartbeatMs);
    this.#lastTickMs = event.nowMs;
    this.#waitedMs = loop.diskWait === this.#wait ? this.#waitedMs + elapsedMs : 0;
    this.#wait = loop.diskWait;
    // A member that advances no longer needs the snapshot that didn't fit.
    if (loop.appliedIndex !== this.#appliedIndex) diskMonitor.setFull('snapshot', false);
    this.#appliedIndex = loop.appliedIndex;

    const wasStalled = this.#cause !== undefined;
    const problem = this.#findProblem();
    this.#cause = problem && `${problem}, so this member can't apply changes`;
    if (this.#cause === undefined) return;
    // A read that needs no further entry is answered before a tick. The others would time out without a reason.
    loop.failReads(new ConfetdError('unavailable', this.#cause));
    if (wasStalled) return;
    proposals.failAll(
      new ConfetdError('unavailable', `${this.#cause}; the request may still be applied later`),
    );
  }

  #findProblem(): string | undefined {
    const { diskMonitor } = this.#deps;
    const part = this.#wait?.part;
    if (part === undefined || this.#waitedMs < FULL_DISK_MS) return diskMonitor.describeFull('snapshot');
    const full = diskMonitor.describeFull(part);
    if (full !== undefined || this.#waitedMs < HANGING_DISK_MS) return full;
    return `a write to the disk of ${diskMonitor.directoryOf(part)} has hung for over ${HANGING_DISK_MS / 1_000} s`;
  }
}
