// Also prints how long a change takes to reach clients, beside a script that rewrites the file and reloads HAProxy.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { run, WAIT_MS } from '../../support/child.js';
import { spawnConfetctl, writeFiles } from '../../support/daemon.js';
import { balancerFor, putSlice, startCluster } from './kubernetes-cluster.js';

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 5);
const NAMESPACE = 'confetd-demo';
const TEMPLATE = 'templates/haproxy.cfg.hbs';
/** The address that comes and goes: the last one of the first slice. */
const CHANGING = '10.244.0.100';
/** Lets a client ask for one server, instead of sending 4,000 requests until it is that server's turn. */
const CHOICE = '    use-server %[req.hdr(x-server)] if TRUE\n';

type Timer = <T>(name: string, event: Promise<T>) => Promise<T>;
type Balancer = Awaited<ReturnType<typeof balancerFor>>;

function slice(index: number, length: number): object {
  const endpoint = (_: unknown, host: number) => ({
    addresses: [`10.244.${index}.${host + 1}`],
    conditions: { ready: true },
  });
  return { endpoints: Array.from({ length }, endpoint) };
}

async function untilClientsGet({ request }: Balancer, present: boolean): Promise<void> {
  for (const deadline = Date.now() + WAIT_MS; Date.now() < deadline; await sleep(3)) {
    const address = await request({ 'x-server': `${CHANGING}-80` });
    if (address.startsWith('10.244.') && (address === CHANGING) === present) return;
  }
  throw new Error(`${CHANGING} has not ${present ? 'come' : 'gone'}`);
}

class Times {
  readonly #samples = new Map<string, number[]>();

  /** Returns a function that records when an event happens, counted from now. */
  start(subject: string): Timer {
    const started = performance.now();
    return async (name, event) => {
      const samples = this.#samples.get(`${subject}: ${name}`) ?? [];
      this.#samples.set(`${subject}: ${name}`, samples);
      const result = await event;
      samples.push(Math.round(performance.now() - started));
      return result;
    };
  }

  print(): void {
    const rows = [...this.#samples].map(([name, samples]) => {
      samples.sort((a, b) => a - b);
      return `${name.padEnd(48)}${samples[samples.length >> 1]} (${samples[0]} to ${samples.at(-1)})\n`;
    });
    process.stdout.write(`ms from the request to Kubernetes, median of ${ROUNDS} (range)\n${rows.join('')}`);
  }
}

/** Runs the example, with more flags for `apply`. */
async function startConfetd(balancer: Balancer, service: string, flags = '') {
  const { example } = balancer;
  writeFiles(example.directory, {
    [TEMPLATE]: example.read(TEMPLATE).replace('{{#each', `${CHOICE}$&`),
    'README.md': example.read('README.md').replace(/( -- .*) web http/, ` ${flags}$1 ${service} http`),
  });
  await example.startDaemon();
  await example.type('account');
  const revision = Number(await example.start('follow').printed(/\d+(?=: haproxy\.cfg)/));
  expect(example.read('haproxy.cfg').match(/^ +server /gm)).toHaveLength(4000);
  await example.type('haproxy');
  await untilClientsGet(balancer, true);
  const workers = balancer.workers();
  const watch = spawnConfetctl(['watch', '--prefix', '/web/', `--rev=${revision + 1}`], { env: example.env });
  const writes = (): string[] => watch.stdout.match(/^(PUT|DELETE)\n.*\n/gm) ?? [];
  const expected: string[] = [];
  return {
    name: `confetd ${flags}`.trim(),
    service,
    async nextChange(comes: boolean, time: Timer): Promise<void> {
      expected.push(`${comes ? 'PUT' : 'DELETE'}\n/web/servers/${CHANGING}-80\n`);
      const stored = watch.until(() => writes().length >= expected.length, 'the write');
      await Promise.all([
        time('key stored', stored),
        time('clients get it', untilClientsGet(balancer, comes)),
      ]);
      expect(writes()).toEqual(expected);
      expect(balancer.workers()).toBe(workers);
    },
  };
}

/** The reference gets its lists from the same script. It rewrites the file, checks it and reloads HAProxy. */
async function startReference(balancer: Balancer, service: string) {
  const { example, haproxy } = balancer;
  const cwd = example.directory;
  const head = example.read(TEMPLATE).replace(/\{\{#each.*/s, CHOICE);
  const script = spawn('./endpoints.sh', [NAMESPACE, service, 'http'], { cwd, env: example.env });
  onTestFinished(() => void script.kill());
  const lines = createInterface({ input: script.stdout });
  const nextList = async (): Promise<string> => (await once(lines, 'line'))[0];
  const writeAndCheck = async (list: string): Promise<void> => {
    const servers = Object.entries<string>(JSON.parse(list)).map(
      ([key, address]) => `    server ${key.split('/').at(-1)} ${address}\n`,
    );
    writeFiles(cwd, { 'haproxy.cfg': head + servers.join('') });
    expect(await run(haproxy, ['-c', '-f', 'haproxy.cfg'], { cwd })).toMatchObject({ code: 0 });
  };
  await writeAndCheck(await nextList());
  await example.run(example.block('haproxy').replace(/^confetctl .*/m, ''));
  await untilClientsGet(balancer, true);
  return {
    name: 'script',
    service,
    async nextChange(comes: boolean, time: Timer): Promise<void> {
      const checked = time('file checked', time('list printed', nextList()).then(writeAndCheck));
      await Promise.all([
        checked.then(() => process.kill(Number(example.read('haproxy.pid')), 'SIGUSR2')),
        time('clients get it', untilClientsGet(balancer, comes)),
      ]);
    },
  };
}

test('one of 4,000 endpoints that comes or goes writes one key, and causes no reload', {
  timeout: 900_000,
}, async () => {
  const kube = await startCluster();
  await kube.call('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  for (const service of ['web', 'unchecked', 'reference'])
    for (let index = 0; index < 40; index++)
      await putSlice(kube, NAMESPACE, `${service}-${index}`, slice(index, 100));
  const subjects = [
    await startConfetd(await balancerFor(kube), 'web'),
    await startConfetd(await balancerFor(kube), 'unchecked', '--check=false'),
    await startReference(await balancerFor(kube), 'reference'),
  ];
  const times = new Times();
  for (let change = 0; change < 2 * ROUNDS; change++) {
    const comes = change % 2 === 1;
    for (const subject of subjects) {
      // Keeps what follows a change, such as a drain or the exit of a worker, out of the next measurement.
      await sleep(700);
      await Promise.all([
        subject.nextChange(comes, times.start(`${comes ? 'comes' : 'goes'}, ${subject.name}`)),
        putSlice(kube, NAMESPACE, `${subject.service}-0`, slice(0, comes ? 100 : 99)),
      ]);
    }
  }
  times.print();
});
