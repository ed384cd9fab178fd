import type { Client } from '../../../client/client.js';
import { parseEndpoint } from '../../../client/endpoint.js';
import { EXIT, ExitError, failure } from '../../exit-error.js';
import { flag } from '../../flag.js';
import type { FlagValues } from '../../flags.js';
import { goQuote } from '../../output/go-text.js';
import { prefixRange, type Selection, utf8 } from '../arguments.js';
import { command, type Invocation } from '../command.js';
import { tlsOf } from '../globals.js';
import { type Load, PutLoad } from './load.js';

/** Time limit for deleting, compacting and defragmenting afterwards. */
const CLEANUP_MS = 30_000;
const PERF_MS = 60_000;
const MIB = 1024 * 1024;

/** etcdctl's workloads: number of concurrent clients, writes per second for `perf`, and keys for `datascale`. */
const WORKLOADS = {
  s: { clients: 50, rate: 150, keys: 10_000 },
  m: { clients: 200, rate: 1_000, keys: 100_000 },
  l: { clients: 500, rate: 8_000, keys: 1_000_000 },
  xl: { clients: 1_000, rate: 15_000, keys: 3_000_000 },
} as const;

type Workload = (typeof WORKLOADS)[keyof typeof WORKLOADS];

const WORKLOAD_NAMES: Readonly<Record<string, Workload>> = {
  ...WORKLOADS,
  small: WORKLOADS.s,
  medium: WORKLOADS.m,
  large: WORKLOADS.l,
  xLarge: WORKLOADS.xl,
};

const checkFlags = (prefix: string) => ({
  load: flag.string('workload: s(mall), m(edium), l(arge) or xl (xLarge)', {
    default: 's',
    suggestions: Object.keys(WORKLOADS),
  }),
  'auto-compact': flag.boolean('compact the history afterwards'),
  'auto-defrag': flag.boolean('defragment the endpoints afterwards'),
  prefix: flag.string('prefix of the keys, which must not exist yet', { default: prefix }),
});

type CheckFlags = FlagValues<ReturnType<typeof checkFlags>>;

export const checkPerf = command({
  synopsis: '[flags]',
  description:
    'Puts keys for a minute and then deletes them. The workloads write 150, 1000, 8000 or 15000 keys per second.',
  flags: checkFlags('/etcdctl-check-perf/'),
  async run(invocation, flags) {
    const { clients, rate } = workloadOf(flags.load);
    const load = { prefix: flags.prefix, keyBytes: 256, valueBytes: 1024, rate, durationMs: PERF_MS };
    const result = await runLoad(invocation, load, clients, flags);
    const seconds = (ms: number): string => `${(ms / 1000).toFixed(6)}s`;
    const throughput = Math.floor(result.throughput) + 1;
    const checks: readonly (readonly [boolean, string, string])[] = [
      [
        result.throughput > 0.9 * rate,
        `PASS: Throughput is ${throughput} writes/s`,
        `FAIL: Throughput too low: ${throughput} writes/s`,
      ],
      [
        result.slowestMs <= 500,
        `PASS: Slowest request took ${seconds(result.slowestMs)}`,
        `Slowest request took too long: ${seconds(result.slowestMs)}`,
      ],
      [
        result.deviationMs <= 100,
        `PASS: Stddev is ${seconds(result.deviationMs)}`,
        `Stddev too high: ${seconds(result.deviationMs)}`,
      ],
    ];
    await invocation.print(errorLines(result));
    for (const [passed, pass, fail] of checks) await invocation.print(`${passed ? pass : fail}\n`);
    const passed = result.errors.size === 0 && checks.every(([each]) => each);
    await invocation.print(passed ? 'PASS\n' : 'FAIL\n');
    if (!passed) throw failure();
  },
});

export const checkDatascale = command({
  synopsis: '[flags]',
  description:
    'Puts 10000, 100000, 1000000 or 3000000 keys through the first endpoint, compares the memory that it uses before and\n' +
    'after, and deletes them.',
  flags: checkFlags('/etcdctl-check-datascale/'),
  async run(invocation, flags) {
    const { clients, keys } = workloadOf(flags.load);
    const before = await residentBytes(invocation);
    await invocation.print(
      `Start data scale check for work load [${keys} key-value pairs, 1024 bytes per key-value, ${clients} concurrent clients].\n`,
    );
    let after = before;
    const load = { prefix: flags.prefix, keyBytes: 512, valueBytes: 512, writes: keys };
    const result = await runLoad(invocation, load, clients, flags, async () => {
      after = await residentBytes(invocation);
    });
    await invocation.print(errorLines(result));
    if (result.errors.size > 0) throw failure();
    const megabytes = ((after - before) / MIB).toFixed(2);
    await invocation.print(`PASS: Approximate system memory used : ${megabytes} MB.\n`);
  },
});

