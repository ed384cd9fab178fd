// The status lines that confetd shows on a terminal while it waits for something.

import { relative } from 'node:path';
import { type SourceSpec, sourceAddresses } from '../backends/index.ts';
import type { Clock } from '../lib/io/index.ts';
import type { Activity } from '../render/index.ts';
import { abbreviateList, formatElapsed, ProgressLine, type StatusStream } from './progress.ts';

/** The status line of `confetd --onetime` and `confetd render`: the backend, file or command that they are waiting for. */
export class OnetimeProgress extends ProgressLine {
  #fileCount = 0;
  readonly #startedFiles = new Set<string>();

  /** There is no status line if `format` is `json`, because a program reads that output. */
  constructor(clock: Clock, format: string, stream: StatusStream = process.stderr, env = process.env) {
    super({ stream, clock, env, enabled: format !== 'json' });
  }

  loading(spec: SourceSpec): void {
    const addresses = abbreviateList(sourceAddresses(spec));
    this.show((elapsedMs) => `waiting for the backend at ${addresses} for ${formatElapsed(elapsedMs)}`);
  }

  readonly onActivity = (activity: Activity): void => {
    if (!this.enabled) return;
    switch (activity.type) {
      case 'files':
        // With --failure-mode fail-fast, resources are counted one by one.
        this.#fileCount += activity.count;
        return;
      case 'rendering': {
        this.#startedFiles.add(`${activity.revision} ${activity.dest}`);
        const position = `rendering ${this.#startedFiles.size} of ${Math.max(this.#fileCount, this.#startedFiles.size)}`;
        this.show(() => `${position}: ${displayPath(activity.dest)}`);
        return;
      }
      case 'command': {
        const files = abbreviateList(activity.dests.map(displayPath));
        this.show((elapsedMs) => `running ${activity.kind} of ${files} for ${formatElapsed(elapsedMs)}`);
      }
    }
  };
}

/** A path relative to the working directory if it lies below that; otherwise the absolute path. */
function displayPath(dest: string): string {
  const path = relative(process.cwd(), dest);
  return path.startsWith('..') || path === '' ? dest : path;
}

/** The part of a member that shows whether its start is waiting for a leader. */
interface LeaderState {
  /** 0 if no leader is known. */
  readonly leader: bigint;
}

/** The daemon's status line during a slow start. Once the daemon has started, only the log reports what happens. */
export class DaemonProgress extends ProgressLine {
  #member: LeaderState | undefined;
  #isRendered = false;
  #source: string | undefined;

  constructor(clock: Clock, isEnabled: boolean, stream: StatusStream = process.stderr, env = process.env) {
    super({ stream, clock, env, enabled: isEnabled });
  }

  /** Writes to standard output, which shares the terminal with the status line. */
  readonly print = (text: string): void => {
    this.withLineCleared(() => process.stdout.write(text));
  };

  /** The data directory is being opened; other members may have to be queried. */
  starting(): void {
    this.show((elapsedMs) => `starting the member for ${formatElapsed(elapsedMs)}`);
  }

  /** The member has registered with a discovery service and waits for others. */
  readonly discovering = (registered: number, size: number): void => {
    this.show(
      (elapsedMs) =>
        `${registered} of ${size} members have registered; waiting for the others for ${formatElapsed(elapsedMs)}`,
    );
  };

  /** A new member doesn't have its cluster's keys yet. */
  catchingUp(member: LeaderState): void {
    this.show((elapsedMs) => {
      const activity = member.leader === 0n ? 'waiting for a leader' : 'catching up with the cluster';
      return `${activity} for ${formatElapsed(elapsedMs)}`;
    });
  }

  /** Clients are served. `source` is undefined if nothing is rendered. */
  serving(member: LeaderState | undefined, source: SourceSpec | undefined): void {
    this.#member = member;
    this.#isRendered = source === undefined;
    if (source !== undefined && source.type !== 'embedded')
      this.#source = abbreviateList(sourceAddresses(source));
    this.show((elapsedMs) => this.#describe(elapsedMs));
  }

  /** Every file has been rendered or has failed once. */
  rendered(): void {
    this.#isRendered = true;
    this.#finishIfStarted();
  }

  #describe(elapsedMs: number): string | undefined {
    if (this.#finishIfStarted()) return undefined;
    if (this.#member?.leader === 0n) return `waiting for a leader for ${formatElapsed(elapsedMs)}`;
    if (this.#source === undefined) return `rendering for the first time for ${formatElapsed(elapsedMs)}`;
    return `waiting for the keys from ${this.#source} for ${formatElapsed(elapsedMs)}`;
  }

  #finishIfStarted(): boolean {
    if (!this.#isRendered || this.#member?.leader === 0n) return false;
    this.done();
    return true;
  }
}
