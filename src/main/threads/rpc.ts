import { ConfetdError, codeOf, type ErrorCode, messageOf } from '../../lib/index.ts';

/** The messages between two threads, modelled on JSON-RPC. Arguments and results must survive `structuredClone`. */
export type RpcMessage =
  | ({ readonly type: 'request'; readonly id: number } & Invocation)
  /** A request that gets no response. */
  | ({ readonly type: 'notification' } & Invocation)
  | { readonly type: 'response'; readonly id: number; readonly result: unknown }
  | { readonly type: 'error'; readonly id: number; readonly code: ErrorCode; readonly message: string };

interface Invocation {
  readonly method: string;
  readonly args: readonly unknown[];
}

/** One end of the channel between two threads: a `Worker` or a `MessagePort`. */
export interface RpcPort {
  postMessage(message: RpcMessage): void;
  on(event: 'message', listener: (message: RpcMessage) => void): unknown;
}

/** The part of `Worker` that the main thread uses, so that tests can replace it. */
export type WorkerHandle = RpcPort & {
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'exit', listener: () => void): unknown;
  terminate(): Promise<unknown>;
};

type Methods<Names extends PropertyKey> = Readonly<Record<Names, (...args: never) => unknown>>;

/** The arguments are checked in the other thread, by the types of `call` and `notify`. */
type LocalMethods = Readonly<Record<string, (...args: Invocation['args']) => unknown>>;

/** Calls the `Remote` methods of another thread, and serves that thread's calls of this one. */
export class Rpc<Remote extends Methods<keyof Remote>> {
  readonly #port: RpcPort;
  readonly #local: LocalMethods;
  readonly #pending = new Map<number, PromiseWithResolvers<unknown>>();
  #lastId = 0;
  #closeReason: Error | undefined;

  /** `local` has the methods that the other thread may call. */
  constructor(port: RpcPort, local: object = {}) {
    this.#port = port;
    this.#local = local as LocalMethods;
    port.on('message', (message) => this.#receive(message));
  }

  /** @throws the code and message of the remote error (`internal` if it has no code), or the reason given to `close`. */
  async call<Method extends keyof Remote & string>(
    method: Method,
    ...args: Parameters<Remote[Method]>
  ): Promise<Awaited<ReturnType<Remote[Method]>>> {
    if (this.#closeReason !== undefined) throw this.#closeReason;
    const id = ++this.#lastId;
    const { promise } = this.#pending.getOrInsert(id, Promise.withResolvers());
    this.#port.postMessage({ type: 'request', id, method, args });
    return (await promise) as Awaited<ReturnType<Remote[Method]>>;
  }

  /** Calls a method without waiting for it. If it throws, that is an uncaught exception in the other thread. */
  notify<Method extends keyof Remote & string>(method: Method, ...args: Parameters<Remote[Method]>): void {
    this.#port.postMessage({ type: 'notification', method, args });
  }

  /** Rejects all pending and future calls with `reason`, for example because the other thread has exited. */
  close(reason: Error): void {
    this.#closeReason ??= reason;
    for (const call of this.#pending.values()) call.reject(this.#closeReason);
    this.#pending.clear();
  }

  #receive(message: RpcMessage): void {
    if (message.type === 'notification') this.#invoke(message);
    else if (message.type === 'request') void this.#respond(message.id, message);
    else {
      const call = this.#pending.get(message.id);
      this.#pending.delete(message.id);
      if (message.type === 'response') call?.resolve(message.result);
      else call?.reject(new ConfetdError(message.code, message.message));
    }
  }

  #invoke({ method, args }: Invocation): unknown {
    return this.#local[method]?.(...args);
  }

  async #respond(id: number, request: Invocation): Promise<void> {
    try {
      this.#port.postMessage({ type: 'response', id, result: await this.#invoke(request) });
    } catch (error) {
      const code = codeOf(error) ?? 'internal';
      this.#port.postMessage({ type: 'error', id, code, message: messageOf(error) });
    }
  }
}
