import type { ServerResponse } from 'node:http';
import type { Clock } from '../../lib/io/index.js';
import type { Watcher } from '../../store/mvcc/index.js';
import type { V2Event, V2WatchSink } from '../../store/v2/index.js';
import { Batcher, type Flushable } from '../http/batcher.js';
import type { HttpCaller } from '../http/caller.js';
import { begin } from '../http/response.js';
import type { ResponseHeaders } from '../methods/response-headers.js';
import type { V2Methods } from '../methods/v2.js';
import { eventJson } from './event-json.js';
import type { KeyRequest } from './key-request.js';

/** Characters that may wait to be written to one client. */
const MAX_PENDING = 64 * 1024;

export interface WatchParts {
  readonly methods: Pick<V2Methods, 'watch'>;
  readonly headers: ResponseHeaders;
  readonly outbox: Outbox;
  /** Counts the clients that wait. */
  readonly waiting: { clients: number };
}

/**
 * Responds with the next event, or with all of them. There may be many thousands of these, so each keeps little. A slow
 * client gets events as fast as it receives them: its watcher pauses at a position in the history.
 */
export class KeyWatch implements V2WatchSink, Flushable {
  readonly #response: ServerResponse;
  readonly #parts: WatchParts;
  readonly #stream: boolean;
  #admitted: ReturnType<V2Methods['watch']> | undefined;
  #watcher: Watcher | undefined;
  #pending = '';
  /** Whether the client must receive what was written before it gets more. */
  #isFull = false;
  /** Why there won't be more events. */
  #end: 'compacted' | 'shutdown' | undefined;

  private constructor(response: ServerResponse, parts: WatchParts, stream: boolean) {
    this.#response = response;
    this.#parts = parts;
    this.#stream = stream;
  }

  /** Sends the headers immediately, so that the client knows that it is watching. Rejects if nothing can be watched. */
  static async start(
    { spec, stream }: Extract<KeyRequest, { is: 'watch' }>,
    caller: HttpCaller,
    response: ServerResponse,
    parts: WatchParts,
  ): Promise<void> {
    const started = new KeyWatch(response, parts, stream);
    const admitted = parts.methods.watch(caller, {
      end: () => started.#finish('shutdown'),
      *reauthorize(pace) {
        // The client connects again and is told that it needs other credentials.
        if (admitted.refusal(spec) !== undefined) started.#finish('shutdown');
        if (pace.consume(1)) yield;
      },
    });
    try {
      const watch = await admitted.admit(spec);
      // If the client has left meanwhile, nothing would end the watcher.
      if (response.destroyed) return admitted.close();
      started.#watcher = watch(spec, started);
    } catch (error) {
      admitted.close();
      throw error;
    }
    started.#admitted = admitted;
    parts.waiting.clients++;
    response.on('close', () => started.#close());
    if (stream) response.on('drain', () => started.#drained());
    begin(response, { status: 200, contentType: 'application/json', headers: parts.headers.ofKeys() });
    response.flushHeaders();
  }

  deliver(event: V2Event): boolean {
    const { outbox } = this.#parts;
    this.#pending += outbox.jsonOf(event);
    if (!this.#isFull) outbox.add(this);
    return this.#stream && !this.#isFull && this.#pending.length < MAX_PENDING;
  }

  /** The client connects again and is told why it can't continue at its position. */
  compacted(): void {
    this.#finish('compacted');
  }

  flush(): void {
    const text = this.#pending;
    this.#pending = '';
    if (this.#end === 'shutdown' && (this.#stream || text === '')) {
      // Clients continue with another member if the connection breaks, but not after an empty response.
      if (text !== '') this.#response.write(text);
      this.#response.socket?.destroySoon();
    } else if (!this.#stream || this.#end !== undefined) {
      this.#response.end(text);
    } else if (this.#response.write(text)) {
      this.#watcher?.resume();
    } else {
      this.#isFull = true;
    }
  }

  #drained(): void {
    this.#isFull = false;
    if (this.#pending === '') this.#watcher?.resume();
    else this.#parts.outbox.add(this);
  }

  #finish(end: 'compacted' | 'shutdown'): void {
    this.#end ??= end;
    this.#parts.outbox.add(this);
  }

  #close(): void {
    this.#parts.waiting.clients--;
    this.#watcher?.cancel();
    this.#admitted?.close();
  }
}

/** Sends events to waiting clients. */
export class Outbox extends Batcher {
  readonly #wallClock: Pick<Clock, 'wallMs'>;
  #last: { readonly event: V2Event; readonly json: string } | undefined;

  constructor(clock: Clock) {
    super(clock);
    this.#wallClock = clock;
  }

  /** The same text for all clients that wait for this event. */
  jsonOf(event: V2Event): string {
    if (this.#last?.event !== event)
      this.#last = { event, json: [...eventJson(event, this.#wallClock.wallMs())].join('') };
    return this.#last.json;
  }

  protected override idle(): void {
    this.#last = undefined;
  }
}
