import { Load, type LoadResult } from '../../test/e2e/services/load.js';
import { connectTls, issueKeyPair, type KeyPair, servedSerial } from '../../test/e2e/services/tls.js';
import { freePort } from '../servers.js';
import { sleep } from '../timeout.js';
import type { Pace } from './changes.js';
import type { Program, RenderedFile, RunningProgram } from './programs.js';
import { haproxy, Service } from './services.js';

export const MAP_LINES = 10_000;
/** The certificate is renewed after every so many changes of the map. */
export const RENEWAL_EVERY = 5;
const TLS_REQUESTS_PER_SECOND = 20;
const POLL_MS = 5;
const TIMEOUT_MS = 60_000;

const hostName = (line: number): string => `host-${String(line).padStart(5, '0')}.example.com`;
/** The line that changes, and that every request looks up. Its value is the number of the change. */
const CHANGING_HOST = hostName(MAP_LINES / 2);
const pemOf = ({ crt, key }: KeyPair): string => `${crt}${key}`;

const FILES: readonly RenderedFile[] = [
  {
    name: 'hosts.map',
    template: '{{range gets "/hosts/*"}}{{base .Key}} {{.Value}}\n{{end}}',
    keys: ['/hosts'],
  },
  { name: 'site.pem', template: '{{getv "/tls/site"}}', keys: ['/tls'] },
];

const configuration = (port: number, tlsPort: number): string => `global
    maxconn 2000
    default-path config
defaults
    mode http
    timeout client 30s
frontend f
    bind 127.0.0.1:${port}
    bind 127.0.0.1:${tlsPort} ssl crt site.pem
    http-request return status 200 content-type text/plain lf-string "change %[str(${CHANGING_HOST}),map_str(hosts.map)]"
`;

export interface DataFilesResult extends LoadResult {
  readonly reloads: number;
  /** The times from each change of a key until HAProxy serves it. */
  readonly mapMs: readonly number[];
  readonly certificateMs: readonly number[];
}

/** Numbered changes, each of which supersedes those before it. */
class Changes {
  readonly #pending = new Map<number, number>();
  readonly #latencies: number[] = [];

  get isPending(): boolean {
    return this.#pending.size > 0;
  }

  begin(number: number): void {
    this.#pending.set(number, performance.now());
  }

  observe(served: number): void {
    for (const [number, atMs] of this.#pending) {
      if (!(number <= served)) continue;
      this.#latencies.push(performance.now() - atMs);
      this.#pending.delete(number);
    }
  }

  get latenciesMs(): readonly number[] {
    return this.#latencies;
  }
}

/** Changes one line of a map again and again, and renews a certificate in between, under load. */
export async function changeDataFiles(program: Program, pace: Pace): Promise<DataFilesResult> {
  const tlsPort = await freePort();
  const hosts = Array.from({ length: MAP_LINES }, (_, line) => hostName(line));
  const pem = pemOf(await issueKeyPair());
  const service = await Service.start(
    { ...haproxy, text: (port) => configuration(port, tlsPort) },
    {},
    { 'hosts.map': hosts.map((host) => `${host} 0\n`).join(''), 'site.pem': pem },
  );
  let renderer: RunningProgram | undefined;
  try {
    const keys = new Map([['/tls/site', pem], ...hosts.map((host) => [`/hosts/${host}`, '0'] as const)]);
    renderer = await program.start(service, keys, FILES);
    const target = { service, tlsPort, renderer };
    // The first changes include the start of the program.
    await measure(target, { ...pace, changes: RENEWAL_EVERY, requestsPerSecond: 20 }, 1);
    return await measure(target, pace, 1 + RENEWAL_EVERY);
  } finally {
    await renderer?.remove();
    await service.remove();
  }
}

interface Target {
  readonly service: Service;
  readonly tlsPort: number;
  readonly renderer: RunningProgram;
}

async function measure(
  { service, tlsPort, renderer }: Target,
  pace: Pace,
  first: number,
): Promise<DataFilesResult> {
  const pairs = await Promise.all(Array.from({ length: pace.changes / RENEWAL_EVERY }, issueKeyPair));
  const [map, certificate] = [new Changes(), new Changes()];
  const workers = new Set(service.process.children());
  const workersBefore = workers.size;
  const onResponse = (response: string): void => map.observe(Number(/change (\d+)$/.exec(response)?.[1]));
  const loads = [
    new Load(service.port, pace.requestsPerSecond, { onResponse }),
    new Load(tlsPort, TLS_REQUESTS_PER_SECOND, { connect: connectTls }),
  ];
  /** Waits for a time or a condition, and meanwhile looks for new workers and certificates. */
  const watchWhile = async (isWaiting: () => boolean): Promise<void> => {
    for (const deadline = performance.now() + TIMEOUT_MS; isWaiting(); await sleep(POLL_MS)) {
      if (performance.now() > deadline)
        throw new Error(`a change isn't in effect:\n${renderer.output.slice(-1_000)}`);
      for (const pid of service.process.children()) workers.add(pid);
      if (certificate.isPending) certificate.observe(await servedSerial(tlsPort).catch(() => 0));
    }
  };
  const start = performance.now();
  const untilStep = (step: number) => watchWhile(() => performance.now() < start + step * pace.everyMs);
  let results: readonly LoadResult[];
  try {
    for (let count = 0; count < pace.changes; count++) {
      map.begin(first + count);
      await renderer.put(`/hosts/${CHANGING_HOST}`, String(first + count));
      const pair = count % RENEWAL_EVERY === 0 ? pairs.shift() : undefined;
      if (pair !== undefined) {
        await untilStep(count + 0.5);
        certificate.begin(pair.serial);
        await renderer.put('/tls/site', pemOf(pair));
      }
      await untilStep(count + 1);
    }
    await watchWhile(() => map.isPending || certificate.isPending);
  } finally {
    results = await Promise.all(loads.map((load) => load.stop()));
  }
  return {
    requests: results.reduce((sum, { requests }) => sum + requests, 0),
    failures: results.flatMap(({ failures }) => failures),
    reloads: workers.size - workersBefore,
    mapMs: map.latenciesMs,
    certificateMs: certificate.latenciesMs,
  };
}
