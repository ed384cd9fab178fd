import { ConfetdError, codeOf, messageOf } from '../../lib/index.ts';
import type {
  History,
  RestoreDeps,
  Snapshot,
  Source,
  SourceListener,
  SourceSubscription,
  Subtree,
} from '../source.ts';
import { subtreesOf, withLayerPrefix } from './layer.ts';
import { LayerStack } from './stack.ts';
import { LayeredSubscription } from './subscription.ts';

/**
 * Several sources as one, in which later ones override the keys of earlier ones. It delivers the keys of all of them,
 * or none. One of them may be a store, whose origin, revisions and history are then those of the whole.
 */
export class LayeredSource implements Source {
  readonly name: string;
  readonly #sources: readonly Source[];
  readonly #store: Source | undefined;
  readonly #storeIndex: number;
  readonly #subscriptions = new Set<SourceSubscription>();

  constructor(sources: readonly Source[], store: Source | undefined) {
    this.name = sources.map(({ name }) => name).join(' + ');
    this.#sources = sources;
    this.#store = store;
    this.#storeIndex = store === undefined ? -1 : sources.indexOf(store);
  }

  get canResume(): boolean | undefined {
    return this.#store?.canResume;
  }

  get mayDeny(): boolean {
    return this.#sources.some(({ mayDeny }) => mayDeny === true);
  }

  /** The other layers keep no history, so they contribute their present keys to each revision. */
  get history(): History | undefined {
    const history = this.#store?.history;
    return (
      history && {
        isOwnMember: history.isOwnMember,
        loadAt: (subtrees, revision, signal) =>
          this.#loadAll(subtrees, signal, (source, own, inner) =>
            source === this.#store ? history.loadAt(own, revision, inner) : source.load(own, inner),
          ),
        deletedAt: (...args) => history.deletedAt(...args),
      }
    );
  }

  load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    return this.#loadAll(subtrees, signal, (source, own, inner) => source.load(own, inner));
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    const subscription = new LayeredSubscription(this.#sources, this.#storeIndex, subtrees, listener);
    this.#subscriptions.add(subscription);
    return {
      catchUp: (revision, signal) => subscription.catchUp(revision, signal),
      close: () => {
        this.#subscriptions.delete(subscription);
        return subscription.close();
      },
    };
  }

  async refresh(signal: AbortSignal): Promise<boolean> {
    const results = await Promise.all(this.#sources.map(async (source) => await source.refresh?.(signal)));
    return this.#store === undefined || results[this.#storeIndex] === true;
  }

  detectRestores(deps: RestoreDeps): void {
    this.#store?.detectRestores?.(deps);
  }

  async checkLastLoad(deps: RestoreDeps, signal: AbortSignal): Promise<number | undefined> {
    return await this.#store?.checkLastLoad?.(deps, signal);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#subscriptions].map((subscription) => subscription.close()));
    await Promise.all(this.#sources.map((source) => source.close()));
  }

  /** Fails with the first error, once the other layers have been stopped. */
  async #loadAll(
    subtrees: readonly Subtree[],
    signal: AbortSignal,
    load: (source: Source, subtrees: readonly Subtree[], signal: AbortSignal) => Promise<Snapshot>,
  ): Promise<Snapshot> {
    const stack = new LayerStack(this.#sources.length, this.#storeIndex, subtrees);
    const failure = new AbortController();
    const stop = AbortSignal.any([signal, failure.signal]);
    await Promise.all(
      this.#sources.map(async (source, index) => {
        try {
          stack.load(index, await load(source, subtreesOf(source, subtrees), stop));
        } catch (cause) {
          const message = withLayerPrefix(source, index, messageOf(cause));
          failure.abort(new ConfetdError(codeOf(cause) ?? 'source', message, { cause }));
        }
      }),
    );
    failure.signal.throwIfAborted();
    return stack.snapshot();
  }
}
