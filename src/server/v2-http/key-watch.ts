import type { Clock } from '../../lib/io/index.ts';
import type { Watcher } from '../../store/mvcc/index.ts';
import type { V2Event, V2WatchSink } from '../../store/v2/index.ts';
import { Batcher, type Flushable } from '../http/batcher.ts';
import type { HttpCaller } from '../http/caller.ts';
import type { OutgoingResponse } from '../http/messages.ts';
import { writeHead } from '../http/response.ts';
import type { ResponseHeaders } from '../methods/response-headers.ts';
import type { V2Methods } from '../methods/v2.ts';
import { eventJson } from './event-json.ts';
import type { KeyRequest } from './key-request.ts';

/** The characters that may be buffered for one client. */
const MAX_PENDING_LENGTH = 64 * 1024;

export interface KeyWatchDeps {
  readonly methods: Pick<V2Methods, 'watch'>;
  readonly headers: ResponseHeaders;
  readonly batcher: EventBatcher;
  /** Counts the open watches, for `/v2/stats/store`. */
  readonly waiting: { clients: number };
}

/**
 * A v2 watch: responds with the next event, or with `stream` with all of them. There may be many thousands of watches,
 * so each keeps little state. A slow client causes backpressure: its watcher pauses at a position in the history.
 */
export class KeyWatch implements V2WatchSink, Flushable {
  readonly #response: OutgoingResponse;
  readonly #deps: KeyWatchDeps;
  readonly #stream: boolean;
  #authorization: ReturnType<V2Methods['watch']> | undefined;
  #watcher: Watcher | undefined;
  #pending = '';
  /** Whether the response's buffer is full. */
  #needsDrain = false;
  /** Why there won't be more events. */
  #end: 'compacted' | 'shutdown' | undefined;

  private constructor(response: OutgoingResponse, deps: KeyWatchDeps, stream: boolean) {
    this.#response = response;
    this.#deps = deps;
    this.#stream = stream;
  }

  /**
   * Starts the watch and sends the headers immediately, so that the client knows that it is watching. Rejects if the
   * watch is denied or its index was compacted.
   */
  static async start(
    { spec, stream }: Extract<KeyRequest, { type: 'watch' }>,
    caller: HttpCaller,
    response: OutgoingResponse,
    deps: KeyWatchDeps,
  ): Promise<void> {
    const keyWatch = new KeyWatch(response, deps, stream);
    const authorization = deps.methods.watch(caller, {
      end: () => keyWatch.#finish('shutdown'),
      // Runs when permissions change. `slice` limits the work in one iteration of the event loop.
      *reauthorize(slice) {
        // The client will reconnect, and then gets status 401.
        if (authorization.denial(spec) !== undefined) keyWatch.#finish('shutdown');
        if (slice.consume(1)) yield;
      },
    });
    try {
      const watch = await authorization.authorize(spec);
      // If the client has disconnected meanwhile, nothing would cancel the watcher.
      if (response.destroyed) return authorization.close();
      keyWatch.#watcher = watch(spec, keyWatch);
    } catch (error) {
      authorization.close();
      throw error;
    }
    keyWatch.#authorization = authorization;
    deps.waiting.clients++;
    response.on('close', () => keyWatch.#close());
    if (stream) response.on('drain', () => keyWatch.#onDrain());
    writeHead(response, { status: 200, contentType: 'application/json', headers: deps.headers.v2Keys() });
    response.flushHeaders();
  }

  deliver(event: V2Event): boolean {
    const { batcher } = this.#deps;
    this.#pending += batcher.format(event);
    if (!this.#needsDrain) batcher.add(this);
    return this.#stream && !this.#needsDrain && this.#pending.length < MAX_PENDING_LENGTH;
  }

  /** Ends the response. The client will reconnect, and then gets the error that its index was compacted. */
  compacted(): void {
    this.#finish('compacted');
  }

  flush(): void {
    if (this.#response.writableEnded) return;
    const text = this.#pending;
    this.#pending = '';
    if (this.#end === 'shutdown' && (this.#stream || text === '')) {
      // Clients continue with another member if the response breaks off, but not after an empty response.
      this.#response.write(text, () => this.#response.destroy());
    } else if (!this.#stream || this.#end !== undefined) {
      this.#response.end(text);
    } else if (this.#response.write(text)) {
      this.#watcher?.resume();
    } else {
      this.#needsDrain = true;
    }
  }

  #onDrain(): void {
    this.#needsDrain = false;
    if (this.#pending === '') this.#watcher?.resume();
    else this.#deps.batcher.add(this);
  }

  #finish(end: 'compacted' | 'shutdown'): void {
    this.#end ??= end;
    this.#deps.batcher.add(this);
  }

  #close(): void {
    this.#deps.waiting.clients--;
    this.#watcher?.cancel();
    this.#authorization?.close();
  }
}

/** Sends events to the watching clients in batches. */
export class EventBatcher extends Batcher {
  readonly #wallClock: Pick<Clock, 'wallMs'>;
  #last: { readonly event: V2Event; readonly json: string } | undefined;

  constructor(clock: Clock) {
    super(clock);
    this.#wallClock = clock;
  }

  /** Formats an event once for all clients that watch it. */
  format(event: V2Event): string {
    if (this.#last?.event !== event)
      this.#last = { event, json: [...eventJson(event, this.#wallClock.wallMs())].join('') };
    return this.#last.json;
  }

  protected override onIdle(): void {
    this.#last = undefined;
  }
}
