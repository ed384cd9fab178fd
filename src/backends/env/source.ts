import {
  type Pair,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  Subscriptions,
  type Subtree,
} from '../source.ts';
import { inSubtrees } from '../subtree.ts';
import { ENVIRONMENT, keyOfVariable } from './names.ts';

/**
 * Environment variables as keys, mapped as in confd: `A_B` is `/a/b`. Read once, because the environment doesn't change
 * while a process runs.
 */
export class EnvSource implements Source {
  readonly name = ENVIRONMENT;
  readonly #pairs: readonly Pair[];
  readonly #subscriptions = new Subscriptions();

  constructor(env: Readonly<Record<string, string | undefined>> = process.env) {
    const byKey = new Map<string, Map<string, string>>();
    for (const [name, value] of Object.entries(env)) {
      const key = keyOfVariable(name);
      if (value !== undefined) byKey.set(key, (byKey.get(key) ?? new Map()).set(name, value));
    }
    this.#pairs = [...byKey]
      .map(([key, variables]) => ({
        key,
        // As in confd, the last of several variables sets the key.
        value: [...variables.values()].at(-1) ?? '',
        modRevision: 0,
        ...(variables.size > 1 && { variables }),
      }))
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
