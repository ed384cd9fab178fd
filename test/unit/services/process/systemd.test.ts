import { beforeEach, describe, expect, test } from 'vitest';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import { ADD_POLKIT_RULE } from '../../../support/messages.ts';
import { webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, setSpec, spec, web } from '../service-fixture.ts';

const SHOW = `systemctl show --property=${UNIT_PROPERTIES} -- web.service`;
const RESET = 'systemctl reset-failed -- web.service';
const RESTART = 'systemctl restart -- web.service';

const MASKED = 'LoadState=masked UnitFileState=masked';
const DISABLED = 'LoadState=loaded UnitFileState=disabled';

/** `properties`: what systemctl shows, separated by spaces. */
function setUnit(properties: string): void {
  host.commands.set(SHOW, () => ({ output: properties.replaceAll(' ', '\n') }));
}

/** The commands that have changed something. */
const actions = (): readonly string[] =>
  host.ran.filter((command) => !/^(systemctl show|journalctl) /.test(command));

beforeEach(() => {
  newHost();
  host.systemd = true;
  setSpec({ ...webSpec, unit: 'web.service' });
  host.commands.set(RESET, () => ({}));
  host.commands.set(RESTART, () => {
    web.main?.onSignal('SIGTERM');
    web.start();
    return {};
  });
});

describe('a service that has crashed', () => {
  beforeEach(() => web.crash());

  test.each([
    [`${MASKED} ActiveState=inactive`, 'masked'],
    [`${MASKED} ActiveState=failed`, 'masked'],
    ['LoadState=masked UnitFileState=masked-runtime ActiveState=failed', 'masked'],
    [`${DISABLED} ActiveState=failed`, 'failed and disabled'],
  ])("isn't started with %s", async (properties, state) => {
    setUnit(properties);
    const expected = { status: 'stopped', reason: expect.stringContaining(`web.service is ${state}`) };
    expect(await apply('second')).toMatchObject(expected);
    expect(await apply('second', { isRestarting: true })).toMatchObject(expected);
    expect(await apply('first', { purpose: 'rollback', isResumed: true })).toMatchObject(expected);
    expect(actions()).toEqual([]);
  });

  test('is started by a rollback if its unit is disabled, but not if it is masked', async () => {
    setUnit(`${MASKED} ActiveState=failed`);
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'stopped' });
    setUnit(`${DISABLED} ActiveState=failed`);
    expect(await apply('first', { purpose: 'rollback' })).toMatchObject({ status: 'active' });
    expect(actions()).toEqual([RESET, RESTART]);
  });

  test.each(['LoadState=bad-setting', 'LoadState=error', 'LoadState=loaded PIDFile=/run/web/other.pid'])(
    'is started only by its unit with %s',
    async (properties) => {
      setUnit(`${properties} ActiveState=failed`);
      await apply('second');
      expect(actions()).toEqual([RESET, RESTART]);
    },
  );
});

test.each(['active', 'inactive'])(
  'an exit at the reload is a rejection if systemd knows no main process, and the unit is then %s',
  async (state) => {
    setUnit('LoadState=loaded ActiveState=active MainPID=0');
    host.clock.schedule(50, () => setUnit(`LoadState=loaded ActiveState=${state} MainPID=0`));
    expect(await apply('deadly')).toMatchObject({ status: 'rejected' });
    const restored = await apply('first', { purpose: 'rollback' });
    expect([restored.status, restored.steps[0]?.type]).toEqual(['active', 'start']);
    expect(actions()).toEqual([RESET, RESTART]);
  },
);

test('a running service whose unit is masked is reloaded, but not stopped for a restart', async () => {
  setUnit(`${MASKED} ActiveState=active`);
  expect(await apply('second')).toMatchObject({ status: 'active' });
  setSpec({ ...spec, reload: 'restart' });
  expect(await apply('third')).toMatchObject({ status: 'rejected', notified: false });
  expect([web.loaded, actions()]).toEqual(['second', []]);
});

