import { setTimeout as sleep } from 'node:timers/promises';
import { exec } from '../../test/e2e/docs/terminal.ts';
import { Example } from '../../test/e2e/examples/example.ts';
import { prepare, untilInUse } from '../../test/e2e/examples/nginx-example.ts';
import { Load } from '../../test/e2e/services/load.ts';
import { startAgent, startInstance } from '../../test/nightly/examples/consul-cluster.ts';
import { IMAGE, startDockerHost } from '../../test/nightly/examples/docker-host.ts';
import { killChildren } from '../../test/support/child.ts';
import { onFinished, withCleanups } from '../../test/support/cleanups.ts';
import { removeScratch, writeFiles } from '../../test/support/daemon.ts';
import { hashicorp } from '../../test/support/peers.ts';
import { selected } from '../distributions.ts';
import type { Bench } from '../runner.ts';

type Row = readonly string[];

/** BusyBox's httpd accepts a POST only for a script. At SIGTERM, it stops listening, and open requests get 0.2 s. */
const SERVER = `mkdir /cgi-bin; printf "#!/bin/sh\\necho Content-Type: text/plain; echo" > /cgi-bin/index.cgi
  chmod +x /cgi-bin/index.cgi; httpd -f & trap "kill $!; sleep 0.2" TERM; wait`;

async function startBalancer(name: string): Promise<Example> {
  const example = await Example.copy(name, [8080], { confetctl: exec(selected.confetctl) });
  await example.succeed('/usr/sbin/nginx -p "$PWD" -c nginx.conf -e error.log');
  await prepare(example, selected.confetd);
  return example;
}

async function countFailures(name: string, example: Example, rollout: () => Promise<void>): Promise<Row> {
  const loads = (['GET', 'POST'] as const).map(
    (method) => new Load(example.port(8080), 10, { method, host: 'web.example.com' }),
  );
  const stop = () => Promise.all(loads.map((load) => load.stop()));
  onFinished(async () => {
    await stop();
  });
  await rollout();
  // A list that is late would still cause failures now.
  await sleep(2_000);
  const results = await stop();
  const requests = results.reduce((sum, result) => sum + result.requests, 0);
  return [name, `${requests}`, `${results.flatMap(({ failures }) => failures).length}`];
}

async function docker(): Promise<Row[]> {
  const example = await startBalancer('docker');
  const { address, env, sh } = await startDockerHost(example);
  writeFiles(example.directory, { 'README.md': example.read('README.md').replaceAll('127.0.0.1', address) });
  example.start('follow', env);
  const waitFor = async (index: number): Promise<void> =>
    untilInUse(example, `/hosts/host1/services/web/${await sh(`docker port web${index} 80`)}`);
  const start = async (index: number): Promise<void> => {
    await sh(
      `docker run -d --name web${index} -l service.name=web -p ${address}::80 ${IMAGE} sh -c '${SERVER}'`,
    );
    await waitFor(index);
  };
  await start(0);
  const replacements = await countFailures(
    'Docker: the only container is replaced five times',
    example,
    async () => {
      for (let index = 1; index <= 5; index++) {
        await start(index);
        await sh(`docker stop web${index - 1}`);
      }
    },
  );
  await start(6);
  await start(7);
  const restarts = await countFailures(
    'Docker: three containers with random ports restart in turn',
    example,
    async () => {
      for (const index of [5, 6, 7]) await sh(`docker restart web${index}`);
    },
  );
  return [replacements, restarts];
}

async function consul(): Promise<Row[]> {
  const program = hashicorp('consul');
  if (program === undefined) throw new Error('Consul is not installed');
  const { url } = await startAgent(program);
  const example = await startBalancer('consul');
  example.start('follow', { CONSUL_HTTP_ADDR: url });
  const startRelease = (release: number) =>
    Promise.all(['a', 'b', 'c'].map((name) => startInstance(url, `${name}${release}`)));
  let blue = await startRelease(0);
  for (const { key } of blue) await untilInUse(example, key);
  const switches = await countFailures('Consul: three blue/green switches', example, async () => {
    for (let release = 1; release <= 3; release++) {
      const green = await startRelease(release);
      for (const instance of blue) await instance.deregister();
      await sleep(1_000);
      for (const instance of blue) instance.stop();
      blue = green;
      await sleep(2_000);
    }
  });
  return [switches];
}

/** Counts the requests that fail while the examples for Docker and Consul follow rollouts. */
export async function rollouts(bench: Bench): Promise<void> {
  if (process.getuid?.() !== 0) {
    process.stderr.write('rollouts is skipped: its network namespaces need root\n');
    return;
  }
  const rows: Row[] = [];
  for (const [name, measure] of Object.entries({ docker, consul }))
    await bench.attempt(name, 'confetd', () =>
      withCleanups(async () => {
        onFinished(() => killChildren().then(removeScratch));
        rows.push(...(await measure()));
      }),
    );
  bench.report.addTable({ header: ['', 'requests', 'failed'], rows });
}
