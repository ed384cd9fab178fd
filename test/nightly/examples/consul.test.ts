import { expect, onTestFinished, test } from 'vitest';
import { Example } from '../../e2e/examples/example.ts';
import { answerOf, prepare, storedServers, untilInUse } from '../../e2e/examples/nginx-example.ts';
import { eventually, spawnConfetd } from '../../support/daemon.ts';
import { hashicorp } from '../../support/peers.ts';
import { startAgent, startInstance } from './consul-cluster.ts';

const program = hashicorp('consul') ?? '';

test.skipIf(program === '')(
  'two load balancers follow Consul while either agent runs, and the status says when neither does',
  { timeout: 300_000 },
  async () => {
    const server = await startAgent(program);
    const agents = [
      await startAgent(program, server.gossipPort),
      await startAgent(program, server.gossipPort),
    ] as const;
    const [one, two] = [await Example.copy('consul', [8080]), await Example.copy('consul', [8080])];
    await prepare(one);
    const store = one.env.ETCDCTL_ENDPOINTS ?? '';
    two.env.ETCDCTL_ENDPOINTS = store;
    const flags = [
      '--backend=etcdv3',
      `--node=${store}`,
      '--watch',
      '--name=lb2',
      '--confdir=.',
      '--state-dir=state',
    ];
    spawnConfetd(flags, { cwd: two.directory });
    onTestFinished(async () => {
      await two.run('kill $(cat nginx.pid)');
    });
    for (const example of [one, two])
      await example.succeed('/usr/sbin/nginx -p "$PWD" -c nginx.conf -e error.log');
    await eventually(async () => expect((await one.run('confetctl status')).stdout).toContain('lb2'));

    const expectAnswers = (text: string, service?: string) =>
      eventually(async () => {
        for (const example of [one, two]) expect(await answerOf(example, service)).toContain(text);
      });
    let current = await startInstance(server.url, 'first');
    const deploy = async (release: string): Promise<void> => {
      const previous = current;
      current = await startInstance(server.url, release);
      await untilInUse(one, current.key);
      for (const example of [one, two]) expect(example.read('web.conf')).toContain(current.address);
      await previous.deregister();
      await eventually(async () => expect(await storedServers(one)).toEqual([current.address]));
      await one.succeed(`confetctl wait --strict --drain=${previous.address}`);
      previous.stop();
      await expectAnswers(release);
    };

    // The first list sync has the claim, because it has written before the second one starts.
    const other = await startInstance(server.url, 'other', 'api');
    one.start('follow', { CONSUL_HTTP_ADDR: agents[0].url });
    await expectAnswers('other', 'api');
    two.start('follow', { CONSUL_HTTP_ADDR: agents[1].url });
    // A service without instances doesn't hold up the deployments below.
    await other.deregister();
    await expectAnswers('error: 503', 'api');
    await untilInUse(one, current.key);

    await agents[0].stop();
    await deploy('second');
    await agents[0].start();
    await agents[1].stop();
    await deploy('third');

    await agents[0].stop();
    await expect
      .poll(async () => (await one.run('confetctl status')).stdout, {
        interval: 3_000,
        timeout: 60_000,
      })
      .toMatch(/\/services\/.*consul-servers/s);
    expect(await one.run('confetctl wait --strict')).toMatchObject({ code: 1 });
    await expectAnswers('third');
  },
);
