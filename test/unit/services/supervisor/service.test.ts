import { describe, expect, test } from 'vitest';
import { withSupervisedCommand } from '../../../../src/render/confdir/exec.ts';
import type { Resource } from '../../../../src/render/confdir/types.ts';
import type { OperatingSystem } from '../../../../src/services/os/operating-system.ts';
import type { ProgramState } from '../../../../src/services/os/supervised-program.ts';
import { createServices } from '../../../../src/services/services.ts';
import { EXEC_DEFAULTS, type ExecSettings } from '../../../../src/services/supervisor/settings.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { PROBE_STILL_FAILS } from '../../../support/messages.ts';
import { ANY, lastLineOf, rejectedBy } from '../../../support/reasons.ts';
import { Rig, resource, sourceOf } from '../../render/scenarios/support/rig.ts';

const DEFAULTS = { minReloadIntervalMs: undefined };
const probe = { tcp: 'a:1', http: undefined, command: undefined, timeoutMs: 500 };

/** A renderer with the files x and y, whose command exits if it finds `bad` in x, and fails its probe with `ill`. Its host has no /proc. */
async function supervised(settings: Partial<ExecSettings> = {}, y: Partial<Resource> = {}, isIll = false) {
  let state: ProgramState = { is: 'stopped' };
  const loads: string[] = [];
  const load = async (how: string): Promise<void> => {
    loads.push(`${how} ${rig.out('x')} ${rig.out('y')}`);
    state = rig.out('x') === 'bad' ? { is: 'exited', pid: 7, reason: 'exit 1' } : { is: 'running', pid: 7 };
  };
  // The time for which the command is monitored passes at once.
  const clock = new ManualClock();
  const schedule = clock.schedule.bind(clock);
  clock.schedule = (ms, task) => {
    if (ms < 1_000) setImmediate(() => clock.advance(ms));
    return schedule(ms, task);
  };
  const host = {
    clock,
    sockets: {
      connect: async () => {
        if (loads.at(-1)?.includes('ill') ?? isIll) throw new Error('refused');
      },
    },
    processes: { find: async () => undefined },
    supervised: { state: async () => state, restart: () => load('restart'), signal: load },
  } as unknown as OperatingSystem;
  const rig = new Rig({
    source: sourceOf({ '/x': '1', '/y': '1' }),
    deps: { services: createServices(host) },
    options: { startsCommand: true },
  });
  const { resources } = withSupervisedCommand(
    {
      resources: [resource('x', DEFAULTS), resource('y', { ...DEFAULTS, ...y })],
      hooks: [],
      problems: [],
    },
    { ...EXEC_DEFAULTS, command: 'app', ...settings },
  );
  await rig
    .template('x', '$/x')
    .template('y', '$/y')
    .start(...resources);
  state = { is: 'running', pid: 7 };
  return { rig, loads };
}

