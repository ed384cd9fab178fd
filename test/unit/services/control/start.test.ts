import { beforeEach, describe, expect, test, vi } from 'vitest';
import { systemError } from '../../../../src/lib/errors.ts';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import { activate } from '../../../support/activate.ts';
import { NO_PID_FILE, STOPPED_AT_CHANGE } from '../../../support/messages.ts';
import { CONFIG, webSpec } from '../fake-web-server.ts';
import {
  apply,
  filesWith,
  forgetServices,
  host,
  newHost,
  services,
  setSpec,
  spec,
  steps,
  web,
} from '../service-fixture.ts';

beforeEach(newHost);

describe("a service that isn't running", () => {
  test('is left stopped if it was stopped on purpose', async () => {
    web.main?.onSignal('SIGTERM');
    expect(await apply('second')).toEqual({
      status: 'stopped',
      notInEffect: new Map(),
      reason: `${STOPPED_AT_CHANGE}: ${NO_PID_FILE} /run/web.pid`,
      output: '',
      notified: false,
      steps: [],
    });
  });

  test("isn't started by a rollback if it was stopped after the rejection", async () => {
    await apply('broken');
    web.main?.onSignal('SIGTERM');
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'stopped' });
    expect(host.ran).toEqual([]);
  });

  test('is started if it has crashed', async () => {
    web.crash();
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(web.loaded).toBe('second');
  });

  test.each([
    ['is started by a retry', true, 'active'],
    ['is left stopped by a change', false, 'stopped'],
  ])('%s if it keeps its PID file, and exits just before the signal', async (_what, isRequested, status) => {
    setSpec({ ...webSpec, keepsPidFile: true });
    const signal = host.processes.signal.bind(host.processes);
    vi.spyOn(host.processes, 'signal').mockImplementationOnce((...args) => {
      web.crash();
      signal(...args);
    });
    expect(await apply('second', { isRequested })).toMatchObject({ status });
  });

  test.each([
    ['are in its process group', () => ({ group: web.main?.pid ?? 0 })],
    ['have its port', () => ({ sockets: new Set(web.main?.sockets) })],
  ])('is started after its orphaned workers are terminated, which %s', async (_how, more) => {
    await apply('listen 80');
    const other = host.start('web', { title: 'web: worker' });
    const orphan = host.start('web', { title: 'web: worker', ...more() });
    web.crash();
    expect(await apply('listen 80\n')).toMatchObject({ status: 'active' });
    expect(host.running.has(orphan.pid)).toBe(false);
    expect(host.running.has(other.pid)).toBe(true);
  });

  test('is started with a later change if the previous file was bad as well', async () => {
    // It removes its PID file when it is stopped for the restart.
    setSpec({ ...webSpec, reload: 'restart' });
    await apply('deadly');
    expect(await apply('broken', { purpose: 'rollback' })).toMatchObject({
      status: 'rejected',
      reason: expect.stringContaining('web -c /etc/web.conf: exit 1'),
      output: 'web: broken',
    });
    expect(await apply('third')).toMatchObject({ status: 'active' });
  });

  test("isn't started by a later change if it was started and stopped in between", async () => {
    await apply('deadly');
    await apply('broken', { purpose: 'rollback' });
    host.texts.set(CONFIG, 'repaired');
    web.start();
    web.main?.onSignal('SIGTERM');
    expect(await apply('third')).toMatchObject({ status: 'stopped' });
  });

  test("hasn't rejected its file if systemd stopped it during the proof", async () => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service' });
    let state = 'active';
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => ({
      output: `MainPID=${state === 'active' ? web.main?.pid : 0}\nLoadState=loaded\nActiveState=${state}\nPIDFile=\n`,
    }));
    host.clock.schedule(1_000, () => {
      state = 'inactive';
      web.main?.onSignal('SIGTERM');
    });
    const expected = {
      status: 'stopped',
      reason: `${STOPPED_AT_CHANGE}: web.service is inactive`,
    };
    expect(await apply('broken')).toMatchObject(expected);
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject(expected);
  });

  test.each([
    ['nothing if it was stopped', 'stopped', () => web.main?.onSignal('SIGTERM')],
    ['its file if it has exited by itself', 'rejected', () => web.crash()],
  ])('during the probe has rejected %s', async (_what, status, end) => {
    setSpec({
      ...webSpec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 5_000 },
    });
    host.pages.set('http://web/', () => ({ status: web.loaded === 'first' ? 200 : 503 }));
    host.clock.schedule(3_000, end);
    expect(await apply('second')).toMatchObject({ status });
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({
      status: status === 'stopped' ? 'stopped' : 'active',
    });
  });

  test('is left to its supervisor for a while', async () => {
    host.start('supervisord', { pid: 1, parent: 0 });
    web.crash();
    host.clock.schedule(1_000, () => web.start());
    const result = await apply('second');
    expect(steps(result)[0]).toBe(`+ start: its supervisor has started process ${web.main?.pid}`);
    expect(host.ran).toEqual([]);
  });

  test('is started by systemd if it is its unit', async () => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service' });
    const state = { output: 'MainPID=0\nLoadState=loaded\nActiveState=failed\nPIDFile=\n' };
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => state);
    host.commands.set('systemctl reset-failed -- web.service', () => ({}));
    host.commands.set('systemctl restart -- web.service', () => {
      web.start();
      return {};
    });
    web.crash();
    const result = await apply('second');
    expect(result).toMatchObject({ status: 'active' });
    expect(steps(result)[0]).toBe('+ start: systemctl restart -- web.service: exit 0');
  });

  test("isn't blamed for an automatic restart that was already scheduled when it was started", async () => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service' });
    let restarts = 0;
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => ({
      output: 'MainPID=0\nLoadState=loaded\nActiveState=activating\nSubState=auto-restart\n',
    }));
    host.commands.set('systemctl reset-failed -- web.service', () => {
      restarts = 0;
      return {};
    });
    host.commands.set('systemctl restart -- web.service', () => {
      restarts++;
      web.start();
      return {};
    });
    web.crash();
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(restarts).toBe(0);
  });

  test("isn't started or restarted while systemd is unresponsive", async () => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service', reload: 'restart' });
    host.commands.set(
      `systemctl show --property=${UNIT_PROPERTIES} -- web.service`,
      () => new Promise(() => {}),
    );
    const expected = {
      status: 'rejected',
      reason:
        "systemd doesn't respond, so it isn't known whether web.service is running: try systemctl status web.service",
      notified: false,
      steps: [],
    };
    expect(await apply('second')).toMatchObject(expected);
    web.crash();
    expect(await apply('second')).toMatchObject(expected);
  });

  test("that confetd can't start keeps its new file", async () => {
    setSpec({ ...webSpec, startCmd: undefined });
    web.crash();
    expect(await apply('second')).toMatchObject({
      status: 'stopped',
      reason: expect.stringContaining('web has no start_cmd: start it by hand'),
    });
  });
});

