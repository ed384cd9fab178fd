import { beforeEach, expect, test, vi } from 'vitest';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { apply, host, newHost, services, setSpec, spec, web } from '../service-fixture.ts';

const WWW = { name: 'www', uid: 33, gid: 33, groups: [33], home: '/var/www' };
const COMMANDS: Partial<ServiceSpec> = {
  reload: { command: 'reload', asService: true },
  proof: { type: 'query', query: { command: 'query' }, changes: '\\d+', refused: undefined },
  compareCmd: 'compare',
};

beforeEach(() => {
  newHost();
  host.users.push(WWW);
  for (const name of ['reload', 'query', 'compare'])
    host.commands.set(name, () => ({ output: String(host.ran.length) }));
});

/** Applies a change, and returns the context of each command. */
async function contextsWith(more: Partial<ServiceSpec>) {
  setSpec({ ...spec, ...COMMANDS, ...more });
  const run = vi.spyOn(host, 'run');
  expect((await apply('second')).status).toBe('active');
  return Object.fromEntries(run.mock.calls.map(([command, { context }]) => [command, context]));
}

function runsAsWww(): void {
  const start = { ...WWW, hasChangedUser: false, mayBindLowPorts: false, environment: [] };
  Object.assign(web.main ?? {}, { start: { ...start, commandLine: 'web', directory: '/' } });
}

const AS_WWW = { credentials: { uid: 33 }, inheritsVariables: false };

test.each(['www', 'unit'])(
  'every command that parses the files has the account of check_user = %s',
  async (checkUser) => {
    if (checkUser === 'unit') runsAsWww();
    expect(await contextsWith({ checkUser })).toMatchObject({
      reload: AS_WWW,
      query: AS_WWW,
      compare: AS_WWW,
    });
  },
);

test('a command that keeps root can drop it, and has none of the variables of confetd or the service', async () => {
  const reload = { command: 'reload', asService: false };
  const contexts = await contextsWith({ checkUser: 'www', reload, compareAsService: false });
  for (const context of [contexts.reload, contexts.compare]) {
    expect(context).toMatchObject({ credentials: undefined, inheritsVariables: false });
    expect(context?.variables).toEqual({
      CONFETD_AS_SERVICE: 'setpriv --reuid=33 --regid=33 --groups=33 --',
    });
  }
});

test.each([
  [{ reload: { command: 'reload', asService: true } }, 'rejected'],
  [{ proof: COMMANDS.proof }, 'unverified'],
  [{ compareCmd: 'compare' }, 'unverified'],
])('no command runs if the account is unknown: %j', async (more, status) => {
  setSpec({ ...spec, ...more, checkUser: 'gone' } as ServiceSpec);
  expect(await apply('second')).toMatchObject({ status, reason: expect.stringContaining('the user gone') });
  expect(host.ran).toEqual([]);
});

test("root runs no check while systemd doesn't say how the unit is started", async () => {
  host.systemd = true;
  setSpec({ ...spec, unit: 'web.service' });
  await expect(services(spec).configuration?.checkContext('unit')).rejects.toThrow(
    "the account and the variables of web.service aren't known",
  );
});

test('a service without a unit keeps its account after a crash, for its check and its start', async () => {
  runsAsWww();
  await host.finish(services(spec).health());
  web.crash();
  expect(
    await host.finish(Promise.resolve(services(spec).configuration?.checkContext('unit'))),
  ).toMatchObject(AS_WWW);
  const launch = vi.spyOn(host, 'launch');
  expect((await apply('second')).status).toBe('active');
  expect(launch.mock.calls).toMatchObject([[spec.startCmd, AS_WWW]]);
});