describe('the supervised command as a service', () => {
  test('gets its first files without a splay or a warning', async () => {
    const { rig, loads } = await supervised({ splayMs: 60_000 });
    expect([rig.out('x'), loads]).toEqual(['1', []]);
    expect(rig.log.filter((line) => line.includes('supervised'))).toEqual([]);
  });

  test('is restarted once for a transaction, and at most once a second', async () => {
    const { rig, loads } = await supervised();
    await rig.put({ '/x': '2', '/y': '2' });
    await rig.put({ '/x': '3' });
    await rig.put({ '/x': '4' });
    expect([rig.status('x').state, loads]).toEqual(['pending', ['restart 2 2']]);
    await rig.advance(1_000);
    expect(loads).toEqual(['restart 2 2', 'restart 4 2']);
    expect(rig.status('x')).toMatchObject({ state: 'up_to_date', warning: '' });
  });

  test('is signalled after its splay, which proves nothing', async () => {
    const { rig, loads } = await supervised({ reloadSignal: 'SIGHUP', splayMs: 10_000 });
    await rig.put({ '/x': '2' });
    expect(loads).toEqual([]);
    await rig.advance(10_000);
    expect(loads).toEqual(['SIGHUP 2 1']);
    expect(rig.status('x')).toMatchObject({
      state: 'up_to_date',
      warning: expect.stringContaining('no proof'),
    });
  });

  test.each([
    [undefined, 'restart'],
    ['SIGHUP', 'SIGHUP'],
  ] as const)(
    'is started with the previous file if it exits: reload_signal %s',
    async (reloadSignal, how) => {
      const { rig, loads } = await supervised({ reloadSignal });
      await rig.put({ '/x': 'bad' });
      expect(loads).toEqual([`${how} bad 1`, 'restart 1 1']);
      expect(rig.status('x')).toMatchObject({
        state: 'failed',
        lastError: expect.stringContaining('exit 1'),
      });
    },
  );

  test('gets the previous file back if its probe fails', async () => {
    const { rig, loads } = await supervised({ probe });
    await rig.put({ '/x': 'ill' });
    expect(loads).toEqual(['restart ill 1', 'restart 1 1']);
    expect(rig.status('x').lastError).toContain('the probe failed: a:1: refused');
    expect(rig.status('x').lastError).toContain(lastLineOf({ ...rejectedBy(ANY), staysOut: true }));
  });

  test('keeps the new file, with a warning, if its probe has failed before', async () => {
    const { rig, loads } = await supervised({ probe }, {}, true);
    await rig.put({ '/x': 'ill' });
    expect(loads).toEqual(['restart ill 1']);
    expect(rig.status('x').warning).toContain(PROBE_STILL_FAILS);
  });

  test('is left alone for a file with a reload_cmd, and with reload_signal = "none"', async () => {
    const own = await supervised({}, { reloadCmd: 'reload' });
    await own.rig.advance(1_000);
    await own.rig.put({ '/y': '2' });
    expect([own.rig.commands, own.loads]).toEqual([['reload', 'reload'], []]);
    const none = await supervised({ reloadSignal: 'none' });
    await none.rig.put({ '/x': '2' });
    expect([none.rig.out('x'), none.loads]).toEqual(['2', []]);
  });
});

describe('a SIGHUP to confetd', () => {
  const hangUp = async (rig: Rig, meanwhile?: () => Promise<unknown>): Promise<void> => {
    await rig.advance(1_000);
    const begin = await rig.renderer.controls.signalSupervised();
    await meanwhile?.();
    begin();
    await rig.renderer.idle();
  };

  test('reloads the command once, also together with a change', async () => {
    const { rig, loads } = await supervised({ reloadSignal: 'SIGUSR1' });
    await hangUp(rig);
    await hangUp(rig, () => rig.put({ '/x': '2' }));
    await rig.advance(60_000);
    expect(loads).toEqual(['SIGUSR1 1 1', 'SIGUSR1 2 1']);
  });

  test.each([
    ['the next retry', (rig: Rig) => rig.advance(60_000)],
    ['another SIGHUP, before that retry', hangUp],
  ])('is followed up after a failed check by %s', async (_name, followUp) => {
    const { rig, loads } = await supervised({ reloadSignal: 'SIGUSR1' }, { verifyCmd: 'verify' });
    rig.onRun = () => 1;
    await hangUp(rig);
    // These retries fail too, so that the backoff grows beyond the second that `hangUp` lets pass.
    for (let retry = 0; retry < 4; retry++) await rig.advance(60_000);
    expect(loads).toEqual([]);

    rig.onRun = () => 0;
    await followUp(rig);
    expect(loads).toEqual(['SIGUSR1 1 1']);
    await rig.advance(60_000);
    expect(loads).toEqual(['SIGUSR1 1 1']);
  });

  test("doesn't try a rejected content again", async () => {
    const { rig, loads } = await supervised({ reloadSignal: 'SIGUSR1', probe });
    await rig.put({ '/x': 'ill' });
    await hangUp(rig);
    expect(loads).toEqual(['SIGUSR1 ill 1', 'SIGUSR1 1 1', 'SIGUSR1 1 1']);
    expect(rig.status('x').state).toBe('failed');
  });

  test('leaves a command alone that can only be restarted, or has a paused file', async () => {
    const restarted = await supervised();
    const paused = await supervised({ reloadSignal: 'SIGUSR1' });
    await paused.rig.renderer.controls.pause('/out/y', 0);
    for (const { rig, loads } of [restarted, paused]) {
      await hangUp(rig);
      await rig.advance(60_000);
      expect(loads).toEqual([]);
    }
  });
});
