import type { UserCredentials } from '../../client/index.ts';
import { ConfetdError, deferAsync, isReservedKey, messageOf } from '../../lib/index.ts';
import { type Log, sleep, unlessAborted, withDeadline } from '../../lib/io/index.ts';
import { withoutUserinfo } from '../../lib/text/index.ts';
import { HttpNodes, type HttpNodesOptions } from '../http-nodes.ts';
import { type RetryDeps, retryDelayMs } from '../read-loops.ts';
import { RelistingSource, type RelistOptions } from '../relisting.ts';
import {
  type History,
  type RestoreDeps,
  type Snapshot,
  type Source,
  type SourceListener,
  type SourceSubscription,
  type SourceTiming,
  Subscriptions,
  type Subtree,
} from '../source.ts';
import { type FindNodes, nodeFinder, type SrvSpec } from '../srv.ts';
import { inSubtree } from '../subtree.ts';
import type { TlsFiles, TlsProvider } from '../tls.ts';
import { detectKeyspaces, type Keyspaces } from './detect.ts';
import { EtcdV2Store } from './v2-store.ts';

/** Timeout for checking whether the v3 API has the keys that v2 lacks. */
const V3_CHECK_TIMEOUT_MS = 3_000;

/** The settings of the `etcdv3` backend or, with `v2`, of the `etcd` backend. */
export interface EtcdSpec {
  readonly type: 'etcdv3';
  readonly endpoints: readonly string[];
  readonly srv?: SrvSpec;
  readonly credentials?: UserCredentials;
  readonly tls?: TlsFiles;
  readonly timing?: SourceTiming;
  /** If set, a server that has a separate v2 keyspace is read through the v2 API, with these options. */
  readonly v2?: RelistOptions;
}

type EtcdV2Spec = EtcdSpec & { readonly v2: RelistOptions };

/**
 * confd's backend `etcd`: the v2 API of a server that has v2 keys of its own, and otherwise the v3 API. An API that
 * fails is never replaced by the other one, and the choice is kept until the process exits.
 */
export class EtcdSource implements Source {
  readonly name = 'etcd';
  readonly history: History;
  readonly #spec: EtcdV2Spec;
  readonly #deps: RetryDeps & { readonly log: Log };
  readonly #http: HttpNodesOptions;
  readonly #v3: Source;
  readonly #findNodes: FindNodes | undefined;
  readonly #subscriptions = new Subscriptions();
  readonly #subscribedV2 = new Set<RelistingSource>();
  #keyspaces: Keyspaces | undefined;

