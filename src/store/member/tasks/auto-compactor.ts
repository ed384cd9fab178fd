import { messageOf } from '../../../lib/index.ts';
import type { Clock, Log } from '../../../lib/io/index.ts';
import { humanBytes } from '../../../lib/text/index.ts';
import type { Store } from '../../mvcc/index.ts';
import type { AppliedCompaction } from '../apply/apply.ts';
import type { Proposer } from '../consensus/proposer.ts';
import type { LocalState } from '../directory/local-state.ts';
import { RevisionAges } from './revision-ages.ts';

/** Interval of compactions in revision mode, as in etcd. */
const REVISION_INTERVAL_MS = 5 * 60_000;
/** Minimum time between two saves of the revision marks, which record when a revision was the newest. */
const SAVE_INTERVAL_MS = 60_000;
/** With a small quota and many puts, history is compacted several times a second; not all of that is logged. */
const LOG_INTERVAL_MS = 60_000;

/** The policy by which the leader compacts the history automatically. */
export type CompactionPolicy =
  | { readonly mode: 'off' }
  /** Keeps only the newest revisions. */
  | { readonly mode: 'revision'; readonly revisions: number }
  /**
   * Removes history older than `retentionMs`, and the older half of the history while it takes more than `maxBytes`.
   */
  | { readonly mode: 'periodic'; readonly retentionMs: number; readonly maxBytes?: number };

export interface AutoCompactorDeps {
  readonly options: { readonly autoCompaction: CompactionPolicy };
  readonly clock: Clock;
  readonly log: Log;
  readonly store: Pick<Store, 'compactedRevision' | 'revision'>;
  readonly localState: Pick<LocalState, 'revisionMarks' | 'setRevisionMarks'>;
  readonly proposer: Pick<Proposer, 'proposeAsLeader'>;
}

/**
 * Compacts history automatically: the leader proposes ordinary compactions. Every member records the age of revisions,
 * so that it knows them when it becomes the leader.
 */
export class AutoCompactor {
  readonly #deps: AutoCompactorDeps;
  readonly #ages: RevisionAges | undefined;
  #nextSaveMs = 0;
  #nextCompactionMs: number;
  #checkedMs = 0;
  #nextLogMs = 0;
  #running = false;

  constructor(deps: AutoCompactorDeps) {
    this.#deps = deps;
    const { options, clock, localState } = deps;
    const policy = options.autoCompaction;
    const nowMs = clock.monotonicMs();
    this.#nextCompactionMs = nowMs + REVISION_INTERVAL_MS;
    if (policy.mode === 'periodic')
      this.#ages = new RevisionAges(policy.retentionMs, nowMs, localState.revisionMarks);
  }

  get isRunning(): boolean {
    return this.#running;
  }

  /** When a leader whose keys don't change must call {@link check} again. */
  get nextCheckMs(): number {
    if (this.#deps.options.autoCompaction.mode === 'revision') return this.#nextCompactionMs;
    return this.#ages?.nextChangeMs(this.#checkedMs) ?? Number.POSITIVE_INFINITY;
  }

  /** Must be called regularly, with the size of the history in bytes. */
  check(nowMs: number, isLeader: boolean, historyBytes: number): void {
    const { options, store } = this.#deps;
    const policy = options.autoCompaction;
    this.#checkedMs = nowMs;
    this.#mark(nowMs);
    if (!isLeader || this.#running) return;
    if (policy.mode === 'revision') {
      if (nowMs < this.#nextCompactionMs) return;
      this.#nextCompactionMs = nowMs + REVISION_INTERVAL_MS;
      this.#compact(store.revision - policy.revisions, `all but ${policy.revisions} revisions`);
    } else if (policy.mode === 'periodic') {
      const { maxBytes = Number.POSITIVE_INFINITY } = policy;
      if (historyBytes > maxBytes) {
        const midpoint = Math.ceil((store.compactedRevision + store.revision) / 2);
        this.#compact(
          midpoint,
          `history takes ${humanBytes(historyBytes)}, more than ${humanBytes(maxBytes)}`,
        );
      } else {
        this.#compact(this.#ages?.oldRevision(nowMs) ?? 0, 'older than the retention');
      }
    }
  }

  #mark(nowMs: number): void {
    const { store, localState, log } = this.#deps;
    if (this.#ages?.mark(nowMs, store.revision) !== true || nowMs < this.#nextSaveMs) return;
    this.#nextSaveMs = nowMs + SAVE_INTERVAL_MS;
    localState.setRevisionMarks(this.#ages.marks).catch((error) => {
      log.warn({}, `could not save the age of revisions, so history is kept longer: ${messageOf(error)}`);
    });
  }

  #compact(revision: number, reason: string): void {
    const { store, log, clock } = this.#deps;
    if (revision <= store.compactedRevision || revision > store.revision) return;
    this.#running = true;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#nextLogMs) {
      this.#nextLogMs = nowMs + LOG_INTERVAL_MS;
      log.info({ revision, reason }, 'compacting history');
    }
    this.#propose(revision)
      .catch((error) => log.warn({ revision }, `could not compact history: ${messageOf(error)}`))
      .finally(() => {
        this.#running = false;
      });
  }

  /** Compacts through the log. Resolves when the space is free. */
  async #propose(revision: number): Promise<void> {
    const kind = { $case: 'compaction', value: { revision, physical: false } } as const;
    const { physical } = await this.#deps.proposer.proposeAsLeader<AppliedCompaction>(kind);
    await physical;
  }
}
