import { messageOf } from '../../lib/index.js';
import { type Clock, withTimeout } from '../../lib/io/index.js';
import { RenderStatusResponse } from '../../proto/generated/render.js';
import type { RenderControl } from './render-control.js';

/** A renderer that is busy with a template responds late; callers wait at most this long. */
const PATIENCE_MS = 1_000;

/**
 * The renderer's status for frequent callers: concurrent callers share one request, and no further request is sent
 * while one is unanswered.
 */
export class LatestStatus {
  readonly #render: Pick<RenderControl, 'status'>;
  readonly #clock: Clock;
  #last = RenderStatusResponse.fromPartial({});
  /** Why the last request failed; '' if it succeeded. */
  #failure = '';
  #asked: Promise<true> | undefined;

  constructor(render: Pick<RenderControl, 'status'>, clock: Clock) {
    this.#render = render;
    this.#clock = clock;
  }

  /** The last known status if the renderer is busy; a status without a source if it has stopped. */
  async get(): Promise<RenderStatusResponse> {
    await this.#answered();
    return this.#last;
  }

  /**
   * The current status of the renderer, or the reason why there is none. Never an older status, which may be outdated.
   */
  async fresh(): Promise<RenderStatusResponse | string> {
    if (!(await this.#answered())) return 'the renderer does not respond';
    return this.#failure === '' ? this.#last : this.#failure;
  }

  /** Whether the renderer responded in time. */
  async #answered(): Promise<boolean> {
    this.#asked ??= this.#ask();
    return (await withTimeout(this.#clock, PATIENCE_MS, this.#asked)) ?? false;
  }

  async #ask(): Promise<true> {
    try {
      this.#last = await this.#render.status();
      this.#failure = '';
    } catch (error) {
      this.#failure = messageOf(error) || 'the renderer does not respond';
      this.#last = { ...this.#last, sourceState: '' };
    }
    this.#asked = undefined;
    return true;
  }
}
