import { ConfetdError, codeOf, type ErrorCode, messageOf } from '../../base/errors.js';

/** A call of a method by its name, or its outcome. Arguments and results are plain data. */
export type CallMessage =
  | {
      readonly type: 'call';
      readonly id: number;
      readonly name: string;
      readonly arguments: readonly unknown[];
    }
  | { readonly type: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly type: 'failure'; readonly id: number; readonly code: ErrorCode; readonly message: string };

/** A worker thread that takes and sends these messages; `Worker` has this shape. */
export interface Thread<To, From> {
  postMessage(message: To): void;
  on(event: 'message', listener: (message: From) => void): unknown;
  on(event: 'error', listener: (error: Error) => void): unknown;
  on(event: 'exit', listener: () => void): unknown;
  terminate(): Promise<unknown>;
}

type Methods<Names extends PropertyKey> = Readonly<Record<Names, (...values: never) => Promise<unknown>>>;
type Serve = (name: string, values: readonly unknown[]) => Promise<unknown>;

/** Serves the methods of an object. */
export function methodsOf<Own extends Methods<keyof Own>>(own: Own): Serve {
  return (name, values) => own[name as keyof Own](...(values as never));
}

/** Calls between two threads, in both directions. */
export class Calls<Other extends Methods<keyof Other>> {
  readonly #post: (message: CallMessage) => void;
  readonly #serve: Serve;
  readonly #open = new Map<number, { resolve(answer: unknown): void; reject(error: Error): void }>();
  #lastId = 0;
  #end: Error | undefined;

  /** `serve` does what the other thread calls. */
  constructor(post: (message: CallMessage) => void, serve: Serve = methodsOf({})) {
    this.#post = post;
    this.#serve = serve;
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
    this.#post({ type: 'call', id, name, arguments: values });
    return (await answer) as Awaited<ReturnType<Other[Name]>>;
  }

  receive(message: CallMessage): void {
    if (message.type === 'call') {
      void this.#answer(message.id, message.name, message.arguments);
      return;
    }
    const open = this.#open.get(message.id);
    this.#open.delete(message.id);
    if (message.type === 'answer') open?.resolve(message.answer);
    else open?.reject(new ConfetdError(message.code, message.message));
  }

  /** The other thread has ended: open calls and later ones fail with this reason. */
  end(reason: Error): void {
    this.#end ??= reason;
    for (const open of this.#open.values()) open.reject(this.#end);
    this.#open.clear();
  }

  async #answer(id: number, name: string, values: readonly unknown[]): Promise<void> {
    try {
      this.#post({ type: 'answer', id, answer: await this.#serve(name, values) });
    } catch (error) {
      const code = codeOf(error) ?? 'internal';
      this.#post({ type: 'failure', id, code, message: messageOf(error) });
    }
  }
}
