import type { Client } from '../client/index.ts';
import type { Clock, Log, Random } from '../lib/io/index.ts';
import { commandRunner } from '../lib/subprocess/index.ts';
import { withoutUserinfo } from '../lib/text/index.ts';
import { programOf } from './command/program.ts';
import type { CommandBackendSpec } from './command/store.ts';
import type { ConsulSpec } from './consul/store.ts';
import type { DirectorySpec } from './directory/store.ts';
import { EnvSource } from './env/source.ts';
import type { EtcdSpec } from './etcd/source.ts';
import type { ClusterClient } from './etcdv3/client.ts';
import type { FileSpec, WatchPaths } from './file/source.ts';
import type { RedisSpec } from './redis/connection.ts';
import type { KeyStore, RelistOptions } from './relisting.ts';
import type { Source, SourceTiming } from './source.ts';
import { nodeFinder } from './srv.ts';
import type { TlsProvider } from './tls.ts';
import type { VaultSpec } from './vault/session.ts';

/** The settings of a source. They are plain data, because they are sent to the renderer's thread. */
export type SourceSpec = BackendSpec | LayeredSpec;

export type BackendSpec = CommonSpec &
  (
    | { readonly type: 'embedded' | 'env' }
    | FileSpec
    | DirectorySpec
    | CommandBackendSpec
    | EtcdSpec
    | ConsulSpec
    | RedisSpec
    | VaultSpec
  );

interface LayeredSpec {
  readonly type: 'layered';
  /** Lowest first. At most one is a store. */
  readonly layers: readonly BackendSpec[];
}

interface CommonSpec {
  /** If set, the `file` and `etcdv3` backends are polled at this interval instead of being watched. */
  readonly pollMs?: number;
  readonly timing?: SourceTiming;
}

export interface SourceDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Lets errors quote what a command has said. Not for a daemon, whose errors reach health checks and other hosts. */
  readonly quotesCommands?: boolean;
  /** Called whenever a load from etcd's v3 API has got further, which can take many requests. */
  readonly onProgress?: () => void;
  /** Watches the files of the `file` backend. */
  readonly watch: WatchPaths;
  /** Creates the source for the keys of this process's own member. */
  readonly embedded: () => Source;
  /** Returns the client for the `etcdv3` backend. By default, the source gets one of its own. */
  readonly clusterClient?: () => Promise<ClusterClient>;
}

/**
 * Opens a backend, without connecting to it yet.
 * @throws `usage` if a TLS or token file can't be used, a filter is invalid, or an optional package is missing.
 */
export async function openSource(spec: SourceSpec, deps: SourceDeps): Promise<Source> {
  if (spec.type === 'layered') {
    const { LayeredSource } = await import('./layered/source.ts');
    const specs = withJoinedFiles(spec.layers);
    const layers = await Promise.all(
      specs.map((layer) => openSource(layer.type === 'vault' ? { ...layer, isLayer: true } : layer, deps)),
    );
    return new LayeredSource(layers, layers[specs.findIndex(isStore)]);
  }
  const { timing } = spec;
  // The client of etcd's v3 API reads its TLS files itself.
  const isV3Only = spec.type === 'etcdv3' && spec.v2 === undefined;
  const tlsFiles = 'tls' in spec && !isV3Only ? spec.tls : undefined;
  const tls = tlsFiles && (await (await import('./tls.ts')).openTls(tlsFiles, deps));
  const source = await openBackend(spec, deps, tls);
  // Vault's store repeats single requests instead.
  if (timing?.loadAttempts === undefined || spec.type === 'vault') return source;
  const { withRetries } = await import('./retry.ts');
  return withRetries(source, timing, deps);
}

/**
 * Lets the lists and nulls of a layer of files act on the files below it. Neighbouring layers of files become one, so that
 * a change reaches them at the same moment.
 */
function withJoinedFiles(layers: readonly BackendSpec[]): readonly BackendSpec[] {
  const joined: BackendSpec[] = [];
  for (const [index, layer] of layers.entries()) {
    if (layer.type !== 'file') {
      joined.push(layer);
      continue;
    }
    const below = joined.at(-1);
    if (below?.type === 'file') joined.pop();
    const paths = below?.type === 'file' ? [...below.paths, ...layer.paths] : layer.paths;
    const above = layers.slice(index + 1).flatMap((higher) => (higher.type === 'file' ? higher.paths : []));
    joined.push({ ...layer, paths, above });
  }
  return joined;
}

