import type { RevisionMark } from '../directory/local-state.ts';

/** Maximum time between two marks (samples of the store's revision); a short retention uses less. */
const MAX_STEP_MS = 10 * 60_000;
const MIN_MARKS = 10;
const MAX_MARKS = 1_000;

/**
 * Tracks which revisions are older than a given age. Age is measured in the member's running time, which a wrong or
 * adjusted wall clock doesn't affect. That time stands still while the member is down, so a revision may be older than
 * it seems, but never younger.
 */
export class RevisionAges {
  readonly #ageMs: number;
  readonly #stepMs: number;
  /** Added to the monotonic clock of this process. */
  readonly #offsetMs: number;
  #marks: readonly RevisionMark[];

  /** `marks` come from an earlier process, which may have recorded them for another age. */
  constructor(ageMs: number, nowMs: number, marks: readonly RevisionMark[]) {
    this.#ageMs = ageMs;
    this.#stepMs = Math.max(ageMs / MAX_MARKS, Math.min(ageMs / MIN_MARKS, MAX_STEP_MS));
    this.#marks = marks;
    this.#offsetMs = (marks.at(-1)?.atMs ?? 0) - nowMs;
  }

  /** Sorted, oldest first. */
  get marks(): readonly RevisionMark[] {
    return this.#marks;
  }

  /** Adds a mark for the newest revision if one is due, and returns whether it did. */
  mark(nowMs: number, revision: number): boolean {
    const atMs = nowMs + this.#offsetMs;
    const last = this.#marks.at(-1);
    if (last !== undefined && atMs < last.atMs + this.#stepMs) return false;
    // Only the newest mark that is old enough matters.
    const old = this.#marks.findLastIndex((mark) => mark.atMs <= atMs - this.#ageMs);
    this.#marks = [...this.#marks.slice(Math.max(old, 0)), { atMs, revision }];
    return true;
  }

  /** The first time after `nowMs` at which a mark is due or reaches the age. */
  nextChangeMs(nowMs: number): number {
    const last = this.#marks.at(-1);
    if (last === undefined) return nowMs;
    const young = this.#marks.find((mark) => mark.atMs > nowMs + this.#offsetMs - this.#ageMs) ?? last;
    return Math.min(last.atMs + this.#stepMs, young.atMs + this.#ageMs) - this.#offsetMs;
  }

  /** The newest revision known to have reached the age; undefined if there is none. */
  oldRevision(nowMs: number): number | undefined {
    const before = nowMs + this.#offsetMs - this.#ageMs;
    return this.#marks.findLast((mark) => mark.atMs <= before)?.revision;
  }
}
