import { beforeEach, describe, expect, test, vi } from 'vitest';
import { webSpec } from './fake-web-server.ts';
import { apply, host, newHost, prepareAndApply, setSpec, web } from './service-fixture.ts';

const PID_FILE = '/run/web.pid';
let kill: string;

beforeEach(() => {
  newHost();
  host.hasProc = false;
  kill = `kill -s HUP ${web.main?.pid}`;
  host.commands.set(kill, () => {
    web.main?.onSignal('SIGHUP');
    return {};
  });
});

const signals = () => host.ran.filter((command) => command.startsWith('kill'));

describe('without /proc', () => {
  test('a service is reloaded through its PID file, as unverified', async () => {
    expect(await apply('second')).toMatchObject({
      status: 'unverified',
      reason: expect.stringMatching(/^SIGHUP to process \d+, but this host has no \/proc/),
      notified: true,
    });
    expect(web.loaded).toBe('second');
  });

  test('files that make the service exit are rejected', async () => {
    expect(await apply('late')).toMatchObject({ status: 'rejected', notified: true });
  });

  test('a reload command that times out says nothing about the files', async () => {
    setSpec({ ...webSpec, reload: { command: 'web reload' } });
    host.commands.set('web reload', () => new Promise(() => {}));
    expect(await apply('second')).toMatchObject({ status: 'rejected', notified: true, mayHeal: true });
  });

  test('files that make the probe fail are rejected', async () => {
    const probe = { http: 'http://a/', tcp: undefined, command: undefined, timeoutMs: 1_000 };
    setSpec({ ...webSpec, probe });
    host.pages.set('http://a/', () => ({ status: web.loaded === 'first' ? 200 : 502 }));
    expect(await apply('second')).toMatchObject({
      reason: 'the probe failed: http://a/: status 502',
      hasFailedProbe: true,
    });
  });

  test.each([
    [{}, { status: 'unverified' }],
    [{ requiresProbe: true }, { status: 'rejected', mayHeal: true }],
    [{ isResumed: true }, { status: 'unverified' }],
  ])('a probe that has failed before is judged as for other services: %o', async (change, result) => {
    const probe = { http: 'http://a/', tcp: undefined, command: undefined, timeoutMs: 1_000 };
    setSpec({ ...webSpec, probe });
    host.pages.set('http://a/', () => ({ status: 502 }));
    expect(await prepareAndApply('second', change)).toMatchObject(result);
  });

  test.each([
    ['is older than the last boot', () => host.ages.set(PID_FILE, 7_200_000)],
    ['names process 1', () => host.texts.set(PID_FILE, '1')],
    ['names process 0', () => host.texts.set(PID_FILE, '0')],
    ['set its pid_file', () => host.texts.delete(PID_FILE)],
    ['contains no process ID', () => host.texts.set(PID_FILE, '4294967295')],
    ['has to be restarted', () => setSpec({ ...webSpec, reload: 'restart' })],
    [
      'belongs to user 33',
      () => {
        host.accounts.ownUid = 1000;
        host.owners.set(PID_FILE, 33);
      },
    ],
  ])('a change that reloads nothing fails: %s', async (reason, arrange) => {
    arrange();
    expect(await apply('second')).toMatchObject({
      status: 'rejected',
      reason: expect.stringContaining(reason),
      notified: false,
      mayHeal: true,
    });
    expect(signals()).toEqual([]);
  });

  test.each([
    ['its check has created an empty PID file', () => host.texts.set(PID_FILE, '')],
    ['its process has exited', () => web.crash()],
    [
      'ps shows another program',
      () => host.commands.set(`ps -o comm= -p ${web.main?.pid}`, () => ({ output: '/bin/sleep\n' })),
    ],
    [
      'the PID file that the resource states is missing',
      () => setSpec({ ...webSpec, pidFile: '/other.pid', givenSettings: ['pid_file'] }),
    ],
  ])('a service is stopped if %s', async (_name, arrange) => {
    arrange();
    expect(await apply('second')).toMatchObject({ status: 'stopped' });
    expect(signals()).toEqual([]);
  });

  test('a program that is given as a path is recognized by the name that ps shows', async () => {
    setSpec({ ...webSpec, programs: ['/opt/sbin/web'] });
    host.commands.set(`ps -o comm= -p ${web.main?.pid}`, () => ({ output: 'web\n' }));
    await apply('second');
    expect(signals()).toHaveLength(1);
  });

  test("root signals with the account of the PID file's owner", async () => {
    host.owners.set(PID_FILE, 33);
    const run = vi.spyOn(host, 'run');
    await apply('second');
    expect(run).toHaveBeenCalledWith(kill, expect.objectContaining({ uid: 33 }));
  });

  test('a reload command needs no PID file, and its failure counts', async () => {
    setSpec({ ...webSpec, pidFile: undefined, reload: { command: 'web reload' } });
    expect(await apply('second')).toMatchObject({ status: 'rejected' });
    host.commands.set('web reload', () => ({}));
    expect(await apply('second')).toMatchObject({ status: 'unverified', notified: true });
  });
});
