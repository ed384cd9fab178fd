import { maskCredentials } from '../../../lib/credentials/index.ts';
import type { Clock } from '../../../lib/io/index.ts';
import type { RenderStatusResponse } from '../../../proto/generated/render.ts';

type SourceFields = Pick<RenderStatusResponse, keyof RenderStatusResponse & `source${string}`>;

/**
 * The state of the connection to the source: whether it delivers changes, since when, and the age of the newest
 * revision.
 */
export class SourceState {
  /** As the status shows it. */
  readonly fields: SourceFields;
  readonly #clock: Clock;

  constructor(name: string, clock: Clock) {
    this.#clock = clock;
    this.fields = {
      source: name,
      sourceRevision: 0,
      sourceRevisionAt: 0,
      sourceState: 'idle',
      sourceSince: clock.wallMs(),
      sourceWhere: '',
      sourceError: '',
      sourceAuthError: '',
    };
  }

  /** Called when keys are followed. */
  onFollow(): void {
    if (this.fields.sourceState === 'idle') this.#enter('connecting');
  }

  /** The source is connected. Returns whether the connection had been lost. */
  onConnected(where: string): boolean {
    const wasLost = this.fields.sourceState === 'lost';
    this.fields.sourceWhere = where;
    this.fields.sourceError = '';
    this.fields.sourceAuthError = '';
    this.#enter('connected');
    return wasLost;
  }

  /** The connection is lost. Returns false if that was known already. */
  onDisconnected(reason: string, sinceMs?: number, authError = ''): boolean {
    this.fields.sourceError = maskCredentials(reason);
    this.fields.sourceAuthError = authError;
    return this.#enter('lost', sinceMs);
  }

  /** The keys have reached this revision. */
  onRevision(revision: number): void {
    this.fields.sourceRevision = revision;
    this.fields.sourceRevisionAt = this.#clock.wallMs();
  }

  /** Returns false if it is in that state already. */
  #enter(state: 'connecting' | 'connected' | 'lost', sinceMs = this.#clock.wallMs()): boolean {
    if (this.fields.sourceState === state) return false;
    this.fields.sourceState = state;
    this.fields.sourceSince = sinceMs;
    return true;
  }
}
