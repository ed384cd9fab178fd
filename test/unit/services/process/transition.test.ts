import { beforeEach, describe, expect, test } from 'vitest';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import { CONFIG, webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, services, setSpec, spec, steps, web } from '../service-fixture.ts';

beforeEach(newHost);

const health = () => host.finish(services(spec).health());

function stop(): void {
  web.crash();
  host.texts.delete('/run/web.pid');
}

describe('without systemd', () => {
  function beginStart(): number {
    stop();
    return host.start('web', { title: `web -c ${CONFIG}`, handlesSignalsAtMs: Number.POSITIVE_INFINITY }).pid;
  }

  test('a change waits for a start, and then reloads the process that is there', async () => {
    const starting = beginStart();
    host.clock.schedule(6_000, () => {
      host.kill(starting);
      web.start();
      web.load('first');
    });
    expect(await health()).toEqual({ status: 'unknown', reason: `its process ${starting} is starting` });
    expect([(await apply('new')).status, web.loaded]).toEqual(['active', 'new']);
  });

  test('the instance that is left is found after a newer one has taken the PID file and stopped', async () => {
    const first = web.main;
    Object.assign(first ?? {}, { title: `web -c ${CONFIG}` });
    web.start();
    await apply('new');
    stop();
    expect(await health()).toMatchObject({ status: 'running', reason: `process ${first?.pid}` });
  });

  test('a stop just after the PID file was read is no crash', async () => {
    const find = host.processes.find.bind(host.processes);
    host.processes.find = (pid) => {
      stop();
      return find(pid);
    };
    expect((await health()).status).toBe('stopped');
  });

  test('a start that never ends is no rejection, and leaves the file not in effect', async () => {
    const starting = beginStart();
    const result = await apply('new');
    expect(result.status).toBe('stopped');
    expect(result.notInEffect?.get(CONFIG)).toMatchObject({
      cause: 'transition',
      reason: expect.stringContaining(`hasn't settled after 10 s: its process ${starting} is starting`),
    });
  });
});

describe('an end while the health is monitored', () => {
  let status: number;
  const at = (ms: number, action: () => void) => host.clock.schedule(ms, action);
  const monitored = () => apply('new', { healthyForMs: 15_000 });

  beforeEach(() => {
    status = 200;
    host.pages.set('http://web/', () => ({ status }));
    setSpec({
      ...spec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 3_000 },
    });
  });

  test('is a clean stop if the probe has failed only for a moment before it', async () => {
    at(1_000, () => (status = 500));
    at(2_500, () => (status = 200));
    at(8_000, stop);
    expect(await monitored()).toMatchObject({ status: 'stopped', stop: 'clean' });
  });

  test('is unclear if the service has no PID file to show a crash', async () => {
    Object.assign(web.main ?? {}, { title: `web -c ${CONFIG}` });
    host.texts.delete('/run/web.pid');
    at(3_000, () => web.crash());
    expect(await monitored()).toMatchObject({ status: 'stopped', stop: 'unclear' });
  });

  test('is a rejection if it is a crash', async () => {
    at(3_000, () => web.crash());
    expect((await monitored()).status).toBe('rejected');
  });

  test('is none if the service was down before the change', async () => {
    stop();
    expect(await monitored()).not.toHaveProperty('stop');
  });
});

