import { spawn } from 'node:child_process';
import { onFinished, withCleanups } from '../../test/support/cleanups.ts';
import { claimPort } from '../../test/support/ports.ts';
import { trackChild } from '../cleanup.ts';
import { type Command, selected } from '../distributions.ts';
import { Client } from '../reloads/latency/client.ts';
import { haproxy, withHaproxyInPath } from '../reloads/latency/haproxy.ts';
import { numbers } from '../reloads/latency/scenario.ts';
import { processorMs, untilIdle } from '../reloads/process-group.ts';
import { configureConfetd } from '../reloads/programs.ts';
import { Service } from '../reloads/services.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';

const SERVERS = 4_000;
/** Even, so that each round begins with all servers. */
const CHANGES_PER_ROUND = 6;
const SERVER_LINES = '{{range validGets "/web/*" "ip:port"}}    server {{base .Key}} {{.Value}}\n{{end}}';

/** Rewrites the file for each list on standard input, checks it, and reloads HAProxy. */
const SCRIPT = `
const head = fs.readFileSync('haproxy.cfg', 'utf8');
readline.createInterface({ input: process.stdin }).on('line', (line) => {
  const servers = Object.entries(JSON.parse(line)).map(([key, value]) => '    server ' + key.slice(5) + ' ' + value + '\\n');
  fs.writeFileSync('haproxy.cfg', head + servers.join(''));
  child_process.execFileSync('haproxy', ['-c', '-f', 'haproxy.cfg']);
  process.kill(Number(fs.readFileSync('haproxy.pid', 'utf8')), 'SIGUSR2');
});`;

/** The configuration without its servers. HAProxy answers each request with their number. */
const head = (port: number): string => `global
    maxconn 2000
defaults
    mode http
    timeout connect 5s
    timeout client 30s
    timeout server 30s
frontend f
    bind 127.0.0.1:${port}
    http-request return status 200 content-type text/plain lf-string "servers %[nbsrv(web)]"
    default_backend web
backend web
    balance roundrobin
`;

function listOf(count: number): string {
  const entries = numbers(count).map((at) => [`/web/pod-${at}`, `127.1.${at >> 8}.${at & 255}:80`]);
  return `${JSON.stringify(Object.fromEntries(entries))}\n`;
}

/** Starts HAProxy and a program that takes lists. Returns a function that sends one, and measures the processor time. */
async function start(kind: 'confetd' | 'script') {
  const port = await claimPort();
  const service = await Service.startWithFiles(haproxy, port, new Map([[haproxy.file, head(port)]]));
  onFinished(() => service.remove());
  const client = new Client({ plain: port, tls: 0 });
  const untilServers = (count: number) =>
    client.untilResponse('web', '/', (response) => response.endsWith(`servers ${count}`));
  await untilServers(0);
  const pids = [service.process.pid];
  let command: Command = [process.execPath, '-e', SCRIPT];
  if (kind === 'confetd') {
    await configureConfetd(service, [
      { name: haproxy.file, template: head(port) + SERVER_LINES, keys: ['/web'] },
    ]);
    const server = await Server.prepare('confetd', () => [`--confdir=${service.directory}`]);
    onFinished(() => server.remove());
    await server.run();
    pids.push(server.pid);
    const flags = [`--endpoints=${server.endpoint}`, '--prefix=/web/', '--prune', '--drain', '--follow'];
    command = [...selected.confetctl, 'apply', ...flags, '-'];
  }
  const [program, ...args] = command;
  const child = spawn(program, args, { cwd: service.directory, stdio: ['pipe', 'ignore', 'inherit'] });
  trackChild(child, () => child.kill());
  onFinished(() => void child.kill('SIGKILL'));
  pids.push(child.pid);
  return async (count: number) => {
    const beforeMs = processorMs(pids);
    child.stdin.write(listOf(count));
    await untilServers(count);
    const servedMs = processorMs(pids) - beforeMs;
    await untilIdle(pids);
    return { servedMs, idleMs: processorMs(pids) - beforeMs };
  };
}

async function measure({ report, rounds }: Bench): Promise<void> {
  const subjects = Object.entries({ confetd: await start('confetd'), script: await start('script') });
  for (const [, send] of subjects) await send(SERVERS);
  // Round 0 is a warm-up, which the report ignores.
  for (let round = 0; round <= rounds; round++) {
    report.round = round;
    for (const [kind, send] of subjects.reverse()) {
      let [servedMs, idleMs] = [0, 0];
      for (let change = 1; change <= CHANGES_PER_ROUND; change++) {
        const used = await send(SERVERS - (change % 2));
        servedMs += used.servedMs / CHANGES_PER_ROUND;
        idleMs += used.idleMs / CHANGES_PER_ROUND;
      }
      const figure = { unit: 'ms', better: 'lower' } as const;
      report.add({ ...figure, name: 'processor time until a client sees the change' }, kind, servedMs);
      report.add({ ...figure, name: 'processor time until all processes are idle' }, kind, idleMs);
    }
  }
}

/** Measures what a change of one server in a long list costs, with `apply --follow` and with a plain script. */
export function listSync(bench: Bench): Promise<void> {
  return withHaproxyInPath(() => withCleanups(() => measure(bench)));
}