function workloadOf(name: string): Workload {
  const workload = Object.hasOwn(WORKLOAD_NAMES, name) ? WORKLOAD_NAMES[name] : undefined;
  if (workload === undefined)
    throw new ExitError(EXIT.badFeature, `unknown load option ${name}: expected s, m, l or xl`);
  return workload;
}

function errorLines({ errors }: PutLoad): string {
  if (errors.size === 0) return '';
  const lines = [...errors].map(([message, count]) => `FAIL: ERROR(${message}) -> ${count}\n`);
  return `FAIL: too many errors\n${lines.join('')}`;
}

/** Runs the load with a connection for each client. Its keys are deleted even if it is interrupted. */
async function runLoad(
  invocation: Invocation,
  load: Load,
  count: number,
  flags: CheckFlags,
  beforeCleanup: () => Promise<void> = async () => {},
): Promise<PutLoad> {
  const { clock, random } = invocation.ports;
  const client = await invocation.client();
  const range = prefixRange(utf8(load.prefix));
  const { kvs } = await client.range({ ...range, limit: 1, keysOnly: true });
  if (kvs.length > 0) {
    const prefix = JSON.stringify(load.prefix);
    const advice = `Delete with '${invocation.ports.program} del --prefix ${load.prefix}' first`;
    throw new ExitError(EXIT.invalidInput, `prefix ${prefix} has keys. ${advice}`);
  }
  const interrupted = invocation.ports.interruption();
  const running = new PutLoad(load, { clock, random, interrupted });
  const clients: Client[] = [];
  const progress = invocation.progress();
  progress.show(() => `putting keys: ${running.finished}`);
  try {
    for (let n = 0; n < count; n++) clients.push(await invocation.clientOf(invocation.globals.endpoints));
    // Connects first, so that only the writes are measured.
    await Promise.all(clients.map((each) => each.range({ ...range, limit: 1, keysOnly: true })));
    await running.run(clients);
    await beforeCleanup();
  } finally {
    progress.done();
    for (const each of clients) each.close();
    await cleanUp(invocation, client, range, flags);
  }
  if (interrupted.aborted) throw new ExitError(EXIT.interrupted, 'interrupted');
  return running;
}

async function cleanUp(
  invocation: Invocation,
  client: Client,
  range: Selection,
  flags: CheckFlags,
): Promise<void> {
  const { header } = await client.deleteRange(range, { timeoutMs: CLEANUP_MS });
  const revision = header?.revision ?? 0;
  if (flags['auto-compact']) {
    await invocation.print(`Compacting with revision ${revision}\n`);
    await client.compact({ revision, physical: true }, { timeoutMs: CLEANUP_MS });
    await invocation.print(`Compacted with revision ${revision}\n`);
  }
  if (!flags['auto-defrag']) return;
  for (const endpoint of invocation.globals.endpoints) {
    await invocation.print(`Defragmenting ${goQuote(endpoint)}\n`);
    await client.defragment(endpoint, CLEANUP_MS);
    await invocation.print(`Defragmented ${goQuote(endpoint)}\n`);
  }
}

/** The memory of the first endpoint's process, from its metrics. */
async function residentBytes({ globals, ports }: Invocation): Promise<number> {
  const [endpoint = ''] = globals.endpoints;
  const { target, tls = false } = parseEndpoint(endpoint);
  const { exchange } = await import('../../etcdctl-v2/exchange.js');
  const url = new URL(`${tls ? 'https' : 'http'}://${target}/metrics`);
  const { body } = await exchange(url, {
    clock: ports.clock,
    tls: await tlsOf(globals, ports),
    limits: { total: globals['command-timeout'] },
  });
  const [, bytes] = /^process_resident_memory_bytes (\S+)$/m.exec(body) ?? [];
  if (bytes === undefined) throw failure(`${url.href} has no metric process_resident_memory_bytes`);
  return Number(bytes);
}
