import { execFile } from 'node:child_process';
import * as v from 'valibot';
import { loadProgram } from '../test/support/peers.ts';
import { trackChild } from './cleanup.ts';
import type { Figure, Report } from './report.ts';
import type { Server } from './servers.ts';

/** A load that etcd's Go client makes. The flags in test/support/peers/load/main.go describe the fields. */
export interface GoLoad {
  readonly workload:
    | 'put'
    | 'txn'
    | 'range'
    | 'serializable-range'
    | 'range-all'
    | 'json-range'
    | 'fill'
    | 'watch-events'
    | 'watch-latency';
  /** The servers whose processor time and memory are measured. */
  readonly servers: readonly Server[];
  /** By default those of all servers. */
  readonly endpoints?: readonly string[];
  readonly clients: number;
  readonly connections: number;
  readonly watchers?: number;
  readonly keys?: number;
  readonly valueBytes?: number;
  /** With `newClients`, the load lasts until that many further clients have connected and had a response. */
  readonly length: { readonly ms: number } | { readonly requests: number } | { readonly newClients: number };
  readonly warmUpMs?: number;
}

const Output = v.object({
  /** What the workload counts: requests, keys, bytes or events. */
  units: v.number(),
  seconds: v.number(),
  p50Ms: v.number(),
  p99Ms: v.number(),
  /** Of all servers together. */
  serverCpuMs: v.number(),
});

export interface GoResult extends v.InferOutput<typeof Output> {
  /** The most resident memory that one of the servers had during the load. */
  readonly peakBytes: number;
}

export async function runGoLoad(load: GoLoad): Promise<GoResult> {
  const { servers, length } = load;
  const flags = {
    workload: load.workload,
    endpoints: (load.endpoints ?? servers.map(({ endpoint }) => endpoint)).join(','),
    pids: servers.map(({ pid }) => pid).join(','),
    clients: load.clients,
    connections: load.connections,
    watchers: load.watchers,
    keys: load.keys,
    'value-bytes': load.valueBytes,
    'warm-up': `${load.warmUpMs ?? 0}ms`,
    ...('ms' in length && { duration: `${length.ms}ms` }),
    ...('requests' in length && { requests: length.requests }),
    ...('newClients' in length && { 'new-clients': length.newClients }),
  };
  const args = Object.entries(flags).flatMap(([name, value]) =>
    value === undefined ? [] : [`-${name}=${value}`],
  );
  for (const server of servers) server.resetPeakBytes();
  const output = await new Promise<string>((resolve, reject) => {
    trackChild(
      execFile(loadProgram(), args, (error, stdout, stderr) =>
        error === null ? resolve(stdout) : reject(new Error(stderr.trim() || error.message)),
      ),
    );
  });
  const peakBytes = Math.max(...servers.map((server) => server.peakBytes()));
  return { ...v.parse(Output, JSON.parse(output)), peakBytes };
}

/** Creates the keys that the other workloads use, 100 in a transaction. */
export function fill(server: Server, keys: number, valueBytes = 256): Promise<GoResult> {
  const load = { workload: 'fill', servers: [server], clients: 32, connections: 4 } as const;
  return runGoLoad({ ...load, keys, valueBytes, length: { requests: keys / 100 } });
}

/** For the names of figures: `1,000 clients on 100 connections`. */
export function describeClients({ clients, connections }: Pick<GoLoad, 'clients' | 'connections'>): string {
  const count = (number: number, noun: string) =>
    `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`;
  return `${count(clients, 'client')} on ${count(connections, 'connection')}`;
}

/** Reports the rate of a load, the servers' processor time for each unit of it, and their peak memory. */
export function reportRate(report: Report, rate: Figure, kind: string, result: GoResult): void {
  const { units, seconds, serverCpuMs, peakBytes } = result;
  const addCost = (what: string, unit: string, value: number) =>
    report.add({ name: `${rate.name}: ${what}`, unit, better: 'lower' }, kind, value);
  report.add(rate, kind, units / seconds);
  addCost('processor time', 'µs', (serverCpuMs * 1000) / units);
  addCost('peak memory', 'MiB', peakBytes / 2 ** 20);
}
