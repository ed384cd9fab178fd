import { Load, type LoadResult } from '../../test/e2e/services/load.js';
import { makeDirectory, removeDirectory } from '../cleanup.js';
import type { Command } from '../distributions.js';
import { LoadClient } from '../grpc-load.js';
import { PATHS, put } from '../messages.js';
import { ProcessGroup } from '../reloads/process-group.js';
import { haproxy, nginx, Service, type ServiceKind } from '../reloads/services.js';
import { SLOW_PATH } from '../reloads/upstreams.js';
import { Server } from '../servers.js';
import { sleep } from '../timeout.js';
import { type App, askName, prepareApp, senderOf } from './app.js';
import type { Method } from './methods.js';

const POLL_MS = 10;
const TIMEOUT_MS = 90_000;
/** For each load balancer. */
const SLOW_EVERY_MS = 1_000;

const WITHOUT_RETRIES: readonly ServiceKind[] = [
  {
    ...haproxy,
    text: (...args) => haproxy.text(...args).replace('mode http', '$&\n    retries 0'),
  },
  {
    ...nginx,
    text: (...args) => nginx.text(...args).replace('proxy_pass ', 'proxy_next_upstream off; $&'),
  },
];

export interface Scale {
  readonly servers: number;
  readonly requestsPerSecond: number;
  readonly slowMs: number;
}

export interface RollResult extends LoadResult {
  /** For each server, the time from its last successful response to its exit. */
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
    for (const kind of WITHOUT_RETRIES) {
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
    const respondedAt = new Map<string, number>();
    const onResponse = (response: string): void =>
      void respondedAt.set(senderOf(response), performance.now());
    const perSecond = scale.requestsPerSecond / services.length;
    const loads = services.map(({ port }) => new Load(port, perSecond, { onResponse }));
    let slowRequests = 0;
    const slow = setInterval(() => {
      for (const load of loads) load.send(SLOW_PATH, TIMEOUT_MS);
      slowRequests += loads.length;
    }, SLOW_EVERY_MS);
    const stopLoads = (): Promise<LoadResult[]> => {
      clearInterval(slow);
      return Promise.all(loads.map((load) => load.stop()));
    };

    const exits: { readonly name: string; readonly atMs: number }[] = [];
    // The first server is to have as many long requests as the others.
    await sleep(scale.slowMs);
    const startMs = performance.now();
    try {
      for (const app of apps) {
        await method.remove?.(app, store.endpoint);
        await app.process.stop(TIMEOUT_MS);
        exits.push({ name: app.name, atMs: performance.now() });
        const { name } = await startApp();
        await until(`${name} gets requests`, () => respondedAt.has(name));
      }
    } catch (error) {
      await stopLoads();
      throw error;
    }
    const durationMs = performance.now() - startMs;
    const results = await stopLoads();
    return {
      requests: results.reduce((sum, { requests }) => sum + requests, slowRequests),
      failures: results.flatMap(({ failures }) => failures),
      delaysMs: exits.map(({ name, atMs }) => atMs - (respondedAt.get(name) ?? startMs)),
      durationMs,
    };
  }
}

async function until(what: string, isTrue: () => boolean | Promise<boolean>): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; !(await isTrue()); await sleep(POLL_MS))
    if (performance.now() > deadline) throw new Error(`timeout while waiting until ${what}`);
}
