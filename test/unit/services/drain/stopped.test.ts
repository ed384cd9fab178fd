import { expect, test } from 'vitest';
import { whyNotStopped } from '../../../../src/services/drain/stopped.ts';
import type { ProcessLookup } from '../../../../src/services/process/find.ts';
import type { Unit } from '../../../../src/services/process/systemd.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { SimulatedHost } from '../simulated-host.ts';

const SPEC = {
  name: 'web',
  programs: ['web'],
  config: '/a.cfg',
  startCmd: 'web -f /a.cfg',
} as unknown as ServiceSpec;
const UNIT: Unit = { name: 'web.service', state: 'inactive', mainPid: undefined, disabledAs: undefined };

function notRunning(unit: Partial<Unit> = {}): ProcessLookup {
  return { state: 'stopped', reason: 'no PID file', unit: { ...UNIT, ...unit }, exitedPid: undefined };
}

const look = (host: SimulatedHost, lookup = notRunning(), wasSeen = true) =>
  whyNotStopped({ spec: SPEC, lookup, wasSeen }, ['/a.cfg'], host);

test.each<[string, ProcessLookup, string | undefined]>([
  ['is stopped', notRunning(), undefined],
  ['has failed', notRunning({ state: 'failed' }), undefined],
  ['is about to be restarted', notRunning({ state: 'activating' }), 'systemd may start web.service again'],
  [
    'is started on demand',
    notRunning({ sockets: [{ name: 'web.socket', ports: [80], hasFailed: false }] }),
    'systemd may start web.service again',
  ],
  ['is active without a known process', { state: 'oneshot', unit: UNIT }, 'web.service is active'],
  ["can't be identified", { state: 'unknown', reason: 'two masters' }, 'web may be running: two masters'],
])('a unit that %s', async (_what, lookup, expected) => {
  expect(await look(new SimulatedHost(), lookup)).toBe(expected);
});

test("a worker without its master counts, but another instance doesn't", async () => {
  const host = new SimulatedHost();
  host.start('web', { pid: 800, title: 'web -f /other.cfg' });
  expect(await look(host)).toBeUndefined();
  host.start('web', { pid: 900, title: 'web: worker process' });
  expect(await look(host)).toContain('still has process 900');
});

test('a process in a container that may read the files counts', async () => {
  const host = new SimulatedHost();
  host.start('web', { pid: 900, pids: [900, 1], title: 'web -f /inside.cfg' });
  expect(await look(host, notRunning(), false)).toContain('process 900 (web) runs in a container');
});
