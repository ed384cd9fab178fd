import type { Client, WatchEnd, WatchHandle, WatchOptions } from '../../../../client/index.ts';
import { Mutex } from '../../../../lib/index.ts';
import type { Event } from '../../../../proto/generated/etcd_kv.ts';
import type { WatchResponse } from '../../../../proto/generated/etcd_rpc.ts';

export interface WatchHandlers {
  /** Called before `event` is called for the events of the response. */
  response?(response: WatchResponse): Promise<void>;
  event(event: Event, response: WatchResponse): Promise<void>;
  progress?(response: WatchResponse): Promise<void>;
  /** Gets a line for standard error, once per outage. */
  warn?(line: string): Promise<void>;
}

export interface ActiveWatch extends WatchHandle {
  /** Resolves when the watch can't be resumed, after its last event is handled. Rejects if a handler does. */
  readonly ended: Promise<WatchEnd>;
}

/**
 * Calls the handlers one at a time and in order. Nothing is read from the server meanwhile, so the changes that wait
 * for a slow command stay in the store's history. Watches that share a mutex also wait for each other's handlers.
 * Unlike a hook, a watch may not notice that etcd was restored while the connection was lost, and then misses changes.
 */
export function startWatch(
  client: Client,
  options: WatchOptions,
  handlers: WatchHandlers,
  mutex = new Mutex(),
): ActiveWatch {
  let isClosed = false;
  let handle: WatchHandle;
  const close = (): void => {
    isClosed = true;
    handle.close();
  };
  const ended = new Promise<WatchEnd>((resolve, reject) => {
    const enqueue = (task: () => Promise<void> | undefined): Promise<void> =>
      mutex.run(async () => {
        try {
          if (!isClosed) await task();
        } catch (error) {
          close();
          reject(error);
        }
      });
    const handleEvents = async (response: WatchResponse): Promise<void> => {
      await handlers.response?.(response);
      for (const event of response.events) if (!isClosed) await handlers.event(event, response);
    };
    handle = client.watch(options, {
      events: (response) => enqueue(() => handleEvents(response)),
      progress: (response) => void enqueue(() => handlers.progress?.(response)),
      lost: (reason) => void enqueue(() => handlers.warn?.(`watch interrupted, retrying: ${reason}\n`)),
      ended: (end) => void enqueue(async () => resolve(end)),
    });
  });
  return { ended, close, requestProgress: () => handle.requestProgress() };
}
