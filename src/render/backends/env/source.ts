import { Followings } from '../followings.js';
import { cleanKey, inSubtrees } from '../subtree.js';
import type { Following, Pair, Snapshot, Source, SourceListener, Subtree } from '../source.js';

/**
 * Environment variables as keys, mapped as in confd: `A_B` is `/a/b`. Read once, because the environment doesn't change
 * while a process runs.
 */
export class EnvSource implements Source {
  readonly name = 'env';
  readonly #pairs: readonly Pair[];
  readonly #followings = new Followings();

  constructor(env: Readonly<Record<string, string | undefined>> = process.env) {
    this.#pairs = Object.entries(env)
      .flatMap(([name, value]) => (value === undefined ? [] : [{ key: keyOf(name), value, modRevision: 0 }]))
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  load(subtrees: readonly Subtree[]): Promise<Snapshot> {
    const pairs = this.#pairs.filter(({ key }) => inSubtrees(subtrees, key));
    return Promise.resolve({ origin: 'env', revision: 1, pairs });
  }

  follow(subtrees: readonly Subtree[], listener: SourceListener): Following {
    return this.#followings.start(async (signal) => {
      const snapshot = await this.load(subtrees);
      if (signal.aborted) return;
      listener.found('the environment');
      listener.snapshot(snapshot);
    });
  }

  close(): Promise<void> {
    return this.#followings.close();
  }
}

function keyOf(name: string): string {
  return cleanKey(`/${name.toLowerCase().replaceAll('_', '/')}`);
}
