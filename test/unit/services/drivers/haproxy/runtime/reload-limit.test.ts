import { expect, test } from 'vitest';
import { SimulatedHost } from '../../../simulated-host.ts';
import { DriverRig } from '../driver-rig.ts';

/** The warnings for a reload of an HAProxy whose oldest worker has outlived some reloads. */
async function warnings(version: string, reloads: number, global = '') {
  const host = new SimulatedHost();
  const main = host.start('haproxy', { title: 'haproxy -W -S /master -f /haproxy.cfg' });
  for (let count = 0; count < 3; count++) host.start('haproxy', { parent: main.pid });
  const row = (pid: number, type: string, count: number) =>
    `${pid}  ${type}  ${count}  0d00h00m01s  ${version}\n`;
  const list = `${row(main.pid, 'master', 99)}# workers\n${row(9, 'worker', 0)}# old workers\n${row(8, 'worker', 1)}${row(7, 'worker', reloads)}`;
  host.unixSockets.set('/master', () => list);
  const [before, after] = [Buffer.from('global\n'), Buffer.from(`global\n maxconn 9\n${global}\n`)];
  host.texts.set('/haproxy.cfg', before.toString());
  const files = [{ dest: '/haproxy.cfg', before, after }];
  return (await host.finish(new DriverRig(host).analyze(files, main))).reloadWarnings ?? [];
}

test.each([
  ['3.4.7', 39, '', undefined],
  ['3.4.7', 40, '', 'worker 7 still has connections, and 10 more reloads close them'],
  ['3.4.7', 49, '', 'the next reload closes them'],
  ['3.4.7', 50, '', 'this reload closes them'],
  ['3.4.7', 50, 'mworker-max-reloads 1000', undefined],
  ['3.2.26', 50, '', undefined],
  ['2.6.12', 2, 'mworker-max-reloads 3', 'set mworker-max-reloads above 3'],
])('HAProxy %s after %d reloads, with %j', async (version, reloads, global, expected) => {
  const texts = (await warnings(version, reloads, global)).map(({ text }) => text);
  expect(texts).toEqual(expected === undefined ? [] : [expect.stringContaining(expected)]);
});

test('the warning is new three times for a worker', async () => {
  const found = await Promise.all([40, 45, 48, 49, 50].map((reloads) => warnings('3.4.7', reloads)));
  expect(new Set(found.map(([warning]) => warning?.fingerprint)).size).toBe(3);
});
