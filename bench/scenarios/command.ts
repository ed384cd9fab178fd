import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { peer } from '../../test/support/peers.js';
import { below, type Figure, median } from '../report.js';
import type { Bench } from '../runner.js';
import { root, Server, type ServerKind } from '../servers.js';

const runProgram = promisify(execFile);

const TIMEOUT_MS = 30_000;
const NAME = 'put from the command line';
const TIME: Figure = { name: NAME, unit: 'ms', better: 'lower', target: below(100, 'ms'), isMain: true };
const CPU_TIME: Figure = { name: `${NAME}: processor time`, unit: 'ms', better: 'lower' };

/** The command-line client of each server, which puts a key: a process that starts, connects, writes and exits. */
export async function command(bench: Bench): Promise<void> {
  const run = async ({ endpoint }: Server, kind: ServerKind): Promise<void> => {
    const [program, ...args] = clientCommand(kind);
    const times: number[] = [];
    const cpuBefore = childrenCpuMs();
    for (let count = bench.quick ? 1 : 10; count > 0; count--) {
      const began = performance.now();
      await runProgram(program, [...args, '--endpoints', endpoint, 'put', 'key', 'value'], {
        timeout: TIMEOUT_MS,
        env: { ...process.env, ETCDCTL_API: '3' },
      });
      times.push(performance.now() - began);
    }
    bench.report.add(TIME, kind, median(times));
    bench.report.add(CPU_TIME, kind, (childrenCpuMs() - cpuBefore) / times.length);
  };
  await bench.paired(bench.kinds, (kind) => Server.start(kind), [{ figure: TIME, run }]);
}

function clientCommand(kind: ServerKind): [string, ...string[]] {
  if (kind === 'etcd') return [peer('etcdctl') ?? 'etcdctl'];
  return [process.execPath, join(root, 'bin/confetctl.cjs')];
}

/** Processor time of all child processes that have exited, in milliseconds. */
function childrenCpuMs(): number {
  const stat = readFileSync('/proc/self/stat', 'utf8');
  // After the name, which may contain spaces: cutime and cstime are the 14th and 15th field, in ticks of 10 ms.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[13]) + Number(fields[14])) * 10;
}
