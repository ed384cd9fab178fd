import { Load } from '../../test/e2e/services/load.js';
import { percentiles } from '../closed-loop.js';
import { sleep } from '../wait.js';
import type { Program, Running } from './programs.js';
import { Service, type ServiceKind } from './services.js';
import { numberIn, SLOW, Upstreams } from './upstreams.js';

/** Servers of the service at any time. Each change replaces the one that has been there longest. */
const SERVERS = 4;
const WARM_UP_CHANGES = 2;
const SLOW_EVERY_MS = 2_000;
const LOOK_EVERY_MS = 20;
const START_LIMIT_MS = 60_000;
const LAST_CHANGE_LIMIT_MS = 30_000;

export interface SliceBudget {
  readonly changes: number;
  readonly everyMs: number;
  readonly requestsPerSecond: number;
}

export interface Outcome {
  readonly requests: number;
  readonly failures: readonly string[];
  readonly reloads: number;
  /** The most worker processes at the same time. */
  readonly workers: number;
  /** From a change until a request reached the new server, or one that came later. */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** Replaces servers one by one under load. */
export async function changeServers(
  program: Program,
  kind: ServiceKind,
  pace: SliceBudget,
): Promise<Outcome> {
  const last = SERVERS + WARM_UP_CHANGES + pace.changes;
  const upstreams = await Upstreams.start(last);
  const key = (number: number): string => `/web/s${number % SERVERS}`;
  const keys = new Map(
    Array.from({ length: SERVERS }, (_, at) => [key(at + 1), upstreams.address(at + 1)] as const),
  );
  let service: Service | undefined;
  let renderer: Running | undefined;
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

  async function measure({ port, process }: Service, { put }: Running): Promise<Outcome> {
    /** When each change was made; undefined once a request has reached it. */
    const made = new Map<number, number>();
    const latencies: number[] = [];
    const heard = (answer: string): void => {
      const now = performance.now();
      const number = numberIn(answer);
      for (const [change, at] of made) {
        if (change > number) continue;
        latencies.push(now - at);
        made.delete(change);
      }
    };
    const change = async (number: number): Promise<void> => {
      made.set(number, performance.now());
      await put(key(number), upstreams.address(number));
    };
    const arrival = async (limitMs: number): Promise<void> => {
      for (const until = performance.now() + limitMs; made.size > 0; await sleep(LOOK_EVERY_MS))
        if (performance.now() > until)
          throw new Error(`no request reached the new server:\n${renderer?.output.slice(-1_000)}`);
    };

    const first = new Load(port, 20, heard);
    try {
      for (let number = SERVERS + 1; number <= SERVERS + WARM_UP_CHANGES; number++) {
        await change(number);
        await arrival(START_LIMIT_MS);
      }
    } finally {
      await first.stop();
    }
    latencies.length = 0;

    const before = process.children();
    const seen = new Set(before);
    let workers = before.length;
    const watch = setInterval(() => {
      const now = process.children();
      for (const pid of now) seen.add(pid);
      workers = Math.max(workers, now.length);
    }, LOOK_EVERY_MS);
    const load = new Load(port, pace.requestsPerSecond, heard);
    const slow = setInterval(() => load.send(SLOW.path, SLOW.ms * 2), SLOW_EVERY_MS);
    try {
      const start = performance.now();
      for (let count = 0; count < pace.changes; count++) {
        await change(SERVERS + WARM_UP_CHANGES + count + 1);
        await sleep(Math.max(0, start + (count + 1) * pace.everyMs - performance.now()));
      }
      await arrival(LAST_CHANGE_LIMIT_MS);
    } catch (error) {
      await load.stop();
      throw error;
    } finally {
      clearInterval(slow);
      clearInterval(watch);
    }
    const { requests, failures } = await load.stop();
    const { p50Ms, p99Ms } = percentiles(latencies);
    return { requests, failures, reloads: seen.size - before.length, workers, p50Ms, p99Ms };
  }
}