test('a service that reads its file only at the start is restarted', async () => {
  setSpec({ ...webSpec, reload: 'restart' });
  const old = web.main?.pid;
  const result = await apply('second');
  expect(result).toMatchObject({ status: 'active' });
  expect(steps(result).slice(0, 2)).toEqual([
    `+ reload: SIGTERM to web (process ${old})`,
    `+ start: web -c ${CONFIG}: process ${web.main?.pid}`,
  ]);
  setSpec({ ...spec, startCmd: undefined });
  expect(await apply('third')).toMatchObject({ status: 'rejected', notified: false });
  expect(web.loaded).toBe('second');
});

test('a service that confetd has stopped for a restart is started by the next confetd', async () => {
  setSpec({ ...webSpec, reload: 'restart' });
  const recorded: (string | undefined)[] = [];
  const onRestart = () => {
    recorded.push(host.texts.get('/run/web.pid'));
    return Promise.resolve();
  };
  const old = web.main?.pid;
  await apply('second', { onRestart });
  expect(recorded).toEqual([`${old}`]);

  web.main?.onSignal('SIGTERM');
  forgetServices();
  expect(await apply('third')).toMatchObject({ status: 'stopped' });
  expect(await apply('third', { isRestarting: true })).toMatchObject({ status: 'active' });
  expect(web.loaded).toBe('third');
});

describe("a service whose process can't be looked up after confetd has stopped it for a restart", () => {
  /** Lets that many lookups fail after the first signal. */
  function failLookups(count: number): void {
    setSpec({ ...webSpec, reload: 'restart', reloadTimeoutMs: 10 });
    const real = { ...host.processes };
    let left = 0;
    vi.spyOn(host.processes, 'signal').mockImplementationOnce((...args) => {
      left = count;
      real.signal(...args);
    });
    vi.spyOn(host.processes, 'find').mockImplementation((pid) =>
      left-- > 0 ? Promise.reject(systemError('EMFILE', 'open')) : real.find(pid),
    );
  }

  test('is started all the same', async () => {
    failLookups(1);
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(web.loaded).toBe('second');
  });

  test('is started by the rollback if that lasts until the timeout', async () => {
    failLookups(3);
    expect(await apply('second')).toMatchObject({ status: 'rejected', notified: true });
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
  });
});