describe('with systemd', () => {
  let unit: Record<string, string | number>;
  const at = (ms: number, action: () => void) => host.clock.schedule(ms, action);

  beforeEach(() => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service' });
    unit = { LoadState: 'loaded', ActiveState: 'active', NRestarts: 0 };
    host.commands.set(`systemctl show --property=${UNIT_PROPERTIES} -- web.service`, () => ({
      output: Object.entries(unit)
        .map(([name, value]) => `${name}=${value}\n`)
        .join(''),
    }));
  });

  /** Somebody stops the service while it is reloading. The unit is then in the state `end`, unless it is started. */
  function stopDuringReload(end: typeof unit | 'start'): void {
    at(20, () => {
      stop();
      web.main = undefined;
      unit.ActiveState = 'deactivating';
    });
    at(2_000, () => {
      if (end === 'start') web.start();
      Object.assign(unit, end === 'start' ? { ActiveState: 'active' } : end);
    });
  }

  test('a reload follows the end of a start', async () => {
    unit.ActiveState = 'activating';
    at(5_000, () => {
      expect(web.loaded).toBe('first');
      unit.ActiveState = 'active';
    });
    expect([(await apply('new')).status, web.loaded]).toEqual(['active', 'new']);
    expect(host.clock.monotonicMs()).toBeGreaterThan(5_000);
  });

  test('a restart during the proof has the change proven again', async () => {
    stopDuringReload('start');
    const result = await apply('new');
    expect(result).toMatchObject({ status: 'active', process: `${web.main?.pid} ${web.main?.started}` });
    expect(steps(result).filter((step) => step.includes('SIGHUP'))).toHaveLength(2);
  });

  test.each([
    ['ends cleanly', { ActiveState: 'inactive' }],
    [
      'times out',
      {
        ActiveState: 'failed',
        Result: 'timeout',
        InactiveExitTimestampMonotonic: 1,
        ActiveEnterTimestampMonotonic: 2,
      },
    ],
  ])('a stop during the proof that %s leaves the service stopped', async (_name, end) => {
    unit.MainPID = web.main?.pid ?? 0;
    stopDuringReload({ ...end, MainPID: 0 });
    expect((await apply('new')).status).toBe('stopped');
    expect((await apply('next')).status).toBe('stopped');
  });

  test.each([
    ['fails', { Result: 'exit-code' }],
    ['times out', { Result: 'timeout', InactiveExitTimestampMonotonic: 3, ActiveEnterTimestampMonotonic: 2 }],
  ])('a start that %s with the new file is a rejection', async (_name, end) => {
    stopDuringReload({ ActiveState: 'failed', ...end });
    expect((await apply('new')).status).toBe('rejected');
  });

  test("a restart while the health is monitored doesn't excuse a later failure of the probe", async () => {
    let status = 200;
    host.pages.set('http://web/', () => ({ status }));
    setSpec({ ...spec, probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 500 } });
    at(2_500, () => {
      stop();
      web.start();
    });
    at(6_000, () => {
      status = 500;
    });
    expect((await apply('new', { healthyForMs: 15_000 })).status).toBe('rejected');
  });

  test.each([
    ['after', 2_500, 'clean'],
    ['before', 1_000, 'unclear'],
  ])('a stop is judged by a probe that begins to fail %s it', async (_name, failsAtMs, verdict) => {
    let status = 200;
    host.pages.set('http://web/', () => ({ status }));
    setSpec({
      ...spec,
      probe: { http: 'http://web/', tcp: undefined, command: undefined, timeoutMs: 3_000 },
    });
    unit.MainPID = web.main?.pid ?? 0;
    at(failsAtMs, () => (status = 500));
    at(2_499, () => {
      stop();
      Object.assign(unit, { ActiveState: 'inactive', MainPID: 0 });
    });
    expect(await apply('new', { healthyForMs: 15_000 })).toMatchObject({ status: 'stopped', stop: verdict });
  });

  test('a command that replaces the main process is run once, although the old one stays', async () => {
    setSpec({ ...spec, reload: { command: ['replace'] } });
    host.commands.set('replace', () => web.start());
    expect([(await apply('new')).status, host.ran.filter((command) => command === 'replace').length]).toEqual(
      ['active', 1],
    );
  });

  test('a crash that systemd makes up for is a rejection', async () => {
    at(1_000, () => {
      host.texts.set(CONFIG, 'first');
      web.start();
      Object.assign(unit, { ActiveState: 'active', SubState: 'running', NRestarts: 1 });
    });
    at(50, () => Object.assign(unit, { ActiveState: 'activating', SubState: 'auto-restart' }));
    expect((await apply('deadly')).status).toBe('rejected');
  });

  test('a unit that may be waiting for confetd before its start counts as stopped', async () => {
    stop();
    Object.assign(unit, {
      ActiveState: 'activating',
      SubState: 'start-pre',
      ControlPID: host.start('confetctl').pid,
    });
    setSpec({ ...spec, reloadTimeoutMs: 60_000 });
    expect(await apply('new')).toMatchObject({ status: 'stopped', notInEffect: new Map() });
    expect(host.clock.monotonicMs()).toBeLessThan(11_000);
  });

  test("confetd doesn't wait for a unit that has started it", async () => {
    stop();
    Object.assign(unit, { ActiveState: 'activating', SubState: 'start-pre' });
    host.texts.set('/proc/self/cgroup', '0::/system.slice/web.service\n');
    expect((await apply('new')).status).toBe('stopped');
    expect(host.clock.monotonicMs()).toBe(0);
  });
});
