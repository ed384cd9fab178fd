import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { addHosts } from '../../src/cli/confetctl/commands/certificates/directory.ts';
import { peer } from '../../test/support/peers.ts';
import { claimPort } from '../../test/support/ports.ts';
import { makeDirectory, removeDirectory } from '../cleanup.ts';
import { percentiles } from '../closed-loop.ts';
import { selected } from '../distributions.ts';
import { LoadClient } from '../grpc-load.ts';
import { PATHS, put, putAll } from '../messages.ts';
import { ProcessGroup, processorMs, untilIdle } from '../reloads/process-group.ts';
import type { Figure } from '../report.ts';
import type { Bench } from '../runner.ts';
import { Server } from '../servers.ts';
import { sleep } from '../timeout.ts';
import { writeConfdir } from './render/confdir.ts';
import { Destinations } from './render/daemon.ts';

const LATENCY: Figure = {
  name: 'from a put to the command: median',
  unit: 'ms',
  better: 'lower',
};
const RATE: Figure = { name: 'events delivered, with batches', unit: '1/s', better: 'higher' };
/** Long enough for the previous run to end. */
const PAUSE_MS = 20;
const WRITERS = 20;
/** The ways in which confetd delivers a burst, by the name of their keys. */
const BURSTS = { one: 'a hook with a command', exec: 'exec-watch', web: 'a webhook over TLS' };
const KEYS_PER_TXN = 100;

/** An HTTPS server that appends each request's body to `file`. Its certificates are created in `directory`. */
async function startReceiver(directory: string, file: string) {
  await addHosts(directory, [{ name: 'bench', addresses: ['127.0.0.1'] }], Date.now());
  const read = (name: string) => readFile(join(directory, 'bench', name));
  const identity = { cert: await read('server.crt'), key: await read('server.key') };
  const server = createServer(identity, (request, response) => {
    void text(request).then((body) => {
      appendFileSync(file, body);
      response.end();
    });
  });
  const port = await claimPort();
  await once(server.listen(port, '127.0.0.1'), 'listening');
  return { server, url: `https://127.0.0.1:${port}/`, ca: join(directory, 'ca/ca.crt') };
}

/** A store in which a change below /one, /many, /exec or /web appends the value to the file of that name. */
async function start(program: string) {
  const directory = await makeDirectory('hooks');
  const out = join(directory, 'out');
  const echo = (name: string): string => `echo "$ETCD_WATCH_VALUE" >>${out}/${name}`;
  const hook = (name: string, command: string, batch: boolean): string =>
    `[[hook]]\nkeys = ["/${name}"]\ncommand = '${command}'\nbatch = ${batch}\n`;
  await writeConfdir(directory, []);
  const receiver = await startReceiver(join(directory, 'certs'), join(out, 'web'));
  const webhook = `[[hook]]\nkeys = ["/web"]\nurl = "${receiver.url}"\n`;
  await writeFile(
    join(directory, 'conf.d/hooks.toml'),
    hook('one', echo('one'), false) + hook('many', `cat >>${out}/many`, true) + webhook,
  );
  const server = await (program === 'confetd'
    ? Server.start(
        'confetd',
        [`--confdir=${directory}`],
        ['env', `NODE_EXTRA_CA_CERTS=${receiver.ca}`, ...selected.confetd],
      )
    : Server.start('etcd'));
  const [ctl, ...watch] =
    program === 'confetd' ? [...selected.confetctl, 'exec-watch'] : [peer('etcdctl') ?? 'etcdctl', 'watch'];
  const watchers = new Map(
    (program === 'confetd' ? ['exec'] : ['many', ...Object.keys(BURSTS)]).map((name) => {
      const args = [...watch, '--endpoints', server.endpoint, '--prefix', `/${name}`];
      return [name, new ProcessGroup(ctl, [...args, '--', 'sh', '-c', echo(name)], directory)];
    }),
  );
  const client = await LoadClient.connect(server.endpoint);
  const files = new Destinations(out);
  // Neither program runs for changes from before its watch.
  await sleep(2_000);
  let sequence = 0;
  return {
    files,
    /** Puts a new value, and returns it with the request. */
    change: (name: string) => {
      const value = `<${++sequence}>`;
      return { value, done: client.call(PATHS.put, put(`/${name}/${sequence % 100}`, value)) };
    },
    /** Puts new values in one transaction, and returns the last. */
    changeMany: async (name: string): Promise<string> => {
      const writes = Array.from(
        { length: KEYS_PER_TXN },
        (_, index) => [`/${name}/${index}`, `<${++sequence}>`] as const,
      );
      await client.call(PATHS.txn, putAll(writes));
      return `<${sequence}>`;
    },
    /** The process that delivers these changes. */
    pidOf: (name: string) => (watchers.get(name) ?? server).pid,
    async remove(): Promise<void> {
      client.close();
      files.close();
      await Promise.all([...watchers.values()].map((watcher) => watcher.stop()));
      await server.remove();
      receiver.server.close();
      await removeDirectory(directory);
    },
  };
}

type Subject = Awaited<ReturnType<typeof start>>;

/** A `[[hook]]` of confetd, compared with `etcdctl watch -- COMMAND` on an etcd. */
export async function hooks(bench: Bench): Promise<void> {
  const latency = async ({ files, change }: Subject, program: string): Promise<void> => {
    const times: number[] = [];
    for (let count = bench.quick ? 10 : 50; count > 0; count--) {
      const began = performance.now();
      const { value, done } = change('one');
      const [ran] = await Promise.all([files.waitFor('one', value), done]);
      times.push(ran - began);
      await sleep(PAUSE_MS);
    }
    bench.report.add(LATENCY, program, percentiles(times).p50Ms);
  };
  const rate = async ({ files, change }: Subject, program: string): Promise<void> => {
    const each = bench.quick ? 5 : 25;
    const began = performance.now();
    const write = async (): Promise<void> => {
      for (let count = each; count > 0; count--) await change('many').done;
    };
    await Promise.all(Array.from({ length: WRITERS }, write));
    const { value, done } = change('many');
    const [ran] = await Promise.all([files.waitFor('many', value, 60_000), done]);
    bench.report.add(RATE, program, ((WRITERS * each + 1) * 1_000) / (ran - began));
  };
  const bursts = Object.entries(BURSTS).map(([name, way]) => {
    const figure: Figure = {
      name: `a burst through ${way}: processor time per change`,
      unit: 'ms',
      better: 'lower',
    };
    const run = async ({ files, changeMany, pidOf }: Subject, program: string): Promise<void> => {
      const pids = [pidOf(name)];
      const txns = bench.quick ? 1 : 2;
      const before = processorMs(pids);
      for (let count = txns; count > 0; count--) await files.waitFor(name, await changeMany(name), 60_000);
      await untilIdle(pids);
      bench.report.add(figure, program, (processorMs(pids) - before) / (txns * KEYS_PER_TXN));
    };
    return { figure, run };
  });
  const programs = bench.kinds.map((kind) => (kind === 'etcd' ? 'etcdctl watch' : kind));
  await bench.paired(programs, start, [
    { figure: LATENCY, run: latency },
    { figure: RATE, run: rate },
    ...bursts,
  ]);
}
