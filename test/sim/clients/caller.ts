import { ConfetdError, messageOf } from '../../../src/lib/errors.js';
import type { Prng } from '../../../src/lib/prng.js';
import type { Thenable } from '../../../src/lib/thenable.js';
import type { Member } from '../../../src/store/member/member.js';
import type { Machine } from '../machine.js';
import type { World } from '../world.js';

const MAX_DELAY_MS = 3;

export type Reply<T> =
  | { readonly kind: 'answer'; readonly response: T }
  | { readonly kind: 'error'; readonly error: ConfetdError }
  /** No member is serving there, so the call has no effect. */
  | { readonly kind: 'nobody' }
  /** It is unknown whether the call takes effect. */
  | { readonly kind: 'lost' };

/** A client's connections to members. Each call takes time in both directions and may be lost on the way. */
export class Caller {
  readonly #world: World;
  readonly #prng: Prng;

  constructor(world: World, prng: Prng) {
    this.#world = world;
    this.#prng = prng;
  }

  /** Calls a member. Resolves after `timeoutMs` at the latest; `late` receives a response that arrives after that. */
  call<T>(
    machine: Machine,
    timeoutMs: number,
    run: (member: Member) => Thenable<T>,
    late?: (reply: Reply<T>) => void,
  ): Promise<Reply<T>> {
    return new Promise((resolve) => {
      let open = true;
      const end = (reply: Reply<T>) => {
        if (open) resolve(reply);
        else late?.(reply);
        open = false;
      };
      const { clock } = this.#world;
      const back = (reply: Reply<T>) => clock.schedule(this.#delayMs(), () => end(reply));
      clock.schedule(timeoutMs, () => {
        if (open) end({ kind: 'lost' });
      });
      clock.schedule(this.#delayMs(), () => {
        const { process, member } = machine;
        if (process === undefined || member === undefined) {
          back({ kind: 'nobody' });
          return;
        }
        process.enter(() => {
          run(member).then(
            (response) => back({ kind: 'answer', response }),
            (error) => back({ kind: 'error', error: toError(error) }),
          );
        });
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
