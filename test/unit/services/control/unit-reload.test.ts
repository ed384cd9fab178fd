import { beforeEach, expect, test } from 'vitest';
import { SETTINGS_PROPERTIES } from '../../../../src/services/check/unit-settings.ts';
import { UNIT_PROPERTIES } from '../../../../src/services/process/systemd.ts';
import { webSpec } from '../fake-web-server.ts';
import { apply, host, newHost, setSpec, spec, web } from '../service-fixture.ts';

const RELOAD = 'systemctl reload --job-mode=ignore-dependencies -- web.service';
const PACKAGED = '/usr/lib/systemd/system/web.service';
const COPY = '/etc/systemd/system/web.service';
const DROP_IN = `${COPY}.d/override.conf`;
const CHANGED = { [DROP_IN]: 'ExecReload=/bin/save' };

function setUnit(files: Readonly<Record<string, string>>, command = '/bin/save', more = ''): void {
  for (const [path, text] of Object.entries(files)) host.texts.set(path, `[Service]\n${text}\n`);
  const output = `LoadState=loaded
ActiveState=active
MainPID=${web.main?.pid}
ExecReload={ argv[]=${command} ; ignore_errors=no }
${more}
FragmentPath=${COPY in files ? COPY : PACKAGED}
DropInPaths=${DROP_IN in files ? DROP_IN : ''}`;
  for (const properties of [UNIT_PROPERTIES, SETTINGS_PROPERTIES])
    host.commands.set(`systemctl show --property=${properties} -- web.service`, () => ({ output }));
}

async function reloadCommands(): Promise<readonly string[]> {
  expect(await apply('second')).toMatchObject({ status: 'active' });
  return host.ran.filter((command) => command.includes(' reload'));
}

beforeEach(() => {
  newHost();
  host.systemd = true;
  host.texts.set(PACKAGED, 'ExecReload=/bin/web reload');
  setSpec({ ...webSpec, unit: 'web.service' });
  for (const command of [RELOAD, 'web reload'])
    host.commands.set(command, () => {
      web.main?.onSignal('SIGHUP');
      return {};
    });
});

test.each([
  [{}, []],
  [{ [DROP_IN]: 'LimitNOFILE=9000\n# ExecReload=/bin/save' }, []],
  [{ [COPY]: 'Nice=1\nExecReload=/bin/web reload' }, []],
  [{ [COPY]: 'ExecReload=/bin/save' }, [RELOAD]],
  [CHANGED, [RELOAD]],
])('only a changed ExecReload= takes the place of the signal: %j', async (files, expected) => {
  setUnit(files);
  expect(await reloadCommands()).toEqual(expected);
});

test("a unit that only sends a signal isn't needed", async () => {
  setUnit(CHANGED, '/bin/kill -HUP $MAINPID');
  expect(await reloadCommands()).toEqual([]);
});

test('ExecReloadPost= runs, even if ExecReload= only sends a signal', async () => {
  const post = 'ExecReloadPost={ argv[]=/bin/warm ; ignore_errors=no }';
  setUnit({ [DROP_IN]: 'ExecReloadPost=/bin/warm' }, '/bin/kill -HUP $MAINPID', post);
  expect(await reloadCommands()).toEqual([RELOAD]);
});

test("a one-shot that the unit runs doesn't wait for the unit", async () => {
  setUnit(CHANGED);
  host.texts.set('/proc/self/cgroup', '0::/system.slice/web.service\n');
  expect(await reloadCommands()).toEqual([]);
});

test.each([
  [{}, [RELOAD]],
  [{ proof: { type: 'exit' } } as const, [RELOAD, 'web reload']],
  [{ hasOwnReload: true }, ['web reload']],
])("a reload command runs if the proof needs it, or if it is the resource's: %j", async (more, expected) => {
  setSpec({ ...spec, reload: { command: 'web reload' }, ...more });
  setUnit(CHANGED);
  expect(await reloadCommands()).toEqual(expected);
});

test("a failure of the unit's reload rejects the change", async () => {
  setUnit(CHANGED);
  host.commands.set(RELOAD, () => ({ ok: false, exit: { type: 'exited', code: 1 } }));
  expect(await apply('second')).toMatchObject({ status: 'rejected' });
  expect(web.loaded).toBe('first');
});