/** Has one case for each backend. All but the smallest are imported on demand, so that a run loads only what it uses. */
async function openBackend(
  spec: BackendSpec,
  deps: SourceDeps,
  tls: TlsProvider | undefined,
): Promise<Source> {
  const { clock, random } = deps;
  const { pollMs, timing } = spec;
  switch (spec.type) {
    case 'embedded':
      return deps.embedded();
    case 'env':
      return new EnvSource(deps.env);
    case 'file': {
      const { FileSource, pollPaths } = await import('./file/source.ts');
      const watching = spec.intervalMs ? pollPaths(clock, spec.intervalMs, deps.watch) : deps.watch;
      return new FileSource(spec, pollMs === undefined ? watching : pollPaths(clock, pollMs));
    }
    case 'directory': {
      const { DirectoryStore } = await import('./directory/store.ts');
      return relistingSource(new DirectoryStore(spec.path, clock), spec, deps);
    }
    case 'command': {
      const { CommandStore } = await import('./command/store.ts');
      return relistingSource(
        new CommandStore(spec.command, { ...deps, run: commandRunner(clock) }),
        spec,
        deps,
      );
    }
    // Also the `etcd` backend, which is `etcdv3` with a v2 client in front of it.
    case 'etcdv3': {
      const { EtcdV3Source } = await import('./etcdv3/source.ts');
      const client = await (deps.clusterClient?.() ?? openClusterClient(spec, deps));
      let v3: Source = new EtcdV3Source({
        ...spec,
        ...timing,
        clock,
        random,
        client,
        onProgress: deps.onProgress,
      });
      if (pollMs !== undefined) v3 = (await import('./polling.ts')).withPolling(v3, pollMs, deps, timing);
      if (spec.v2 === undefined) return v3;
      const { EtcdSource } = await import('./etcd/source.ts');
      return new EtcdSource({ ...spec, v2: spec.v2 }, v3, deps, tls);
    }
    case 'consul': {
      const { ConsulStore, readToken } = await import('./consul/store.ts');
      // Reports an unreadable token file at startup instead of at the first request.
      await readToken(spec);
      return relistingSource(new ConsulStore(spec, clock, tls), spec, deps);
    }
    case 'redis': {
      const { RedisStore } = await import('./redis/store.ts');
      return relistingSource(new RedisStore(spec, clock, tls, nodeFinder(spec.srv, clock)), spec, deps);
    }
    case 'vault': {
      const { VaultStore } = await import('./vault/store.ts');
      return relistingSource(new VaultStore(spec, deps, tls), spec, deps);
    }
  }
}

/**
 * Creates the client for an `etcdv3` backend, without connecting yet.
 * @throws `usage` if an endpoint is malformed, or a TLS file can't be used.
 */
export async function openClusterClient(
  spec: EtcdSpec,
  deps: Pick<SourceDeps, 'clock' | 'random' | 'log'>,
): Promise<Client> {
  return await (await import('./etcdv3/open-client.ts')).openClient(spec, deps);
}

async function relistingSource(
  store: KeyStore,
  { intervalMs, watch, timing }: RelistOptions & CommonSpec,
  { clock, random }: SourceDeps,
): Promise<Source> {
  const { RelistingSource } = await import('./relisting.ts');
  return new RelistingSource(store, { clock, random, intervalMs, watch, timing });
}

/** The backends of a source, lowest first. */
export function layersOf(spec: SourceSpec): readonly BackendSpec[] {
  return spec.type === 'layered' ? spec.layers : [spec];
}

/** The layer with etcd's API, if there is one; otherwise the source itself. */
export function storeOf(spec: SourceSpec): SourceSpec {
  return layersOf(spec).find(isStore) ?? spec;
}

function isStore({ type }: BackendSpec): boolean {
  return type === 'embedded' || type === 'etcdv3';
}

/** The addresses or files from which a backend reads, for messages. Credentials in URLs are removed. */
export function sourceAddresses(spec: SourceSpec): readonly string[] {
  if (spec.type === 'layered') return spec.layers.flatMap(sourceAddresses);
  if (spec.type === 'embedded') return ['the member of this process'];
  if (spec.type === 'file') return spec.paths;
  if (spec.type === 'directory') return [spec.path];
  if (spec.type === 'command') return [programOf(spec.command)];
  if (spec.type === 'etcdv3') return spec.endpoints.map(withoutUserinfo);
  if (!('nodes' in spec)) return ['the environment'];
  return spec.nodes.map(withoutUserinfo);
}
