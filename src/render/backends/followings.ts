import type { Following } from './source.js';

/** The active followings of a source. Each is a task that runs until it is closed. */
export class Followings {
  readonly #all = new Set<Following>();

  /** Starts a following; `run` must end when its signal aborts, and must never reject. */
  start(run: (signal: AbortSignal) => Promise<void>): Following {
    const abort = new AbortController();
    const done = run(abort.signal);
    const following = {
      close: () => {
        this.#all.delete(following);
        abort.abort();
        return done;
      },
    };
    this.#all.add(following);
    return following;
  }

  /** Closes all followings and waits for them to end. */
  async close(): Promise<void> {
    await Promise.all([...this.#all].map((following) => following.close()));
  }
}