test('a service that was restarted for a change is restarted for the rollback', async () => {
  await apply('listen 80');
  setSpec({ ...webSpec, restartFor: ['^listen .*'] });
  setSpec({ ...spec, probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 } });
  host.pages.set('http://web/', () => ({ status: web.loaded === 'listen 81' ? 503 : 200 }));
  const allowed = filesWith('listen 81').map((file) => ({ ...file, allowsRestart: true }));
  expect(await apply('listen 81', { files: allowed })).toMatchObject({ status: 'rejected' });
  const files = [{ dest: CONFIG, before: undefined, after: Buffer.from('listen 80') }];
  const restored = await apply('listen 80', { files, purpose: 'rollback' });
  expect(restored).toMatchObject({ status: 'active' });
  expect(restored.steps.map(({ type }) => type)).toEqual(['reload', 'start', 'proof', 'probe']);
});

test('a crashed service is started once, even if two recipes describe it', async () => {
  web.crash();
  const other = { ...webSpec, name: 'web-hosts', id: 'web-hosts' };
  const change = { files: filesWith('first'), purpose: 'change', checkMs: 0 } as const;
  const { signal } = new AbortController();
  const calls = [webSpec, other].map((instance) => activate(services(instance), change, signal));
  const results = await host.finish(Promise.all(calls));
  expect(results.map(({ status }) => status)).toEqual(['active', 'active']);
  expect(host.ran).toEqual([`web -c ${CONFIG}`]);
});

describe('in a container', () => {
  const PID_FILE = '/run/web.pid';
  const advice = expect.stringContaining('shareProcessNamespace');
  const listenOutOfSight = (address = '0.0.0.0') =>
    host.hiddenListeners.push({ protocol: 'tcp', address, port: 8080, inode: 1 });
  beforeEach(() => {
    host.isContained = true;
  });

  test("a service isn't started if a process that can't be seen listens on a port", async () => {
    web.crash();
    listenOutOfSight();
    expect(await apply('second')).toMatchObject({ status: 'rejected', reason: advice, notified: false });
    expect(host.ran).toEqual([]);
  });

  test("a service isn't started if its PID belongs to an older process, which gets no signal", async () => {
    web.crash();
    const other = host.start('node', { startedAtMs: -1_000, onSignal: () => expect.unreachable() });
    host.texts.set(PID_FILE, `${other.pid}`);
    expect(await apply('second')).toMatchObject({ status: 'rejected', reason: advice });
    expect(host.ran).toEqual([]);
  });

  test("a PID file from before the container's start doesn't keep files from being written", async () => {
    web.crash();
    listenOutOfSight();
    host.ages.set(PID_FILE, 2 * 3_600_000);
    expect(await apply('second')).toMatchObject({ status: 'stopped', reason: advice });
  });

  test('a service that has crashed is started, also if a newer process has its PID', async () => {
    web.crash();
    listenOutOfSight('127.0.0.11');
    host.texts.set(PID_FILE, `${host.start('sh').pid}`);
    host.ages.set(PID_FILE, 1_000);
    expect(await apply('second')).toMatchObject({ status: 'active' });
  });

  test('a service that was seen running is started beside other containers', async () => {
    listenOutOfSight();
    await host.finish(services(spec).health());
    web.crash();
    expect(await apply('second')).toMatchObject({ status: 'active' });
  });

  test('with systemd, as in LXC, other mounts are those of a unit, and the service is started', async () => {
    host.systemd = true;
    Object.assign(web.main ?? {}, { hasOtherMounts: true });
    await host.finish(services(spec).health());
    web.crash();
    expect(await apply('second')).toMatchObject({ status: 'active' });
  });

  test('a service that was seen in another container is left to that container', async () => {
    Object.assign(web.main ?? {}, { hasOtherMounts: true });
    await host.finish(services(spec).health());
    web.crash();
    const reason = expect.stringContaining('has its own container');
    expect(await apply('second')).toMatchObject({ status: 'stopped', reason });
    expect(host.ran).toEqual([]);
  });
});
