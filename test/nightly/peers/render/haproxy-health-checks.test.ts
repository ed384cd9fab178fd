import { describe, expect, onTestFinished, test } from 'vitest';
import { haproxyPrograms } from '../../../compat/haproxy/programs.ts';
import { type Setup, startCheckedHaproxy, startUpstream } from '../../../e2e/services/checked-haproxy.ts';
import { Cluster } from '../../../support/cluster.ts';
import { confetctl } from '../../../support/confetctl.ts';
import { claimPort, Daemon, eventually, runConfetd } from '../../../support/daemon.ts';

const FAILED = /every server of the backend web has failed its health check/;
const failure = { code: 1, stderr: expect.stringMatching(FAILED) };
const success = { code: 0, stderr: '' };
const PROBE = 'probe = { http = "URL" }';

describe.each(await haproxyPrograms())('a change of the health checks of HAProxy $version', ({ path }) => {
  async function start(setup?: Setup, servers?: readonly string[]) {
    const { address, healthy } = await startUpstream();
    const haproxy = await startCheckedHaproxy(path, servers ?? [address, address], setup);
    const daemon = await Daemon.start({ cwd: haproxy.directory, args: ['--confdir', haproxy.directory] });
    onTestFinished(async () => {
      await daemon.stop();
    });
    const put = (...words: readonly string[]) => daemon.confetctl('put', '--wait', ...words);
    return { haproxy, daemon, put, healthy };
  }

  test.each([false, true])(
    'fails a strict wait until it is undone (state file: %s)',
    async (hasStateFile) => {
      const { haproxy, put } = await start({ hasStateFile, inter: '2s' });
      expect(await put('--strict', '/check', '/helth')).toMatchObject(failure);
      expect(await put('--strict', '/check', '/health')).toMatchObject(success);
      expect(await put('--strict', '/options', `port ${await claimPort()}`)).toMatchObject(failure);
      expect(await put('--strict', '/options', 'rise 1')).toMatchObject(success);
      await haproxy.serves();
    },
  );

  test('is rolled back with a probe that passes before the first checks are through', async () => {
    const { haproxy, put } = await start({ settings: PROBE, inter: '2s' });
    expect(await put('/check', '/helth')).toMatchObject(failure);
    expect(haproxy.config()).toContain('/health');
    await haproxy.serves();
    expect(await put('--strict', '/check', '/ready')).toMatchObject(success);
  });

  test('passes if the first server is dead, and the second one is checked late', async () => {
    const addresses = [`127.0.0.1:${await claimPort()}`, (await startUpstream()).address];
    const { put } = await start({ settings: PROBE, inter: '8s' }, addresses);
    expect(await put('--strict', '/check', '/ready')).toMatchObject(success);
  });

  test('passes with a probe if the only server is replaced, beside one in maintenance', async () => {
    const [blue, green] = [await startUpstream(), await startUpstream()];
    const servers = [`127.0.0.1:${await claimPort()} disabled`, `{{getv "/server" "${blue.address}"}}`];
    const { put } = await start({ settings: PROBE }, servers);
    // The further option rules out a change without a reload.
    expect(await put('--strict', '/server', `${green.address} fall 2`)).toMatchObject(success);
    expect(await put('/server', `${blue.address} port ${await claimPort()}`)).toMatchObject({ code: 1 });
  });

  test('lets a strict wait await a replacement that is still starting', async () => {
    const [blue, green] = [await startUpstream(), await startUpstream()];
    const { haproxy, put } = await start({}, [`{{getv "/server" "${blue.address}"}}`]);
    green.healthy.delete('/health');
    const waiting = put('--strict', '/server', `${green.address} fall 2`);
    await eventually(async () => expect(await haproxy.status()).toBe(503));
    green.healthy.add('/health');
    expect(await waiting).toMatchObject(success);
  });

  test.each(['backup', 'backup no-check'])('passes while only a server with %j serves', async (options) => {
    const servers = [`127.0.0.1:${await claimPort()}`, `${(await startUpstream()).address} ${options}`];
    const { put } = await start({ settings: PROBE }, servers);
    expect(await put('--strict', '/check', '/ready')).toMatchObject(success);
  });

  test('is unverified without a socket, unlike a change that leaves the backend alone', async () => {
    const { put } = await start({ hasSocket: false });
    expect(await put('--strict', '/timeout', '6s')).toMatchObject(success);
    expect(await put('--strict', '/check', '/ready')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/unverified.*master socket/),
    });
  });

  test('is unverified for a wait whose time is up', async () => {
    const { daemon, put } = await start({ inter: '10m' });
    const unverified = {
      code: 1,
      stderr: expect.stringMatching(/unverified: haproxy: no server of the backend web/),
    };
    expect(await put('--timeout=3s', '/check', '/helth')).toMatchObject({ ...unverified, code: 0 });
    expect(await put('--timeout=3s', '--local', '/check', '/helth')).toMatchObject({
      ...unverified,
      code: 0,
    });
    expect(await put('--strict', '--timeout=3s', '/check', '/helth')).toMatchObject(unverified);
    expect(await put('--strict', '--timeout=3s', '--local', '/check', '/helth')).toMatchObject(unverified);
    expect(await daemon.confetctl('wait', '--strict', '--timeout=3s')).toMatchObject(unverified);
  });

  test("stays as unverified with a probe, if the checks don't answer in time", async () => {
    const { haproxy, put } = await start({ settings: `${PROBE}\nreload_cmd_timeout = "2s"`, inter: '10m' });
    expect(await put('/check', '/helth')).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/unverified.*within 2/),
    });
    expect(haproxy.config()).toContain('/helth');
  });

  test('is not judged if the backend was down already', async () => {
    const { haproxy, put, healthy } = await start();
    healthy.delete('/health');
    await eventually(async () => expect(await haproxy.status()).toBe(503));
    expect(await put('--strict', '/check', '/helth')).toMatchObject(success);
  });

  test('fails a strict one-shot', async () => {
    const { address } = await startUpstream();
    const { directory } = await startCheckedHaproxy(path, [address, address], { inter: '2s' });
    const run = (key: string) =>
      runConfetd(['--onetime', '--strict', '--backend=env', '--confdir', directory], {
        cwd: directory,
        env: { OPTIONS: key },
      });
    const passed = await run('rise 2');
    expect(passed.code, passed.stderr).toBe(0);
    expect(await run(`port ${await claimPort()}`)).toMatchObject(failure);
  });

  test('halts a rollout at the first host, until it is corrected', async () => {
    const { address } = await startUpstream();
    const setup = { settings: 'rollout = { name = "web", healthy_for = "100ms" }', inter: '1s' };
    const startHost = () => startCheckedHaproxy(path, [address, address], setup);
    const hosts = [await startHost(), await startHost()];
    const cluster = await Cluster.start({
      kind: 'confetd',
      size: 2,
      renders: true,
      args: (member) => ['--confdir', hosts[member === 'm1' ? 0 : 1]?.directory ?? ''],
    });
    onTestFinished(() => cluster.close());
    const ctl = (...words: readonly string[]) =>
      confetctl(['--endpoints', cluster.member('m1').endpoint, ...words]);
    const hostsWith = (text: string) => hosts.filter(({ config }) => config().includes(text)).length;
    await eventually(async () => expect((await ctl('wait')).stdout).toMatch(/m1.*m2/s));

    expect(await ctl('put', '--wait', '/check', '/helth')).toMatchObject({ exitCode: 1 });
    expect((await ctl('rollout', 'status')).stdout).toMatch(/HALTED\s+m1: .*L7STS/s);
    // This change passes on the first host, but would take the wrong check along to the second one.
    await ctl('put', '/timeout', '6s');
    await eventually(() => expect(hostsWith('queue 6s')).toBe(1));
    expect(await ctl('wait')).toMatchObject({ exitCode: 1 });
    expect(hostsWith('/helth')).toBe(1);

    await ctl('put', '/check', '/ready');
    await eventually(async () => expect(await ctl('wait', '--strict')).toMatchObject({ exitCode: 0 }));
    expect(hostsWith('/ready')).toBe(2);
  });
});
