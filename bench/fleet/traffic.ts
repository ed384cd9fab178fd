import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { trackChild } from '../cleanup.ts';
import { withTimeout } from '../timeout.ts';
import { confetctl, putAndWait } from './confetctl.ts';
import { MeasuredEtcd, TIMEOUT_MS, until } from './etcd.ts';
import type { WorkerMethods, WorkerReply } from './worker.ts';

const HOSTS_PER_PROCESS = 500;

/** Requests and events, without heartbeats, unless the name says otherwise. */
interface FleetTraffic {
  readonly wait: number;
  readonly rollout: number;
  /** No host has run the hook before, so all queue for it. */
  readonly firstHook: number;
  readonly nextHook: number;
  readonly statusBytes: number;
  readonly waitBytes: number;
  /** Of one host. */
  readonly heartbeatsPerSecond: number;
}

/** Measures a fleet of simulated hosts. For `status`, each reports `files` files. */
export async function traffic(hosts: number, files: number): Promise<FleetTraffic> {
  const etcd = await MeasuredEtcd.start();
  const { endpoint } = etcd.server;
  const workers = Array.from({ length: Math.ceil(hosts / HOSTS_PER_PROCESS) }, () =>
    fork(fileURLToPath(new URL('worker.ts', import.meta.url))),
  );
  for (const worker of workers) trackChild(worker);
  const sum = async <Name extends keyof WorkerMethods>(
    name: Name,
    ...args: Parameters<WorkerMethods[Name]>
  ) => (await Promise.all(workers.map((worker) => call(worker, name, ...args)))).reduce((a, b) => a + b, 0);
  const allHave = (file: string, content: string) =>
    until(`${file} on all hosts`, async () => (await sum('have', file, content)) === hosts);
  const quiet = () => etcd.quiet(() => sum('heartbeats'));
  const total = async (): Promise<number> => {
    const { requests, events } = await etcd.traffic();
    return requests + events;
  };
  const costOf = async (change: () => Promise<void>): Promise<number> => {
    const before = await total();
    await change();
    await quiet();
    return (await total()) - before;
  };
  const runHook = async (run: number): Promise<void> => {
    const revision = await etcd.put('/hook', String(run));
    await until('the hook', async () => (await sum('haveDelivered', revision)) === hosts);
    const runs = await sum('hookRuns');
    if (runs !== run) throw new Error(`the hook has run ${runs} times for ${run} changes`);
  };
  const makeBadChange = async (good: string): Promise<void> => {
    const isAccepted = await putAndWait(endpoint, '/web', 'bad').then(
      () => true,
      () => false,
    );
    if (isAccepted) throw new Error('put --wait has succeeded for a bad change');
    // The host that has rejected the change retries it, and has the bad file for a moment each time.
    await until(
      'the good file on all hosts after a bad change',
      async () => (await sum('haveKept', good)) === hosts,
    );
    const tried = await sum('haveTried', 'bad');
    if (tried !== 1) throw new Error(`a bad change has reached ${tried} services instead of one`);
  };
  try {
    await Promise.all([etcd.put('/app', 'old'), etcd.put('/web', 'old')]);
    await Promise.all(
      workers.map(async (worker, first) => {
        for (let index = first; index < hosts; index += workers.length)
          await call(worker, 'add', index, endpoint);
      }),
    );
    await allHave('web', 'old');
    await until('the reports', async () => (await etcd.count('/_confetd/hosts/')) === hosts);
    await quiet();

    let waitBytes = 0;
    const wait = await costOf(async () => {
      waitBytes = await putAndWait(endpoint, '/app', 'new');
    });
    const firstHook = await costOf(() => runHook(1));
    const start = { atMs: performance.now(), heartbeats: await sum('heartbeats') };
    const nextHook = await costOf(() => runHook(2));
    const rollout = await costOf(async () => {
      await etcd.put('/web', 'new');
      await allHave('web', 'new');
    });
    await sum('reportFiles', files);
    await quiet();
    const statusBytes = await confetctl(endpoint, 'status');
    const heartbeats = (await sum('heartbeats')) - start.heartbeats;
    const heartbeatsPerSecond = heartbeats / hosts / ((performance.now() - start.atMs) / 1_000);
    await sum('reportFiles', 0);
    await makeBadChange('new');
    return { wait, rollout, firstHook, nextHook, statusBytes, waitBytes, heartbeatsPerSecond };
  } finally {
    for (const worker of workers) worker.kill('SIGKILL');
    await etcd.remove();
  }
}

async function call<Name extends keyof WorkerMethods>(
  worker: ChildProcess,
  name: Name,
  ...args: Parameters<WorkerMethods[Name]>
): Promise<number> {
  const reply = new Promise<WorkerReply>((resolve, reject) => {
    const onExit = (): void => reject(new Error('a process of hosts has exited'));
    worker.once('exit', onExit).once('message', (message: WorkerReply) => {
      worker.off('exit', onExit);
      resolve(message);
    });
    worker.send([name, ...args], (error) => error && onExit());
  });
  const { count, breakage } = await withTimeout(TIMEOUT_MS, `${name} in a process of hosts`, reply);
  if (breakage !== undefined)
    throw new Error(
      `the connection of a host broke, so the counts would include its reconnection: ${breakage}`,
    );
  return count;
}
