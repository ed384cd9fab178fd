import type { LoadResult } from '../../test/e2e/services/load.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import type { Command } from '../distributions.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put } from '../messages.ts';
import { ProcessGroup } from '../reloads/process-group.ts';
import { haproxy, nginx, Service, type ServiceKind } from '../reloads/services.ts';
import { Server } from '../servers.ts';
import { sleep } from '../timeout.ts';
import { type App, askName, prepareApp } from './app.ts';
import { Clients, HTTP2_HOST, TIMEOUT_MS, type Workload } from './clients.ts';
import type { Method } from './methods.ts';

const POLL_MS = 10;

/** Load balancers without retries, which also speak HTTP/2 without TLS. */
export const BALANCERS: readonly ServiceKind[] = [
  {
    ...haproxy,
    text: (port, syntax) =>
      haproxy
        .text(port, syntax)
        .replace('mode http', '$&\n    retries 0')
        .replace(/bind .*/, `$&,${HTTP2_HOST}:${port}`),
  },
  {
    ...nginx,
    text: (port, syntax) =>
      nginx
        .text(port, syntax)
        .replace('proxy_pass ', 'proxy_next_upstream off; $&')
        .replace(/listen .*/, `$& listen ${HTTP2_HOST}:${port} http2;`),
  },
];

export interface Scale extends Workload {
  readonly servers: number;
  readonly switches: number;
}

export interface RollResult extends LoadResult {
  /** For each server: see `Clients.msSinceLastRequest`. */
  readonly delaysMs: readonly number[];
  readonly durationMs: number;
}

interface RunningApp extends App {
  readonly process: ProcessGroup;
}

/** Replaces all servers of an nginx and a HAProxy one by one, under load. */
export async function roll(method: Method, scale: Scale): Promise<RollResult> {
  const directory = await makeDirectory('apps');
  const store = await Server.start(method.store);
  const client = await LoadClient.connect(store.endpoint);
  const services: Service[] = [];
  const processes: ProcessGroup[] = [];
  let count = 0;
  try {
    const apps: RunningApp[] = [];
    while (apps.length < scale.servers) apps.push(await startApp());
    for (const kind of BALANCERS) {
      // The other servers are added by the renderer.
      const service = await Service.start(kind, { first: apps[0]?.address ?? '' });
      services.push(service);
      start(await method.prepareHost(service, store.endpoint), service.directory);
      for (const { name } of apps)
        await until(`${kind.name} uses ${name}`, async () => (await askName(service.port)) === name);
    }
    return await measure(apps);
  } finally {
    client.close();
    // Without a store, `register` stops its server within seconds.
    await store.remove();
    await Promise.all(processes.map((process) => process.stop()));
    for (const service of services) await service.remove();
    await removeDirectory(directory);
  }

  function start([program, ...args]: Command, cwd: string): ProcessGroup {
    const process = new ProcessGroup(program, args, cwd);
    processes.push(process);
    return process;
  }

  async function startApp(): Promise<RunningApp> {
    const app = await prepareApp(directory, ++count, scale.slowMs);
    const process = start(method.register?.(app, store.endpoint) ?? app.command, directory);
    await until(`${app.name} responds`, async () => (await askName(app.port)) === app.name);
    if (method.register === undefined) await client.call(PATHS.put, put(app.key, app.address));
    return { ...app, process };
  }

  async function measure(apps: readonly RunningApp[]): Promise<RollResult> {
    const clients = new Clients(services, scale);
    return clients.during(async () => {
      const delaysMs: number[] = [];
      for (const app of apps) {
        await method.remove?.(app, store.endpoint);
        await app.process.stop(TIMEOUT_MS);
        delaysMs.push(clients.msSinceLastRequest([app.name]));
        const { name } = await startApp();
        await until(`${name} gets requests`, () => clients.hasReached(name));
      }
      return { delaysMs };
    });
  }
}

export async function until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; !(await isTrue()); await sleep(POLL_MS))
    if (performance.now() > deadline) throw new Error(`timeout while waiting until ${what}`);
}
