import { beforeEach, describe, expect, test } from 'vitest';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import { webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, services, setSpec, spec, steps, web } from '../service-fixture.ts';

beforeEach(newHost);

const health = () => host.finish(services(spec).health());
const status = async () => (await health()).status;
const pass = (ms: number) => host.finish(sleep(host.clock, ms));

function replaceMain(): void {
  web.crash();
  web.start();
}

test('a service is running, has crashed or was stopped', async () => {
  expect(await health()).toEqual({
    main: { process: `${web.main?.pid} ${web.main?.started}`, startedAt: host.clock.wallMs() },
    status: 'running',
    reason: `process ${web.main?.pid}`,
    generation: expect.any(String),
  });
  web.crash();
  expect(await health()).toEqual({ status: 'crashed', reason: expect.stringContaining("doesn't exist") });
  web.start();
  expect(await status()).toBe('running');
  web.main?.onSignal('SIGTERM');
  expect(await status()).toBe('stopped');
  host.hasProc = false;
  expect(await status()).toBe('unknown');
  expect(host.ran).toEqual([]);
});

test('a service that a change has left without a process has crashed, even without a PID file', async () => {
  setSpec({ ...webSpec, reload: 'restart' });
  await apply('deadly');
  expect(await status()).toBe('crashed');
});

test("the health doesn't wait for a change", async () => {
  const service = services(spec);
  let duringChange: number | undefined;
  host.clock.schedule(
    1_000,
    () => void service.health().then(() => (duringChange = host.clock.monotonicMs())),
  );
  await apply('broken');
  expect(duringChange).toBeLessThan(host.clock.monotonicMs() - 1_000);
});

describe('without systemd', () => {
  async function replaceRepeatedly(times: number, intervalMs: number): Promise<readonly string[]> {
    const seen = [await status()];
    for (let time = 0; time < times; time++) {
      await pass(intervalMs);
      replaceMain();
      seen.push(await status());
    }
    return seen;
  }

  test('a main process that keeps being replaced is a crash loop, until one is stable', async () => {
    expect(await replaceRepeatedly(3, 2_000)).toEqual(['running', 'running', 'running', 'crashed']);
    await pass(9_000);
    expect(await status()).toBe('crashed');
    await pass(1_000);
    expect(await status()).toBe('running');
  });

  test("occasional restarts, binary upgrades and confetd's own restarts are no crash loop", async () => {
    expect(await replaceRepeatedly(4, 60_000)).not.toContain('crashed');
    for (let upgrade = 0; upgrade < 4; upgrade++) {
      web.start();
      expect(await status()).toBe('running');
    }
    setSpec({ ...webSpec, reload: 'restart' });
    for (let change = 0; change < 4; change++) {
      await apply(`change ${change}`);
      expect(await status()).toBe('running');
    }
  });

  test("a process that is only guessed to be the service isn't terminated for a crash loop", async () => {
    setSpec({ ...webSpec, pidFile: undefined, logFile: undefined });
    expect((await replaceRepeatedly(3, 2_000)).at(-1)).toBe('crashed');
    expect(steps(await apply('second'))[0]).toContain('SIGHUP');
  });

  test('a change during a crash loop restarts the service', async () => {
    await replaceRepeatedly(3, 2_000);
    const doomed = web.main?.pid ?? 0;
    host.clock.schedule(200, () => host.kill(doomed));
    const result = await apply('corrected');
    expect(result.status).toBe('active');
    expect(steps(result)[0]).toBe(`+ reload: SIGTERM to web (process ${doomed})`);
    expect([web.loaded, await status()]).toEqual(['corrected', 'running']);
    expect(steps(await apply('next'))[0]).toContain('SIGHUP');
  });
});

