import { withoutVolatile } from '../../lib/text/index.ts';
import type { BriefStatus } from '../../proto/index.ts';
import { reportedState } from './details.ts';

/** A change that is applied within this time is never written as pending. */
const PENDING_MS = 300;
/** The minimum time between two writes, except for the start and the end of a pending state. */
const INTERVAL_MS = 1_000;
/** How long a status without news is held back, while something is pending or the source is lost. */
const HOLD_MS = 10_000;

/** Something that keeps a host from being up to date. */
interface Fact {
  /** Changes when readers should see a difference. */
  readonly text: string;
  /** Set if it is pending. Changes when it has dealt with one change, and is pending for another. */
  readonly attempt?: string | undefined;
}

/** By the file, hook or error that each is about. */
type Facts = ReadonlyMap<string, Fact>;

const SOURCE = 'source';
/** The pending files that the status only counts. */
const UNLISTED = 'unlisted';

/**
 * Decides when a host writes its status. All times are those of the monotonic clock.
 *
 * A host's revision and its number of files can follow a successful wait by 10 s. A host that is cut off keeps its last
 * state for 15 s, or 25 s if its disk hangs.
 */
export class ReportSchedule {
  #facts: Facts = new Map();
  /** When each attempt among the facts was first seen. */
  #pendingSinceMs: ReadonlyMap<string, number> = new Map();
  #heldSinceMs: number | undefined;
  /** The facts in the store; undefined if they aren't known. */
  #written: Facts | undefined;
  #writtenAtMs = Number.NEGATIVE_INFINITY;

  /** Whether the store says that the host is up to date. */
  get isWrittenAsUpToDate(): boolean {
    return this.#written?.size === 0;
  }

  /** Whether the status is expected to change by itself. */
  get isTransient(): boolean {
    return this.#facts.has(SOURCE) || this.#pendingSinceMs.size > 0;
  }

  /** Whether the store lacks a problem, or has a problem or a pending state that has ended or changed. */
  get hasNews(): boolean {
    const [facts, written] = [this.#facts, this.#written];
    if (written === undefined) return true;
    return [...facts.keys(), ...written.keys()]
      .filter((subject) => !this.#isNewlyPending(subject) && !(subject === SOURCE && facts.has(SOURCE)))
      .some((subject) => facts.get(subject)?.text !== written.get(subject)?.text);
  }

  /** When the status should be written, if it stays as it is. */
  get dueAtMs(): number {
    const written = this.#written;
    if (written === undefined) return Number.NEGATIVE_INFINITY;
    const wasPending = [...written.values()].some(({ attempt }) => attempt !== undefined);
    if (!this.isTransient) return this.#writtenAtMs + (wasPending ? 0 : INTERVAL_MS);
    let dueAtMs = this.hasNews ? this.#writtenAtMs + INTERVAL_MS : (this.#heldSinceMs ?? 0) + HOLD_MS;
    // Hooks are pending whenever the source is lost, as it is for a moment in each election.
    for (const [subject, { attempt = '' }] of this.#facts.has(SOURCE) ? [] : this.#facts) {
      const sinceMs = this.#pendingSinceMs.get(attempt);
      if (sinceMs !== undefined && this.#isNewlyPending(subject))
        dueAtMs = Math.min(dueAtMs, sinceMs + PENDING_MS);
    }
    return dueAtMs;
  }

  onRead(status: BriefStatus, nowMs: number): void {
    this.#facts = factsOf(status);
    const attempts = [...this.#facts.values()].flatMap(({ attempt }) => attempt ?? []);
    this.#pendingSinceMs = new Map(attempts.map((one) => [one, this.#pendingSinceMs.get(one) ?? nowMs]));
    this.#heldSinceMs = this.isTransient ? (this.#heldSinceMs ?? nowMs) : undefined;
  }

  /** A write that fails may still have reached the store. */
  onWriting(): void {
    this.#written = undefined;
  }

  /** The store has the status that was last read. */
  onWritten(nowMs: number): void {
    this.#written = this.#facts;
    this.#writtenAtMs = nowMs;
    this.#heldSinceMs = undefined;
  }

  #isNewlyPending(subject: string): boolean {
    // A file that is listed now may be among those that the store has counted.
    if (this.#written?.has(UNLISTED)) return false;
    return this.#facts.get(subject)?.attempt !== undefined && !this.#written?.get(subject)?.attempt;
  }
}

function factsOf(brief: BriefStatus): Facts {
  const { notableFiles, hooks, configErrors, sourceError, filesKnown, changedRevision, unlistedPending } =
    brief;
  const facts = new Map<string, Fact>(configErrors.map((text) => [withoutVolatile(text), { text: 'error' }]));
  if (sourceError !== '') facts.set(SOURCE, { text: 'lost' });
  if (!filesKnown) facts.set('files', { text: 'unknown', attempt: `files ${changedRevision}` });
  if (unlistedPending) facts.set(UNLISTED, { text: String(unlistedPending), attempt: UNLISTED });
  const items = [
    ...notableFiles.map((file) => [`file ${file.dest}`, file, file.cause?.keys[0]?.revision] as const),
    ...hooks.map((hook) => [`hook ${hook.name}`, hook, undefined] as const),
  ];
  for (const [subject, { status, failures }, cause] of items) {
    const state = reportedState(status);
    const { code = '', message = '' } = status?.reason ?? {};
    if (state === 'pending')
      facts.set(subject, { text: code, attempt: `${subject} ${status?.appliedRevision} ${failures}` });
    else if (state !== 'up_to_date') facts.set(subject, { text: `${cause} ${withoutVolatile(message)}` });
  }
  return facts;
}
