import { Worker } from 'node:worker_threads';
import { ConfetdError } from '../../lib/index.js';
import type { Clock, Timer } from '../../lib/io/index.js';
import type { RenderPreviewResponse } from '../../proto/generated/render.js';
import type { EmbeddedFeed, FeedMessage } from '../../render/backends/index.js';
import { FeedServer } from '../../render/backends/index.js';
import type { ProposedKey } from '../../render/preview/index.js';
import { Calls, type Thread } from '../rendering/calls.js';
import { heapLimit } from '../rendering/heap-limit.js';
import type { MainCalls, WorkerSettings } from '../rendering/messages.js';

export interface PreviewCalls {
  /** See `propose` in preview/. */
  propose(keys: readonly ProposedKey[], revision: number): Promise<RenderPreviewResponse>;
  feed(message: FeedMessage): void;
}

export interface PreviewsOptions {
  readonly clock: Clock;
  /** For an embedded source. */
  readonly feed: EmbeddedFeed | undefined;
  /** Those of the renderer. */
  readonly settings: () => WorkerSettings;
  readonly thread?: (settings: WorkerSettings) => Thread;
}

/** Maximum duration of a preview, including the start of the thread. */
const LIMIT_MS = 30_000;
/** The thread ends after this time without a preview. */
const IDLE_MS = 60_000;
const IDLE = new ConfetdError('unavailable', 'confetd: the thread for previews has ended');
const MAX_WAITING = 8;

interface Running {
  readonly thread: Thread;
  readonly feed: FeedServer | undefined;
  readonly calls: Calls<PreviewCalls>;
}

/**
 * Renders files with proposed values in a thread of its own, which is ended if it takes too long or too much memory: an
 * unfortunate value delays neither the store nor the renderer.
 */
export class Previews {
  readonly #options: PreviewsOptions;
  #running: Running | undefined;
  #idle: Timer | undefined;
  /** Previews are made one after another. */
  #last: Promise<unknown> = Promise.resolve();
  #waiting = 0;
  #isClosed = false;

  constructor(options: PreviewsOptions) {
    this.#options = options;
  }

  /** See `propose` in preview/. */
  async propose(keys: readonly ProposedKey[], revision = 0): Promise<RenderPreviewResponse> {
    if (this.#waiting >= MAX_WAITING)
      throw new ConfetdError('resource_exhausted', 'confetd: too many previews at the same time: try again');
    this.#waiting++;
    const made = this.#last.then(() => this.#make(keys, revision));
    this.#last = made.catch(() => undefined);
    try {
      return await made;
    } finally {
      this.#waiting--;
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#end(new ConfetdError('unavailable', 'confetd: this daemon is stopping'));
  }

  async #make(keys: readonly ProposedKey[], revision: number): Promise<RenderPreviewResponse> {
    if (this.#isClosed) throw new ConfetdError('unavailable', 'confetd: this daemon is stopping');
    const { clock } = this.#options;
    this.#idle?.cancel();
    this.#running ??= this.#start();
    const { calls } = this.#running;
    const timer = clock.schedule(LIMIT_MS, () => {
      const message = `confetd: the files weren't rendered within ${LIMIT_MS / 1_000} s, so there is no preview`;
      void this.#end(new ConfetdError('deadline_exceeded', message));
    });
    try {
      return await calls.call('propose', keys, revision);
    } finally {
      timer.cancel();
      if (this.#running !== undefined) this.#idle = clock.schedule(IDLE_MS, () => void this.#end(IDLE));
    }
  }

  #start(): Running {
    const { clock, feed, settings, thread: start = workerThread } = this.#options;
    const thread = start(settings());
    const server = feed && new FeedServer(feed, { post: (message) => calls.tell('feed', message), clock });
    const served: Pick<MainCalls, 'feed'> = { feed: (request) => server?.receive(request) };
    const calls: Calls<PreviewCalls> = new Calls(thread, served);
    const running: Running = { thread, feed: server, calls };
    let reason = 'its thread has exited';
    thread.on('error', (error) => {
      reason = error.message;
    });
    thread.on('exit', () => {
      if (this.#running !== running) return;
      void this.#end(new ConfetdError('unavailable', `confetd: the preview has failed: ${reason}`));
    });
    return running;
  }

  /** Ends the thread. A preview that it is making fails for this reason. */
  async #end(reason: ConfetdError): Promise<void> {
    const running = this.#running;
    this.#running = undefined;
    this.#idle?.cancel();
    running?.feed?.close();
    running?.calls.end(reason);
    await running?.thread.terminate();
  }
}

function workerThread(settings: WorkerSettings): Thread {
  return new Worker(new URL('./preview-thread.cjs', import.meta.url), {
    workerData: settings,
    resourceLimits: heapLimit(),
    // As for the renderer's thread.
    trackUnmanagedFds: false,
  });
}
