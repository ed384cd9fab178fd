import type { Clock, Log, Random } from '../../lib/io/index.js';
import type { WatchPaths } from './file/source.js';
import type { SourceSpec } from './spec.js';
import type { Source } from './source.js';

export interface SourcePorts {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Watches the files of a file source. */
  readonly watch: WatchPaths;
  /** Creates the source for the keys of this process's own member. */
  readonly embedded: () => Source;
}

/** Opens a source. Each kind is loaded on demand. */
export async function openSource(spec: SourceSpec, ports: SourcePorts): Promise<Source> {
  const { timing } = spec;
  const source = await openKind(spec, ports);
  if (timing?.loadAttempts === undefined) return source;
  const { withRetries } = await import('./retry.js');
  return withRetries(source, timing, ports);
}

async function openKind(spec: SourceSpec, ports: SourcePorts): Promise<Source> {
  const { clock, random, env, watch, embedded } = ports;
  const { pollMs } = spec;
  const files = 'tls' in spec ? spec.tls : undefined;
  const tls = files && (await (await import('./tls.js')).openTls(files, ports));
  switch (spec.type) {
    case 'embedded':
      return embedded();
    case 'env': {
      const { EnvSource } = await import('./env/source.js');
      return new EnvSource(env);
    }
    case 'file': {
      const { FileSource, pollPaths } = await import('./file/source.js');
      return new FileSource(spec.paths, pollMs === undefined ? watch : pollPaths(clock, pollMs), spec.filter);
    }
    case 'etcdv3': {
      const { EtcdV3Source } = await import('./etcdv3/source.js');
      const { readTimeoutMs, ...timing } = spec.timing ?? {};
      let v3: Source = new EtcdV3Source({
        endpoints: spec.endpoints,
        clock,
        random,
        ...timing,
        ...(readTimeoutMs === undefined ? {} : { requestTimeoutMs: readTimeoutMs }),
        ...(spec.login === undefined ? {} : { login: spec.login }),
        ...(tls === undefined ? {} : { tls }),
      });
      if (pollMs !== undefined) v3 = (await import('./polling.js')).polled(v3, pollMs, ports, spec.timing);
      if (spec.v2 === undefined) return v3;
      const { EtcdSource } = await import('./etcd/source.js');
      return new EtcdSource({ ...spec, v2: spec.v2 }, v3, ports, tls);
    }
    case 'consul':
    case 'redis':
    case 'vault': {
      const { openRemote } = await import('./remote/open.js');
      return openRemote(spec, ports, tls);
    }
  }
}
