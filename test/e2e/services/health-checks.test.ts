import { describe, expect, onTestFinished, test } from 'vitest';
import { Daemon, eventually } from '../../support/daemon.js';
import { peer } from '../../support/peers.js';
import { type Setup, startCheckedHaproxy, startUpstream } from './checked-haproxy.js';

const PROGRAM = process.env.TEST_HAPROXY ?? peer('haproxy') ?? '';
const FAILED = /every server of the backend web has failed its health check.*L7STS 404/;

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

  test('fails a strict wait until one server passes, and no other change', async () => {
    const { upstreams, haproxy, daemon, put } = await start();
    expect(await put('--strict', '/check', '/helth')).toMatchObject(failure);
    expect(haproxy.config()).toContain('/helth');
    expect(await put('--strict', '/timeout', '6s')).toMatchObject(success);
    expect(await put('--strict', '/check', '/helth')).toMatchObject(failure);
    // No server is up before this change, which must not pass for a correction.
    expect(await put('--strict', '/check', '/healt')).toMatchObject(failure);
    expect(await daemon.confetctl('wait', '--strict')).toMatchObject(failure);
    await daemon.process.printed('every server of the backend web');

    upstreams[1].healthy.add('/healt');
    await eventually(async () => expect(await daemon.confetctl('wait', '--strict')).toMatchObject(success));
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
