import { ConfetdError, codeOf, type ErrorCode, messageOf } from '../../lib/index.js';

/** A call of a method by its name, or its outcome. Arguments and results are plain data. */
export type CallMessage =
  | ({ readonly type: 'call'; readonly id: number } & Invocation)
  /** A call that gets no answer. */
  | ({ readonly type: 'notice' } & Invocation)
  | { readonly type: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly type: 'failure'; readonly id: number; readonly code: ErrorCode; readonly message: string };

interface Invocation {
  readonly name: string;
  readonly arguments: readonly unknown[];
}

/** One end of the connection between two threads; both Worker and MessagePort have this shape. */
export interface Port {
  postMessage(message: CallMessage): void;
  on(event: 'message', listener: (message: CallMessage) => void): unknown;
}

/** A worker thread; `Worker` has this shape. */
export type Thread = Port & {
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'exit', listener: () => void): unknown;
  terminate(): Promise<unknown>;
};

type Methods<Names extends PropertyKey> = Readonly<Record<Names, (...values: never) => unknown>>;

/** Calls between two threads, in both directions. */
export class Calls<Other extends Methods<keyof Other>> {
  readonly #port: Port;
  readonly #own: Methods<string>;
  readonly #open = new Map<number, { resolve(answer: unknown): void; reject(error: Error): void }>();
  #lastId = 0;
  #end: Error | undefined;

  /** `own` has the methods that the other thread calls. */
  constructor(port: Port, own: object = {}) {
    this.#port = port;
    this.#own = own as Methods<string>;
    port.on('message', (message) => this.#receive(message));
  }

  async call<Name extends keyof Other & string>(
    name: Name,
    ...values: Parameters<Other[Name]>
  ): Promise<Awaited<ReturnType<Other[Name]>>> {
    if (this.#end !== undefined) throw this.#end;
    const id = ++this.#lastId;
    const answer = new Promise<unknown>((resolve, reject) => {
      this.#open.set(id, { resolve, reject });
    });
    this.#port.postMessage({ type: 'call', id, name, arguments: values });
    return (await answer) as Awaited<ReturnType<Other[Name]>>;
  }

  /** Calls a method without waiting for it. What it throws is an error of the other thread. */
  tell<Name extends keyof Other & string>(name: Name, ...values: Parameters<Other[Name]>): void {
    this.#port.postMessage({ type: 'notice', name, arguments: values });
  }

  /** The other thread has ended: open calls and later ones fail with this reason. */
  end(reason: Error): void {
    this.#end ??= reason;
    for (const open of this.#open.values()) open.reject(this.#end);
    this.#open.clear();
  }

  #receive(message: CallMessage): void {
    if (message.type === 'notice') this.#serve(message);
    else if (message.type === 'call') void this.#answer(message.id, message);
    else {
      const open = this.#open.get(message.id);
      this.#open.delete(message.id);
      if (message.type === 'answer') open?.resolve(message.answer);
      else open?.reject(new ConfetdError(message.code, message.message));
    }
  }

  #serve({ name, arguments: values }: Invocation): unknown {
    return this.#own[name]?.(...(values as never));
  }

  async #answer(id: number, call: Invocation): Promise<void> {
    try {
      this.#port.postMessage({ type: 'answer', id, answer: await this.#serve(call) });
    } catch (error) {
      const code = codeOf(error) ?? 'internal';
      this.#port.postMessage({ type: 'failure', id, code, message: messageOf(error) });
    }
  }
}
