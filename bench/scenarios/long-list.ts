import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { makeDirectory } from '../cleanup.ts';
import { selected } from '../distributions.ts';
import { numbers } from '../reloads/latency/scenario.ts';
import { processorMs, untilIdle } from '../reloads/process-group.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';

const STORE = { name: 'the store: `apply` ÷ one read', unit: 'ms', better: 'lower' } as const;
const CLIENT = { name: 'confetctl: JSON with spaces ÷ without', unit: 'ms', better: 'lower' } as const;

/** Runs confetctl, and returns the processor time that it and the store have used. */
async function confetctl(server: Server, ...args: string[]) {
  await untilIdle([server.pid]);
  const beforeMs = processorMs([server.pid]);
  const command = [...selected.confetctl, `--endpoints=${server.endpoint}`, '--command-timeout=60s', ...args];
  const script = 'TIMEFORMAT="%U %S"; time "$@" >/dev/null';
  const { stderr } = await promisify(execFile)('bash', ['-c', script, 'bash', ...command]);
  const [user, system] = stderr.trim().split(/\s/).slice(-2);
  return { storeMs: processorMs([server.pid]) - beforeMs, clientMs: 1000 * (Number(user) + Number(system)) };
}

/** Measures `apply --prune` of a long list that the store already has. */
export async function longList({ report, rounds, quick }: Bench): Promise<void> {
  const entries = numbers(quick ? 5_000 : 100_000).map((at) => `"/list/entry-${at}": "value-${at}"`);
  const directory = await makeDirectory('long-list');
  const [spaced, compact] = [join(directory, 'spaced.json'), join(directory, 'compact.json')];
  const text = `{${entries.join(', ')}}`;
  await writeFile(spaced, text);
  await writeFile(compact, text.replaceAll(' ', ''));
  const server = await Server.start('confetd');
  const apply = (path: string) =>
    confetctl(server, 'apply', '--prefix=/list/', '--prune', '--batches', '--check=false', path);
  try {
    await apply(compact);
    // Round 0 is a warm-up, which the report ignores.
    for (let round = 0; round <= rounds; round++) {
      report.round = round;
      const { storeMs, clientMs } = await apply(spaced);
      report.add(STORE, 'confetd', storeMs);
      report.add(STORE, 'baseline', (await confetctl(server, 'get', '--prefix', '/list/')).storeMs);
      report.add(CLIENT, 'confetd', clientMs);
      report.add(CLIENT, 'baseline', (await apply(compact)).clientMs);
    }
  } finally {
    await server.remove();
  }
}
