import { ConfetdError, messageOf } from '../../../src/lib/errors.ts';
import type { Thenable } from '../../../src/lib/thenable.ts';
import type { Member } from '../../../src/store/member/member.ts';
import type { Prng } from '../../../src/store/raft/prng.ts';
import type { Machine } from '../machine.ts';
import type { World } from '../world.ts';

const MAX_DELAY_MS = 3;

export type Reply<T> =
  | { readonly kind: 'ok'; readonly response: T }
  | { readonly kind: 'error'; readonly error: ConfetdError }
  /** The connection was refused, so the call has no effect. */
  | { readonly kind: 'unreachable' }
  /** It is unknown whether the call takes effect. */
  | { readonly kind: 'timeout' };

/** A client's connections to members. Each call takes time in both directions and may be lost on the way. */
export class RpcClient {
  readonly #world: World;
  readonly #prng: Prng;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  /**
   * Calls a member. Resolves after `timeoutMs` at the latest; `onLateReply` receives a response that arrives after
   * that.
   */
  call<T>(
    machine: Machine,
    timeoutMs: number,
    run: (member: Member) => Thenable<T>,
    onLateReply?: (reply: Reply<T>) => void,
  ): Promise<Reply<T>> {
    return new Promise((resolve) => {
      let isPending = true;
      const complete = (reply: Reply<T>) => {
        if (isPending) resolve(reply);
        else onLateReply?.(reply);
        isPending = false;
      };
      const { clock } = this.#world;
      const respond = (reply: Reply<T>) => clock.schedule(this.#delayMs(), () => complete(reply));
      clock.schedule(timeoutMs, () => {
        if (isPending) complete({ kind: 'timeout' });
      });
      clock.schedule(this.#delayMs(), () => {
        const isAccepted = machine.accept(async (member) => {
          try {
            respond({ kind: 'ok', response: await run(member) });
          } catch (error) {
            respond({ kind: 'error', error: toError(error) });
          }
        });
        if (!isAccepted) respond({ kind: 'unreachable' });
      });
    });
  }

  #delayMs(): number {
    return 0.1 + this.#prng.float() * MAX_DELAY_MS;
  }
}

function toError(error: unknown): ConfetdError {
  return error instanceof ConfetdError ? error : new ConfetdError('internal', messageOf(error));
}
