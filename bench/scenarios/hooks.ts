import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { peer } from '../../test/support/peers.js';
import { makeDirectory, removeDirectory } from '../cleanup.js';
import { percentiles } from '../closed-loop.js';
import { LoadClient } from '../grpc-load.js';
import { PATHS, put } from '../messages.js';
import { ProcessGroup } from '../reloads/process-group.js';
import type { Figure } from '../report.js';
import type { Bench } from '../runner.js';
import { Server } from '../servers.js';
import { sleep } from '../timeout.js';
import { writeConfdir } from './render/confdir.js';
import { Destinations } from './render/daemon.js';

const LATENCY: Figure = {
  name: 'from a put to the command: median',
  unit: 'ms',
  better: 'lower',
};
const RATE: Figure = { name: 'events delivered', unit: '1/s', better: 'higher' };
/** Long enough for the previous run to end. */
const PAUSE_MS = 20;
const WRITERS = 20;

/** A store in which a change below /one or /many runs a command that appends the value to the file of that name. */
async function start(program: string) {
  const directory = await makeDirectory('hooks');
  const out = join(directory, 'out');
  const echo = (name: string): string => `echo "$ETCD_WATCH_VALUE" >>${out}/${name}`;
  const hook = (name: string, command: string, batch: boolean): string =>
    `[[hook]]\nkeys = ["/${name}"]\ncommand = '${command}'\nbatch = ${batch}\n`;
  await writeConfdir(directory, []);
  await writeFile(
    join(directory, 'conf.d/hooks.toml'),
    hook('one', echo('one'), false) + hook('many', `cat >>${out}/many`, true),
  );
  const server = await (program === 'confetd'
    ? Server.start('confetd', [`--confdir=${directory}`])
    : Server.start('etcd'));
  const watchers = (program === 'confetd' ? [] : ['one', 'many']).map((name) => {
    const args = ['--endpoints', server.endpoint, 'watch', '--prefix', `/${name}`];
    return new ProcessGroup(peer('etcdctl') ?? 'etcdctl', [...args, '--', 'sh', '-c', echo(name)], directory);
  });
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
    async remove(): Promise<void> {
      client.close();
      files.close();
      await Promise.all(watchers.map((watcher) => watcher.stop()));
      await server.remove();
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
  const programs = bench.kinds.map((kind) => (kind === 'etcd' ? 'etcdctl watch' : kind));
  await bench.paired(programs, start, [
    { figure: LATENCY, run: latency },
    { figure: RATE, run: rate },
  ]);
}
