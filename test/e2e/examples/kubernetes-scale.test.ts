// Also prints how long a change takes to reach clients, beside a script that rewrites the file and reloads HAProxy.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { run, WAIT_MS } from '../../support/child.js';
import { eventually, spawnConfetctl, writeFiles } from '../../support/daemon.js';
import { balancerFor, putSlice, startCluster } from './kubernetes-cluster.js';

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 5);
const NAMESPACE = 'confetd-demo';
const TEMPLATE = 'templates/haproxy.cfg.hbs';
/** The address that comes and goes: the last one of the first slice. */
const CHANGING = '10.244.0.100';
/** Lets a client ask for one server, instead of sending 4,000 requests until it is that server's turn. */
const CHOICE = '    use-server %[req.hdr(x-server)] if TRUE\n';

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

/** The reference, which gets its lists from the same script. */
async function startRewriter({ example, haproxy }: Balancer, head: string) {
  const cwd = example.directory;
  const script = spawn('./endpoints.sh', [NAMESPACE, 'reference', 'http'], { cwd, env: example.env });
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
  await example.type('haproxy');
  return {
    nextList,
    writeAndCheck,
    reload: () => process.kill(Number(example.read('haproxy.pid')), 'SIGUSR2'),
  };
}

class Times {
  readonly #samples = new Map<string, number[]>();

  /** Returns a function that records when an event happens, counted from now. */
  start(subject: string): <T>(name: string, event: Promise<T>) => Promise<T> {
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
      return `${name.padEnd(36)}${samples[samples.length >> 1]} (${samples[0]} to ${samples.at(-1)})\n`;
    });
    process.stdout.write(`ms from the request to Kubernetes, median of ${ROUNDS} (range)\n${rows.join('')}`);
  }
}

test.runIf(process.env.TEST_EXAMPLES === '1')(
  'one of 4,000 endpoints that comes or goes writes one key, and causes no reload',
  { timeout: 600_000 },
  async () => {
    const kube = await startCluster();
    await kube.call('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
    for (const service of ['web', 'reference'])
      for (let index = 0; index < 40; index++)
        await putSlice(kube, NAMESPACE, `${service}-${index}`, slice(index, 100));
    const [ours, reference] = [await balancerFor(kube), await balancerFor(kube)];
    const { example } = ours;
    const template = example.read(TEMPLATE).replace('{{#each', `${CHOICE}$&`);
    writeFiles(example.directory, { [TEMPLATE]: template });
    const rewriter = await startRewriter(reference, template.slice(0, template.indexOf('{{#each')));
    const daemon = await example.startDaemon();
    await example.type('account');
    const follower = example.start('follow');
    onTestFinished(() => console.log(follower.output.slice(-2500), daemon.process.output.slice(-3000))); // DEBUG
    await eventually(() => expect(example.read('haproxy.cfg').match(/^ +server /gm)).toHaveLength(4000), {
      what: () => follower.output,
    });
    await example.type('haproxy');
    for (const balancer of [ours, reference]) await untilClientsGet(balancer, true);
    const workers = ours.workers();
    const { header } = JSON.parse((await daemon.confetctl('get', '/', '-w', 'json')).stdout);
    const watch = spawnConfetctl(['watch', '--prefix', '/web/', `--rev=${header.revision + 1}`], {
      env: example.env,
    });
    const writes = (): string[] => watch.stdout.match(/^(PUT|DELETE)\n.*\n/gm) ?? [];

    const times = new Times();
    const expected: string[] = [];
    for (let change = 0; change < 2 * ROUNDS; change++) {
      const comes = change % 2 === 1;
      const [verb, changed] = comes ? ['comes', slice(0, 100)] : ['goes', slice(0, 99)];
      expected.push(`${comes ? 'PUT' : 'DELETE'}\n/web/servers/${CHANGING}-80\n`);

      // The pauses keep what follows a change, such as a drain or the exit of a worker, out of the next measurement.
      await sleep(1000);
      let time = times.start(`${verb}, confetd`);
      await Promise.all([
        putSlice(kube, NAMESPACE, 'web-0', changed),
        time(
          'key stored',
          watch.until(() => writes().length > change, 'the write'),
        ),
        time('clients get it', untilClientsGet(ours, comes)),
      ]);

      await sleep(1000);
      time = times.start(`${verb}, script`);
      const list = time('list printed', rewriter.nextList());
      await Promise.all([
        putSlice(kube, NAMESPACE, 'reference-0', changed),
        time('file checked', list.then(rewriter.writeAndCheck)).then(rewriter.reload),
        time('clients get it', untilClientsGet(reference, comes)),
      ]);
    }
    times.print();
    expect(writes()).toEqual(expected);
    expect(ours.workers()).toBe(workers);
  },
);
