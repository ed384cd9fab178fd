import { totalmem } from 'node:os';
import { Load } from '../../test/e2e/services/load.ts';
import { sleep } from '../timeout.ts';
import { type BadChangeResult, observeBadChange } from './bad-changes.ts';
import type { Program, RunningProgram } from './programs.ts';
import { Service, type ServiceKind } from './services.ts';
import { SLOW_PATH, Upstreams, upstreamNumber } from './upstreams.ts';

/** Servers of the service at any time. Each change replaces the one that has been there longest. */
const SERVERS = 4;
const WARM_UP_CHANGES = 2;
/** Requests that outlast the measurement keep old workers alive. This is frequent enough that every worker gets one. */
const SLOW_EVERY_MS = 200;
const POLL_MS = 20;
const MEMORY_POLL_MS = 2_000;
/** A program that reloads without limit must not exhaust the machine's memory. */
const MAX_WORKER_BYTES = totalmem() / 4;
/** A check finds a syntax error at once. */
const BAD_CHANGE_WATCH_MS = 3_000;
const START_TIMEOUT_MS = 60_000;
const LAST_CHANGE_TIMEOUT_MS = 30_000;

export interface Pace {
  readonly changes: number;
  readonly everyMs: number;
  readonly requestsPerSecond: number;
}

export interface ReloadResult {
  readonly requests: number;
  readonly failures: readonly string[];
  readonly reloads: number;
  /** Peak number of worker processes. */
  readonly workers: number;
  /** Their peak memory. */
  readonly workerBytes: number;
  /** From a change until a request reached the new server, or one that came later. */
  readonly latenciesMs: readonly number[];
}

export interface ChangesResult extends ReloadResult {
  readonly badChange: BadChangeResult;
}

/** Replaces servers one by one under load, and then makes a bad change while the old workers still run. */
export async function changeServers(program: Program, kind: ServiceKind, pace: Pace): Promise<ChangesResult> {
  const last = SERVERS + WARM_UP_CHANGES + pace.changes;
  const upstreams = await Upstreams.start(last);
  const key = (number: number): string => `/web/s${number % SERVERS}`;
  const keys = new Map(
    Array.from({ length: SERVERS }, (_, at) => [key(at + 1), upstreams.address(at + 1)] as const),
  );
  let service: Service | undefined;
  let renderer: RunningProgram | undefined;
  try {
    const files = [...keys].map(([path, address]) => [path.slice('/web/'.length), address]);
    service = await Service.start(kind, Object.fromEntries(files));
    renderer = await program.start(service, keys);
    return await measure(service, renderer);
  } finally {
    await renderer?.remove();
    await service?.remove();
    await upstreams.remove();
  }

  async function measure(proxy: Service, running: RunningProgram): Promise<ChangesResult> {
    const { port, process } = proxy;
    /** The time of each change that no request has reached yet. */
    const pendingChanges = new Map<number, number>();
    const latencies: number[] = [];
    const onResponse = (response: string): void => {
      const now = performance.now();
      const number = upstreamNumber(response);
      for (const [change, at] of pendingChanges) {
        if (change > number) continue;
        latencies.push(now - at);
        pendingChanges.delete(change);
      }
    };
    const change = async (number: number): Promise<void> => {
      pendingChanges.set(number, performance.now());
      await running.put(key(number), upstreams.address(number));
    };
    const waitForChanges = async (timeoutMs: number): Promise<void> => {
      for (const deadline = performance.now() + timeoutMs; pendingChanges.size > 0; await sleep(POLL_MS))
        if (performance.now() > deadline)
          throw new Error(`no request reached the new server:\n${running.output.slice(-1_000)}`);
    };

    const warmUp = new Load(port, 20, { onResponse });
    try {
      for (let number = SERVERS + 1; number <= SERVERS + WARM_UP_CHANGES; number++) {
        await change(number);
        await waitForChanges(START_TIMEOUT_MS);
      }
    } finally {
      await warmUp.stop();
    }
    latencies.length = 0;

    const before = process.children();
    const seen = new Set(before);
    let workers = before.length;
    const watch = setInterval(() => {
      const now = process.children();
      for (const pid of now) seen.add(pid);
      workers = Math.max(workers, now.length);
    }, POLL_MS);
    const load = new Load(port, pace.requestsPerSecond, { onResponse });
    const slow = setInterval(() => load.sendEndless(SLOW_PATH), SLOW_EVERY_MS);
    let workerBytes = 0;
    const measureMemory = (): void => {
      workerBytes = Math.max(workerBytes, process.childrenBytes());
    };
    const watchMemory = setInterval(measureMemory, MEMORY_POLL_MS);
    try {
      const start = performance.now();
      for (let count = 0; count < pace.changes; count++) {
        if (workerBytes > MAX_WORKER_BYTES)
          throw new Error(`${workers} workers use a quarter of the memory after ${count} changes`);
        await change(SERVERS + WARM_UP_CHANGES + count + 1);
        await sleep(Math.max(0, start + (count + 1) * pace.everyMs - performance.now()));
      }
      await waitForChanges(LAST_CHANGE_TIMEOUT_MS);
      measureMemory();
    } catch (error) {
      await load.stop();
      throw error;
    } finally {
      clearInterval(slow);
      clearInterval(watch);
      clearInterval(watchMemory);
    }
    const lines = kind.badChanges(0)['a syntax error'] ?? '';
    const badChange = await observeBadChange(proxy, running, lines, BAD_CHANGE_WATCH_MS, load).finally(
      () => void load.stop(),
    );
    const { requests, failures } = await load.stop();
    return {
      badChange,
      requests,
      failures,
      reloads: seen.size - before.length,
      workers,
      workerBytes,
      latenciesMs: latencies,
    };
  }
}
