import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually, runConfetd } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { type Setup, startCheckedHaproxy, startUpstream } from './checked-haproxy.ts';

const PROGRAM = process.env.TEST_HAPROXY ?? peer('haproxy') ?? '';
const FAILED = /every server of the backend web has failed its health check.*\(L7STS( 404)?\)/;

async function start(setup?: Setup) {
  const upstreams = [await startUpstream(), await startUpstream()] as const;
  const haproxy = await startCheckedHaproxy(
    PROGRAM,
    upstreams.map(({ address }) => address),
    setup,
  );
  const daemon = await Daemon.start({ cwd: haproxy.directory, args: ['--confdir', haproxy.directory] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const put = (...words: readonly string[]) => daemon.confetctl('put', '--wait', ...words);
  return { upstreams, haproxy, daemon, put };
}

describe.skipIf(PROGRAM === '')('a reload that changes the health checks of HAProxy', () => {
  const [failure, success] = [
    { code: 1, stderr: expect.stringMatching(FAILED) },
    { code: 0, stderr: '' },
  ];

  test('fails a wait until one server passes, and no other change', async () => {
    const { upstreams, haproxy, daemon, put } = await start();
    expect(await put('/check', '/helth')).toMatchObject(failure);
    expect(haproxy.config()).toContain('/helth');
    expect(await put('--strict', '/timeout', '6s')).toMatchObject(success);
    expect(await put('/check', '/helth')).toMatchObject(failure);
    // No server is up before this change, which must not pass for a correction.
    expect(await put('/check', '/healt')).toMatchObject(failure);
    expect(await daemon.confetctl('wait')).toMatchObject(failure);
    expect(await daemon.confetctl('status')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining('every server of the backend web'),
    });
    await daemon.process.printed('every server of the backend web');

    upstreams[1].healthy.add('/healt');
    await eventually(async () => expect(await daemon.confetctl('wait', '--strict')).toMatchObject(success));
  });

  test('fails each deletion of a key that has taken the backend down', async () => {
    const { upstreams, daemon, put } = await start();
    expect(await put('/check', '/ready')).toMatchObject(success);
    for (const { healthy } of upstreams) healthy.delete('/health');
    expect(await daemon.confetctl('del', '--wait', '/check')).toMatchObject(failure);
    expect(await daemon.confetctl('del', '--wait', '/check')).toMatchObject(failure);
  });

  test('fails each one-shot that repeats it, until a server is up', async () => {
    const { address, healthy } = await startUpstream();
    const { directory, serves } = await startCheckedHaproxy(PROGRAM, [address]);
    const args = ['--onetime', '--backend=env', '--confdir', directory, '--state-dir', `${directory}/saved`];
    const run = () => runConfetd(args, { cwd: directory, env: { CHECK: '/helth' } });
    expect(await run()).toMatchObject(failure);
    expect(await run()).toMatchObject(failure);
    healthy.add('/helth');
    await serves();
    expect(await run()).toMatchObject({ code: 0 });
  });

  test("isn't blamed for an outage of the application, which only the status shows", async () => {
    const { upstreams, haproxy, daemon, put } = await start();
    for (const { healthy } of upstreams) healthy.delete('/health');
    await eventually(async () => expect(await haproxy.status()).toBe(503));
    expect(await daemon.confetctl('status')).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('no server is up in backend web'),
    });
    expect(await put('--strict', '/check', '/helth')).toMatchObject(success);
    expect(await daemon.confetctl('wait', '--strict')).toMatchObject(success);
    upstreams[0].healthy.add('/helth');
    await haproxy.serves();
    expect((await daemon.confetctl('status')).stdout).not.toContain('no server is up');
  });

  test('is rolled back with a probe, although a state file has results from before', async () => {
    const { haproxy, put } = await start({
      settings: 'probe = { http = "URL" }',
      hasStateFile: true,
      inter: '1s',
    });
    expect(await put('/check', '/ready')).toMatchObject(success);
    expect(await put('/check', '/helth')).toMatchObject(failure);
    expect(haproxy.config()).toContain('/ready');
    await haproxy.serves();
  });
});
