import type { Clock } from '../io/clock.js';
import type { Log } from '../io/log.js';
import type { Random } from '../io/random.js';
import type { WatchPaths } from './files/source.js';
import type { SourceSpec } from './spec.js';
import type { Source } from './types.js';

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
  const { pollMs, timing } = spec;
  let source = await openKind(spec, ports);
  if (pollMs !== undefined) {
    const { polled } = await import('./polled.js');
    source = polled(source, pollMs, ports, timing);
  }
  if (timing?.loadAttempts === undefined) return source;
  const { withRetries } = await import('./retrying.js');
  return withRetries(source, timing, ports);
}

async function openKind(spec: SourceSpec, ports: SourcePorts): Promise<Source> {
  const { clock, random, env, watch, embedded } = ports;
  const files = 'tls' in spec ? spec.tls : undefined;
  const tls = files && (await (await import('./tls.js')).openTls(files, ports));
  switch (spec.type) {
    case 'embedded':
      return embedded();
    case 'env': {
      const { EnvSource } = await import('./env.js');
      return new EnvSource(env);
    }
    case 'file': {
      const { FileSource } = await import('./files/source.js');
      return new FileSource(spec.paths, watch, spec.filter);
    }
    case 'etcdv3': {
      const { EtcdV3Source } = await import('./etcdv3/source.js');
      const { readTimeoutMs, ...timing } = spec.timing ?? {};
      return new EtcdV3Source({
        endpoints: spec.endpoints,
        clock,
        random,
        ...timing,
        ...(readTimeoutMs === undefined ? {} : { requestTimeoutMs: readTimeoutMs }),
        ...(spec.login === undefined ? {} : { login: spec.login }),
        ...(tls === undefined ? {} : { tls }),
      });
    }
    case 'consul':
    case 'redis':
    case 'vault':
    case 'zookeeper': {
      const { openRemote } = await import('./remote/open.js');
      return openRemote(spec, ports, tls);
    }
  }
}
