import { type EmbeddedFeed, type FeedMessage, FeedServer } from '../../../backends/index.ts';
import { ConfetdError, defer, Mutex } from '../../../lib/index.ts';
import type { Clock, Timer } from '../../../lib/io/index.ts';
import type { RenderPreviewResponse } from '../../../proto/generated/render.ts';
import type { OutdatedFile, ProposedKey, ReadProvenance } from '../../../render/preview/index.ts';
import { startThread } from '../../adapters/start-thread.ts';
import { renderThreadOptions } from '../../adapters/thread-limits.ts';
import type { MainThreadMethods, RendererSettings } from '../renderer-protocol.ts';
import { Rpc, type WorkerHandle } from '../rpc.ts';

/** The methods of the preview thread. */
export interface PreviewMethods {
  /** See `previewProposedKeys` in render/preview/. */
  preview(keys: readonly ProposedKey[], revision: number): Promise<RenderPreviewResponse>;
  /** See `checkProposedKeys` in render/preview/. Files whose checks haven't ended after `timeoutMs` stay unchecked. */
  check(
    keys: readonly ProposedKey[],
    outdated: readonly OutdatedFile[],
    timeoutMs: number,
    reveal: boolean,
  ): Promise<RenderPreviewResponse>;
  /** Delivers keys from the member in the main thread. */
  feed(message: FeedMessage): void;
}

/** The methods of the main thread, which the preview thread calls. */
export interface PreviewCallbacks extends Pick<MainThreadMethods, 'feed'> {
  /** For the subtrees of each file, whether the caller of the running request may read them. */
  mayRead(files: readonly (readonly string[])[]): readonly boolean[];
  readonly provenance: ReadProvenance;
}

export interface PreviewClientOptions {
  readonly clock: Clock;
  /** The keys of this process's member; undefined for other backends. */
  readonly feed: EmbeddedFeed | undefined;
  /** Returns the renderer's settings, so that a preview renders as the renderer would. */
  readonly settings: () => RendererSettings;
  readonly provenance: ReadProvenance;
  /** Replaces the worker thread in tests. */
  readonly startThread?: (settings: RendererSettings) => WorkerHandle;
}

/** For each kind of request: its maximum duration, including the start of the thread, and the length of the queue. */
const LIMITS = {
  preview: { timeoutMs: 30_000, maxPending: 8 },
  check: { timeoutMs: 70_000, maxPending: 4 },
} as const;
/** Shorter than the limit of the request, so that the thread can clean up and report what it has checked. */
const CHECK_COMMANDS_TIMEOUT_MS = 60_000;
/** The thread is terminated after this time without a preview. */
const IDLE_TIMEOUT_MS = 60_000;

type Kind = keyof typeof LIMITS;
type Call = (rpc: Rpc<PreviewMethods>) => Promise<RenderPreviewResponse>;

interface PreviewThread {
  readonly worker: WorkerHandle;
  readonly feedServer: FeedServer | undefined;
  readonly rpc: Rpc<PreviewMethods>;
}

/**
 * Renders files with proposed values, one preview at a time, in a thread that is started on demand. The thread is
 * terminated if it takes too much time or memory, so an expensive value delays neither the store nor the renderer.
 */
export class PreviewClient {
  readonly #options: PreviewClientOptions;
  readonly #mutex = new Mutex();
  #thread: PreviewThread | undefined;
  #idleTimer: Timer | undefined;
  #mayRead: PreviewCallbacks['mayRead'] | undefined;
  #pendingCount = 0;
  #isClosed = false;

  constructor(options: PreviewClientOptions) {
    this.#options = options;
  }

  /**
   * See `previewProposedKeys` in render/preview/.
   * @throws `resource_exhausted` if the queue is full, `deadline_exceeded` after 30 s, and `unavailable` if the thread
   * exits or the daemon is stopping.
   */
  preview(
    keys: readonly ProposedKey[],
    revision = 0,
    mayRead?: PreviewCallbacks['mayRead'],
  ): Promise<RenderPreviewResponse> {
    return this.#enqueue('preview', (rpc) => {
      this.#mayRead = mayRead;
      return rpc.call('preview', keys, revision);
    });
  }

  /** See `checkProposedKeys` in render/preview/. Fails like {@link preview}, but after 70 s. */
  check(
    keys: readonly ProposedKey[],
    outdated: readonly OutdatedFile[],
    mayRead: PreviewCallbacks['mayRead'],
    reveal = false,
  ): Promise<RenderPreviewResponse> {
    return this.#enqueue('check', (rpc) => {
      this.#mayRead = mayRead;
      return rpc.call('check', keys, outdated, CHECK_COMMANDS_TIMEOUT_MS, reveal);
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#terminate(stoppingError());
  }

  async #enqueue(kind: Kind, call: Call): Promise<RenderPreviewResponse> {
    if (this.#pendingCount >= LIMITS[kind].maxPending)
      throw new ConfetdError('resource_exhausted', `confetd: too many ${kind}s at the same time: try again`);
    this.#pendingCount++;
    using _ = defer(() => this.#pendingCount--);
    return await this.#mutex.run(() => this.#run(kind, call));
  }

  async #run(kind: Kind, call: Call): Promise<RenderPreviewResponse> {
    if (this.#isClosed) throw stoppingError();
    const { clock } = this.#options;
    this.#idleTimer?.cancel();
    this.#thread ??= this.#startThread();
    const { rpc } = this.#thread;
    const { timeoutMs } = LIMITS[kind];
    const timeout = clock.schedule(timeoutMs, () => {
      const message = `confetd: the files weren't rendered within ${timeoutMs / 1_000} s, so there is no ${kind}`;
      void this.#terminate(new ConfetdError('deadline_exceeded', message));
    });
    try {
      return await call(rpc);
    } finally {
      timeout.cancel();
      if (this.#thread !== undefined) {
        this.#idleTimer = clock.schedule(IDLE_TIMEOUT_MS, () => {
          void this.#terminate(new ConfetdError('unavailable', 'confetd: the preview thread has exited'));
        });
      }
    }
  }

  #startThread(): PreviewThread {
    const { clock, feed, settings, provenance, startThread = startWorker } = this.#options;
    const worker = startThread(settings());
    const feedServer =
      feed && new FeedServer(feed, { post: (message) => rpc.notify('feed', message), clock });
    const methods: PreviewCallbacks = {
      feed: (request) => feedServer?.receive(request),
      mayRead: (files) => this.#mayRead?.(files) ?? [],
      provenance,
    };
    const rpc: Rpc<PreviewMethods> = new Rpc(worker, methods);
    const thread: PreviewThread = { worker, feedServer, rpc };
    let exitReason = 'its thread has exited';
    worker.on('error', (error) => {
      exitReason = error.message;
    });
    worker.on('exit', () => {
      if (this.#thread !== thread) return;
      void this.#terminate(new ConfetdError('unavailable', `confetd: the preview has failed: ${exitReason}`));
    });
    return thread;
  }

  /** Terminates the thread. A preview in progress is rejected with `reason`. */
  async #terminate(reason: ConfetdError): Promise<void> {
    const thread = this.#thread;
    this.#thread = undefined;
    this.#idleTimer?.cancel();
    thread?.feedServer?.close();
    thread?.rpc.close(reason);
    await thread?.worker.terminate();
  }
}

function stoppingError(): ConfetdError {
  return new ConfetdError('unavailable', 'confetd: this daemon is stopping');
}

function startWorker(settings: RendererSettings): WorkerHandle {
  return startThread('preview-thread', {
    ...renderThreadOptions(),
    workerData: settings,
  });
}