describe('with systemd', () => {
  const SHOW = `systemctl show --property=${UNIT_PROPERTIES} -- web.service`;
  let unit: Record<string, string | number>;
  beforeEach(() => {
    host.systemd = true;
    setSpec({ ...webSpec, unit: 'web.service' });
    unit = { LoadState: 'loaded', ActiveState: 'active', NRestarts: 0 };
    host.commands.set(SHOW, () => ({
      output: Object.entries(unit)
        .map((entry) => entry.join('='))
        .join('\n'),
    }));
    host.commands.set('systemctl reset-failed -- web.service', () => {
      unit.NRestarts = 0;
      return {};
    });
    host.commands.set('systemctl restart -- web.service', () => {
      replaceMain();
      return {};
    });
  });

  test('a rising count of restarts is a crash loop, and deliberate restarts are none', async () => {
    for (let restart = 0; restart < 4; restart++) {
      replaceMain();
      expect(await status()).toBe('running');
    }
    replaceMain();
    unit.NRestarts = 1;
    expect(await health()).toMatchObject({
      status: 'crashed',
      reason: 'it has crashed, and systemd has restarted it once',
      generation: expect.any(String),
    });
    await pass(10_000);
    expect(await status()).toBe('running');
    // A binary upgrade doesn't reset the count.
    replaceMain();
    expect(await status()).toBe('running');
  });

  test.each([
    [{ ActiveState: 'activating', SubState: 'auto-restart' }, 'crashed'],
    [{ ActiveState: 'activating', SubState: 'start-pre' }, 'unknown'],
    [{ ActiveState: 'failed' }, 'crashed'],
    [{ ActiveState: 'failed', UnitFileState: 'disabled' }, 'stopped'],
    [{ ActiveState: 'inactive' }, 'stopped'],
  ])('a unit without a process and with %o is %s', async (properties, expected) => {
    web.crash();
    Object.assign(unit, properties);
    expect(await status()).toBe(expected);
  });

  test('a process that exits just after systemd has named it has crashed', async () => {
    const outdated = [`LoadState=loaded\nActiveState=active\nMainPID=${web.main?.pid}`];
    web.crash();
    host.commands.set(SHOW, () => ({ output: outdated.pop() ?? 'LoadState=loaded\nActiveState=failed' }));
    expect(await status()).toBe('crashed');
  });

  test("the restarts of a failed unit don't count for a process that was started by hand", async () => {
    Object.assign(unit, { ActiveState: 'failed', NRestarts: 5 });
    expect(await status()).toBe('running');
  });

  test('systemd is asked once for each main process', async () => {
    setSpec({ ...spec, pidFile: undefined });
    unit.MainPID = web.main?.pid ?? 0;
    await health();
    host.ran.length = 0;
    expect([await status(), host.ran]).toEqual(['running', []]);
  });

  test("a crash loop that began before confetd's start is ended by a restart with the new files", async () => {
    unit.NRestarts = 18;
    const result = await apply('corrected');
    expect(result.status).toBe('active');
    expect(steps(result)[0]).toBe('+ start: systemctl restart -- web.service: exit 0');
    expect([web.loaded, await status()]).toEqual(['corrected', 'running']);
  });

  test('a process that exits right after the reload of its unit is not taken for a hidden one', async () => {
    const outdated = [`LoadState=loaded\nActiveState=active\nMainPID=${web.main?.pid}`];
    web.crash();
    setSpec({ ...spec, reload: { command: 'sudo reload' } });
    host.commands.set('sudo reload', () => {
      host.commands.set(SHOW, () => ({ output: outdated.pop() ?? 'LoadState=loaded\nActiveState=failed' }));
      return {};
    });
    expect(await apply('second')).toMatchObject({ status: 'rejected', reason: 'web.service is failed' });
  });

  test('a change is unverified if /proc hides the process of the unit', async () => {
    setSpec({ ...spec, reload: { command: 'sudo reload' } });
    host.commands.set('sudo reload', () => ({}));
    unit.MainPID = web.main?.pid ?? 0;
    web.crash();
    expect(await apply('second')).toMatchObject({
      status: 'unverified',
      reason: expect.stringContaining('run confetd as root'),
    });
  });
});
