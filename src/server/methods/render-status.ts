import { messageOf } from '../../lib/index.ts';
import { type Clock, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import { RenderStatusResponse } from '../../proto/generated/render.ts';
import type { BriefStatus, FileSelection } from '../../proto/index.ts';
import type { RendererProblems } from '../problems/list.ts';
import type { RenderControl } from './render-control.ts';

/** A renderer that is busy with a template responds late, so callers wait at most this long. */
const STATUS_TIMEOUT_MS = 1_000;
/** A renderer that has left a request unanswered for this long is more than busy. */
const OUTAGE_MS = 30_000;
const NO_RESPONSE = 'the renderer does not respond';

/**
 * Requests the renderer's status on behalf of frequent callers, such as scrapes and probes. Concurrent callers that
 * select the same files share one request, and no further request is sent while one is pending.
 */
export class StatusPoller {
  readonly #render: Pick<RenderControl, 'briefStatus'>;
  readonly #clock: Clock;
  #last: BriefStatus = { ...RenderStatusResponse.fromPartial({}), notableFiles: [], fileCount: 0 };
  #pending:
    | { readonly key: string; readonly sinceMs: number; readonly answer: Promise<BriefStatus | string> }
    | undefined;
  /** Why the last request has failed. */
  #failure: string | undefined;

  constructor(render: Pick<RenderControl, 'briefStatus'>, clock: Clock) {
    this.#render = render;
    this.#clock = clock;
  }

  /**
   * Returns the status for the metrics, or the last known one if the renderer is busy. If the renderer has stopped,
   * `sourceState` is empty.
   */
  async get(): Promise<BriefStatus> {
    await this.fresh('monitored');
    return this.#last;
  }

  /** The last known problems stay during an outage, because nothing says that they have ended. */
  async problems(): Promise<RendererProblems> {
    const { problems } = await this.get();
    const isSilent =
      this.#pending !== undefined && this.#clock.monotonicMs() - this.#pending.sinceMs >= OUTAGE_MS;
    return { problems, outage: isSilent ? NO_RESPONSE : this.#failure };
  }

  /** Returns the current status, or the reason why there is none; never a stale one. */
  fresh(files: FileSelection): Promise<BriefStatus | string> {
    const key = JSON.stringify(files);
    return withDeadline(this.#clock, STATUS_TIMEOUT_MS, undefined, async (signal) => {
      while (!signal.aborted) {
        this.#pending ??= { key, sinceMs: this.#clock.monotonicMs(), answer: this.#request(files) };
        const pending = this.#pending;
        const answer = await unlessAborted(pending.answer, signal);
        if (answer !== undefined && pending.key === key) return answer;
      }
      return NO_RESPONSE;
    });
  }

  async #request(files: FileSelection): Promise<BriefStatus | string> {
    try {
      this.#last = await this.#render.briefStatus(files);
      this.#failure = undefined;
      return this.#last;
    } catch (error) {
      this.#last = { ...this.#last, sourceState: '' };
      this.#failure = messageOf(error) || NO_RESPONSE;
      return this.#failure;
    } finally {
      this.#pending = undefined;
    }
  }
}
