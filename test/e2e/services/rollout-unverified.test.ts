import { describe, expect, onTestFinished, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { confetctl } from '../../support/confetctl.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { PROBE_STILL_FAILS } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { ANY, reasonPattern } from '../../support/reasons.ts';
import { NGINX, resourceFiles } from './proxies.ts';

/** Starts an nginx whose probe always fails, because it asks for the wrong path. */
async function startHost(name: string) {
  const directory = scratch();
  const port = await claimPort();
  const config = (text: string) =>
    NGINX.config(
      `server { listen 127.0.0.1:${port}; location = / { return 200 "${text}"; } location / { return 404; } }`,
    );
  const settings = `service = ${NGINX.service(directory)}
probe = { http = "http://127.0.0.1:${port}/health", host = "localhost", timeout = "500ms" }
rollout = { name = "nginx", parallel = 1, healthy_for = "100ms" }`;
  writeFiles(directory, {
    [NGINX.file]: config('old'),
    ...resourceFiles(directory, NGINX.file, config('{{getv "/text" "old"}}'), ['/text'], settings),
  });
  const master = NGINX.start(directory);
  onTestFinished(async () => {
    await master.end('SIGTERM');
  });
  const page = async () =>
    (await fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } })).text();
  await eventually(page, { what: () => master.output });
  return { name, directory, page };
}

describe.skipIf(peer('nginx') === undefined)('a rollout whose probe already failed before the change', () => {
  test('halts at the first host, where put --wait prints the warning', async () => {
    const hosts = [await startHost('m1'), await startHost('m2'), await startHost('m3')];
    const cluster = await Cluster.start({
      kind: 'confetd',
      renders: true,
      args: (member) => ['--confdir', hosts.find(({ name }) => name === member)?.directory ?? ''],
    });
    onTestFinished(() => cluster.close());
    const ctl = (name: string, ...words: readonly string[]) =>
      confetctl(['--endpoints', cluster.member(name).endpoint, ...words]);
    const until = (attempt: () => Promise<void>) => eventually(attempt, { what: () => cluster.output });

    // Only m1 can take the first slot, so that put --wait reports on the host that has changed.
    for (const name of ['m2', 'm3'])
      await until(async () => expect(await ctl(name, 'pause', NGINX.file)).toMatchObject({ exitCode: 0 }));
    await until(async () => expect((await ctl('m1', 'status', '--local')).stdout).toContain(NGINX.file));
    expect(await ctl('m1', 'put', '--wait', '--local', '/text', 'new')).toMatchObject({
      exitCode: 0,
      stderr: expect.stringMatching(
        reasonPattern({ code: 'Unverified', service: 'nginx', detail: `${ANY} ${PROBE_STILL_FAILS}` }),
      ),
    });
    for (const name of ['m2', 'm3'])
      expect(await ctl(name, 'resume', NGINX.file)).toMatchObject({ exitCode: 0 });

    await until(async () => {
      expect((await ctl('m1', 'rollout', 'status')).stdout).toMatch(/HALTED.*\n +m1: /);
      for (const name of ['m2', 'm3'])
        expect((await ctl(name, 'status', '--local')).stdout).toMatch(
          reasonPattern({ code: 'RolloutHalted', rollout: ANY, host: ANY, detail: '' }),
        );
    });
    expect(await Promise.all(hosts.map(({ page }) => page()))).toEqual(['new', 'old', 'old']);
    const { resources } = JSON.parse((await ctl('m1', 'status', '--local', '-w', 'json')).stdout);
    expect(resources).toMatchObject([{ state: 'up_to_date', warnings: [{ code: 'Unverified' }] }]);
  });
});
