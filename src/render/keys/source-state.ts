import type { Clock } from '../../io/clock.js';
import type { RenderStatusResponse } from '../../proto/generated/render.js';

type SourceFields = Pick<RenderStatusResponse, keyof RenderStatusResponse & `source${string}`>;

/**
 * The state of the connection to the source: whether it delivers changes, since when, and the age of the newest
 * revision.
 */
export class SourceState {
  readonly name: string;
  readonly #clock: Clock;
  #state: 'idle' | 'connecting' | 'connected' | 'lost' = 'idle';
  #sinceMs: number;
  #where = '';
  #reason = '';
  #revision = 0;
  #revisionAtMs = 0;

  constructor(name: string, clock: Clock) {
    this.name = name;
    this.#clock = clock;
    this.#sinceMs = clock.wallMs();
  }

  /** Called when keys are followed. */
  followed(): void {
    if (this.#state !== 'idle') return;
    this.#state = 'connecting';
    this.#sinceMs = this.#clock.wallMs();
  }

  /** The source is connected. Returns whether the connection had been lost. */
  found(where: string): boolean {
    const before = this.#state;
    this.#where = where;
    this.#reason = '';
    if (before !== 'connected') this.#sinceMs = this.#clock.wallMs();
    this.#state = 'connected';
    return before === 'lost';
  }

  /** The connection is lost. Returns false if that was known already. */
  lost(reason: string, sinceMs = this.#clock.wallMs()): boolean {
    this.#reason = reason;
    if (this.#state === 'lost') return false;
    this.#state = 'lost';
    this.#sinceMs = sinceMs;
    return true;
  }

  /** The keys have reached this revision. */
  reached(revision: number): void {
    this.#revision = revision;
    this.#revisionAtMs = this.#clock.wallMs();
  }

  fields(): SourceFields {
    return {
      source: this.name,
      sourceRevision: this.#revision,
      sourceRevisionAt: this.#revisionAtMs,
      sourceState: this.#state,
      sourceSince: this.#sinceMs,
      sourceWhere: this.#where,
      sourceError: this.#reason,
    };
  }
}
