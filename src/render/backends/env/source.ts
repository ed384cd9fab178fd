import {
  type Pair,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  Subscriptions,
  type Subtree,
} from '../source.js';
import { inSubtrees } from '../subtree.js';
import { ENVIRONMENT, keyOfVariable } from './names.js';

/**
 * Environment variables as keys, mapped as in confd: `A_B` is `/a/b`. Read once, because the environment doesn't change
 * while a process runs.
 */
export class EnvSource implements Source {
  readonly name = ENVIRONMENT;
  readonly #pairs: readonly Pair[];
  readonly #subscriptions = new Subscriptions();

  constructor(env: Readonly<Record<string, string | undefined>> = process.env) {
    this.#pairs = Object.entries(env)
      .flatMap(([name, value]) =>
        value === undefined ? [] : [{ key: keyOfVariable(name), value, modRevision: 0 }],
      )
      .sort((a, b) => (a.key < b.key ? -1 : 1));
  }

  load(subtrees: readonly Subtree[]): Promise<Snapshot> {
    const pairs = this.#pairs.filter(({ key }) => inSubtrees(subtrees, key));
    return Promise.resolve({ origin: ENVIRONMENT, revision: 1, pairs });
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    return this.#subscriptions.start(async (signal) => {
      const snapshot = await this.load(subtrees);
      if (signal.aborted) return;
      listener.connected('the environment');
      listener.snapshot(snapshot);
    });
  }

  close(): Promise<void> {
    return this.#subscriptions.close();
  }
}
