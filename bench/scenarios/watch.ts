import { reportRate, runGoLoad } from '../go-load.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server, type ServerKind } from '../servers.ts';

const LOAD = { clients: 1, watchers: 500, connections: 100 };

const EVENTS: Figure = {
  name: `events, ${LOAD.watchers} watchers on ${LOAD.connections} connections`,
  unit: '1/s',
  better: 'higher',
  isMain: true,
};
const LATENCY = `one put seen by ${LOAD.watchers} watchers`;
const MEDIAN: Figure = { name: `${LATENCY}: median`, unit: 'ms', better: 'lower' };
const P99: Figure = { name: `${LATENCY}: p99`, unit: 'ms', better: 'lower' };

/** One client puts a key that many watchers watch, each with its own stream. */
export async function watch(bench: Bench): Promise<void> {
  const events = async (server: Server, kind: ServerKind): Promise<void> => {
    const length = { requests: bench.quick ? 50 : 500 };
    const result = await runGoLoad({ ...LOAD, workload: 'watch-events', servers: [server], length });
    reportRate(bench.report, EVENTS, kind, result);
  };
  const latency = async (server: Server, kind: ServerKind): Promise<void> => {
    const result = await runGoLoad({
      ...LOAD,
      ...bench.timing,
      workload: 'watch-latency',
      servers: [server],
    });
    bench.report.add(MEDIAN, kind, result.p50Ms);
    bench.report.add(P99, kind, result.p99Ms);
  };
  await bench.paired(bench.kinds, (kind) => Server.start(kind), [
    { figure: EVENTS, run: events },
    { figure: MEDIAN, run: latency },
  ]);
}
