import { messageOf } from '../../lib/index.js';
import { type Clock, withTimeout } from '../../lib/io/index.js';
import { RenderStatusResponse } from '../../proto/generated/render.js';
import type { RenderControl } from './render-control.js';

/** A renderer that is busy with a template responds late, so callers wait at most this long. */
const STATUS_TIMEOUT_MS = 1_000;

/**
 * Requests the renderer's status on behalf of frequent callers, such as scrapes and probes. Concurrent callers share
 * one request, and no further request is sent while one is pending.
 */
export class StatusPoller {
  readonly #render: Pick<RenderControl, 'status'>;
  readonly #clock: Clock;
  #last = RenderStatusResponse.fromPartial({});
  /** Why the last request failed; '' if it succeeded. */
  #failure = '';
  #pending: Promise<true> | undefined;

  constructor(render: Pick<RenderControl, 'status'>, clock: Clock) {
    this.#render = render;
    this.#clock = clock;
  }

  /**
   * Returns the current status, or the last known one if the renderer is busy. If the renderer has stopped,
   * `sourceState` is empty.
   */
  async get(): Promise<RenderStatusResponse> {
    await this.#refresh();
    return this.#last;
  }

  /** Returns the current status, or the reason why there is none; never a stale one. */
  async fresh(): Promise<RenderStatusResponse | string> {
    if (!(await this.#refresh())) return 'the renderer does not respond';
    return this.#failure === '' ? this.#last : this.#failure;
  }

  /** Resolves with whether the renderer responded in time. */
  async #refresh(): Promise<boolean> {
    this.#pending ??= this.#request();
    return (await withTimeout(this.#clock, STATUS_TIMEOUT_MS, this.#pending)) ?? false;
  }

  async #request(): Promise<true> {
    try {
      this.#last = await this.#render.status({ skipsScan: true });
      this.#failure = '';
    } catch (error) {
      this.#failure = messageOf(error) || 'the renderer does not respond';
      this.#last = { ...this.#last, sourceState: '' };
    }
    this.#pending = undefined;
    return true;
  }
}
