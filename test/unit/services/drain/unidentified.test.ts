import { expect, test } from 'vitest';
import { findUnidentified } from '../../../../src/services/drain/unidentified.ts';
import type { ServiceSpec } from '../../../../src/services/types.ts';
import { SimulatedHost } from '../simulated-host.ts';

const SPEC = {
  name: 'web',
  programs: ['web'],
  config: '/a.cfg',
  startCmd: 'web -f /a.cfg',
} as unknown as ServiceSpec;
const OWN_ROOT = '1 0 0:50 / / rw - overlay overlay rw\n';

/** The host has the file /etc/web/a.conf, where /etc/web links to a directory on a second disk. */
async function mayBeService(mounts: string | undefined, { wasSeen = false, pids = [900, 1] } = {}) {
  const host = new SimulatedHost();
  host.start('web', { pid: 900, pids, title: 'web -f /inside.cfg' });
  host.texts.set('/proc/self/mountinfo', '1 0 8:1 / / rw\n2 1 8:2 /data /srv rw\n');
  if (mounts !== undefined) host.texts.set('/proc/900/mountinfo', mounts);
  host.files.linkTarget = async (path) => (path === '/etc/web' ? '../srv/my web' : undefined);
  const service = { spec: SPEC, wasSeen, own: [], dests: ['/etc/web/a.conf'] };
  return (await findUnidentified(service, [{ host: '127.0.0.1', port: 80 }], host)) !== undefined;
}

test.each([
  ['8:2 /data/my\\040web /conf', true],
  ['8:2 / /all', true],
  ['8:2 /data/my\\040web/a.conf//deleted /a.conf', true],
  ['8:2 /data/my\\040web/other.conf /a.conf', false],
  ['8:2 /data/other /conf', false],
  ['8:1 /data /conf', false],
])('a container with the mount %s may be the service: %s', async (mount, expected) => {
  expect(await mayBeService(`${OWN_ROOT}2 1 ${mount} rw\n`)).toBe(expected);
});

test("a container whose mounts can't be read may be the service", async () => {
  expect(await mayBeService(undefined)).toBe(true);
});

test('other options rule a process out only on the host, or if the settings have found the service before', async () => {
  const mounts = '1 0 8:2 / / rw\n';
  expect(await mayBeService(mounts, { wasSeen: true })).toBe(false);
  expect(await mayBeService(mounts, { pids: [900] })).toBe(false);
});