  constructor(spec: EtcdV2Spec, v3: Source, deps: RetryDeps & { readonly log: Log }, tls?: TlsProvider) {
    const scheme = tls === undefined ? 'http' : 'https';
    this.#spec = spec;
    this.#deps = deps;
    this.#http = {
      scheme,
      clock: deps.clock,
      tls,
      dialTimeoutMs: spec.timing?.dialTimeoutMs,
      keepIdleConnections: true,
    };
    this.#v3 = v3;
    this.#findNodes = nodeFinder(spec.srv, deps.clock);
    this.history = {
      loadAt: async (subtrees, revision, signal) =>
        (await this.#history(signal)).loadAt(subtrees, revision, signal),
      deletedAt: async (key, from, to, signal) =>
        (await this.#history(signal)).deletedAt(key, from, to, signal),
    };
  }

  /** Fails if a subtree doesn't exist, as confd does, unless the server is confetd. */
  async load(subtrees: readonly Subtree[], signal: AbortSignal): Promise<Snapshot> {
    const keyspaces = await this.#detect(signal);
    if (!hasV2(keyspaces)) {
      const snapshot = await this.#v3.load(subtrees, signal);
      const missing = subtrees.filter((subtree) => !hasKeys(snapshot, subtree));
      if (missing.length > 0 && keyspaces !== 'shared') throw this.#failure(noV2Message(missing));
      return snapshot;
    }
    const v2 = this.#openV2(async (missing) => {
      await this.#checkNoV3Keys(missing, signal);
      if (missing.includes('')) return;
      throw new Error(`Key not found (${formatSubtrees(missing)}): create it, or take it out of keys`);
    });
    await using _ = deferAsync(() => v2.close());
    return await v2.load(subtrees, signal);
  }

  subscribe(subtrees: readonly Subtree[], listener: SourceListener): SourceSubscription {
    let subscription: SourceSubscription | undefined;
    const started = this.#subscriptions.start(async (signal) => {
      const keyspaces = await this.#untilDetected(subtrees, listener, signal);
      if (keyspaces === undefined || signal.aborted) return;
      const v2 = hasV2(keyspaces)
        ? this.#openV2((missing, cancel) => this.#checkNoV3Keys(missing, cancel))
        : undefined;
      subscription = (v2 ?? this.#v3).subscribe(subtrees, listener);
      if (v2 !== undefined) this.#subscribedV2.add(v2);
      await unlessAborted(new Promise(() => undefined), signal);
      if (v2 !== undefined) this.#subscribedV2.delete(v2);
      await (v2 ?? subscription).close();
    });
    return { ...started, catchUp: async (revision, signal) => subscription?.catchUp?.(revision, signal) };
  }

  async refresh(signal: AbortSignal): Promise<boolean> {
    if (!hasV2(await this.#detect(signal))) return (await this.#v3.refresh?.(signal)) ?? false;
    await Promise.all([...this.#subscribedV2].map((v2) => v2.refresh(signal)));
    return true;
  }

  detectRestores(deps: RestoreDeps): void {
    this.#v3.detectRestores?.(deps);
  }

  async checkLastLoad(deps: RestoreDeps, signal: AbortSignal): Promise<number | undefined> {
    return await this.#v3.checkLastLoad?.(deps, signal);
  }

  async close(): Promise<void> {
    await this.#subscriptions.close();
    await this.#v3.close();
  }

  /** Retries until it is clear which API has the keys. Resolves with undefined if the signal aborts before. */
  async #untilDetected(
    subtrees: readonly Subtree[],
    listener: SourceListener,
    signal: AbortSignal,
  ): Promise<Keyspaces | undefined> {
    const { clock, random, log } = this.#deps;
    let reported = '';
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        const keyspaces = await this.#detect(signal);
        if (keyspaces !== 'v2 disabled' || this.#keyspaces !== undefined) return keyspaces;
        const snapshot = await this.#v3.load(subtrees, signal);
        if (!subtrees.some((subtree) => hasKeys(snapshot, subtree)))
          throw this.#failure(noV2Message(subtrees));
        log.warn(
          {},
          'etcd was started without --enable-v2, so its v3 keys are read: use --backend etcdv3 if they are meant',
        );
        this.#keyspaces = keyspaces;
        return keyspaces;
      } catch (error) {
        if (signal.aborted) break;
        if (messageOf(error) !== reported) listener.disconnected(messageOf(error));
        reported = messageOf(error);
        await sleep(clock, retryDelayMs(random, failures, this.#spec.timing), signal);
      }
    }
    return undefined;
  }

  async #detect(signal: AbortSignal): Promise<Keyspaces> {
    if (this.#keyspaces !== undefined) return this.#keyspaces;
    const { endpoints, credentials } = this.#spec;
    try {
      const keyspaces = await detectKeyspaces(
        (await this.#findNodes?.()) ?? endpoints,
        this.#http,
        credentials,
        signal,
      );
      // `v2 disabled` isn't cached: after the error that v3 has no keys, the operator may restart etcd with
      // --enable-v2.
      if (keyspaces !== 'v2 disabled') this.#keyspaces ??= keyspaces;
      return this.#keyspaces ?? keyspaces;
    } catch (error) {
      throw this.#failure(messageOf(error), error);
    }
  }

  #openV2(
    checkMissing: (subtrees: readonly Subtree[], signal: AbortSignal) => Promise<void>,
  ): RelistingSource {
    const { endpoints, credentials, timing, v2 } = this.#spec;
    const { clock, random } = this.#deps;
    const http = new HttpNodes(endpoints, { ...this.#http, findNodes: this.#findNodes });
    const store = new EtcdV2Store({ http, nodes: this.#nodes, credentials, clock, checkMissing });
    return new RelistingSource(store, { ...v2, clock, random, timing });
  }

  /** Throws if the v3 API has keys in subtrees that the v2 API lacks: then the wrong backend was chosen. */
  async #checkNoV3Keys(missing: readonly Subtree[], signal: AbortSignal): Promise<void> {
    if (this.#keyspaces !== 'both') return;
    // The v3 API has its own users, so it may reject these credentials.
    const snapshot = await withDeadline(this.#deps.clock, V3_CHECK_TIMEOUT_MS, signal, (deadline) =>
      this.#v3.load(missing, deadline),
    ).catch(() => undefined);
    const inV3 = missing.filter((subtree) => snapshot !== undefined && hasKeys(snapshot, subtree));
    if (inV3.length === 0) return;
    throw new Error(
      `the keys under ${formatSubtrees(inV3)} are in the v3 API, but --backend etcd reads the v2 API, as confd 0.16 does: use --backend etcdv3`,
    );
  }

  async #history(signal: AbortSignal): Promise<History> {
    const history = hasV2(await this.#detect(signal)) ? undefined : this.#v3.history;
    if (history === undefined) throw this.#failure('the v2 API keeps no earlier revisions');
    return history;
  }

  /** The nodes as shown in messages, without passwords. */
  get #nodes(): string {
    return this.#spec.endpoints.map(withoutUserinfo).join(', ');
  }

  #failure(reason: string, cause?: unknown): ConfetdError {
    return new ConfetdError('source', `etcd (${this.#nodes}): ${reason}`, { cause });
  }
}

function hasV2(keyspaces: Keyspaces): boolean {
  return keyspaces === 'v2' || keyspaces === 'both';
}

function hasKeys({ pairs }: Snapshot, subtree: Subtree): boolean {
  return pairs.some(({ key }) => inSubtree(subtree, key) && !isReservedKey(key));
}

function noV2Message(subtrees: readonly Subtree[]): string {
  return `it has no v2 API, and its v3 API has no key under ${formatSubtrees(subtrees)}: start etcd with --enable-v2 (before 3.6) if the keys are v2 keys; otherwise use --backend etcdv3`;
}

function formatSubtrees(subtrees: readonly Subtree[]): string {
  return subtrees.map((subtree) => subtree || '/').join(', ');
}