describe("systemd's start limit", () => {
  const COMMAND = 'web-script';

  beforeEach(() => {
    setUnit('LoadState=loaded ActiveState=active');
    setSpec({ ...spec, reload: { command: COMMAND }, proof: { type: 'exit' } });
    host.commands.set(COMMAND, () => ({}));
  });

  test.each(['change', 'rollback'] as const)(
    'is reset before each %s by a command that restarts the service, whatever its text',
    async (purpose) => {
      host.commands.set(COMMAND, () => {
        web.crash();
        web.start();
        return {};
      });
      await apply('second', { purpose });
      await apply('third', { purpose });
      expect(actions()).toEqual([RESET, COMMAND, RESET, COMMAND]);
    },
  );

  test('is reset only once for a process that its reloads keep', async () => {
    await apply('second');
    await apply('third');
    expect(actions()).toEqual([RESET, COMMAND, COMMAND]);
  });

  test("isn't reset for a process that was started long ago", async () => {
    await host.finish(new Promise<void>((resolve) => host.clock.schedule(3_600_000, resolve)));
    await apply('second');
    expect(actions()).toEqual([COMMAND]);
  });
});

test.each([
  ['by that unit if it was its main process', () => web.main?.pid, [RESET, RESTART]],
  ['by its start_cmd if the unit had only started it', () => 7, ['web -c /etc/web.conf']],
])("a service that ran in a unit which isn't configured is started %s", async (_how, mainPid, expected) => {
  setSpec(webSpec);
  host.texts.set(`/proc/${web.main?.pid}/cgroup`, '0::/system.slice/web.service\n');
  setUnit(`LoadState=loaded ActiveState=active MainPID=${mainPid()}`);
  await apply('second');
  web.crash();
  setUnit('LoadState=loaded ActiveState=failed');
  expect(await apply('third')).toMatchObject({ status: 'active' });
  expect(actions()).toEqual(expected);
});

describe('with a socket unit', () => {
  const setSocket = (properties: string): void => {
    host.commands.set('systemctl show --property=ActiveState,Result,Listen -- web.socket', () => ({
      output: `${properties.replaceAll(' ', '\n')}\nListen=[::]:80 (Stream)\n`,
    }));
  };

  test.each([
    ['ActiveState=active', 'active'],
    ['ActiveState=inactive', 'stopped'],
    ['ActiveState=failed Result=resources', 'stopped'],
  ])('an inactive service whose socket has %s is %s after a change', async (socket, status) => {
    web.main?.onSignal('SIGTERM');
    setUnit(`${DISABLED} ActiveState=inactive TriggeredBy=web.socket`);
    setSocket(socket);
    expect(await apply('second')).toMatchObject({ status });
  });

  test('a socket that has failed with its service is started with it', async () => {
    web.crash();
    setUnit(`${DISABLED} ActiveState=failed TriggeredBy=web.socket`);
    setSocket('ActiveState=failed Result=service-start-limit-hit');
    const [reset, restart] = ['reset-failed', 'restart'].map(
      (verb) => `systemctl ${verb} -- web.socket web.service`,
    );
    host.commands.set(reset ?? '', () => ({}));
    host.commands.set(restart ?? '', () => {
      web.start();
      return {};
    });
    expect(await apply('second')).toMatchObject({ status: 'active' });
    expect(actions()).toEqual([reset, restart]);
  });
});

test('a restart that systemd denies says what to do, and needs no reload after the rollback', async () => {
  setUnit('LoadState=loaded ActiveState=active');
  setSpec({ ...spec, reload: 'restart' });
  host.commands.set(RESTART, () => ({
    ok: false,
    exit: { type: 'exited', code: 1 },
    output: 'Failed to restart web.service: Access denied\n',
  }));
  expect(await apply('second')).toMatchObject({
    status: 'rejected',
    reason: expect.stringContaining(ADD_POLKIT_RULE),
    notified: false,
  });
});
