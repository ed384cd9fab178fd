import { expect, test } from 'vitest';
import { SimulatedHost } from '../../../simulated-host.ts';
import { DriverRig } from '../driver-rig.ts';

async function warningsOf(before: string, after: string): Promise<readonly string[]> {
  const host = new SimulatedHost();
  const main = host.start('haproxy', { title: 'haproxy -W -f /h.cfg' });
  host.texts.set('/h.cfg', after);
  const files = [{ dest: '/h.cfg', before: Buffer.from(before), after: Buffer.from(after) }];
  const { reloadWarnings = [] } = await host.finish(new DriverRig(host).analyze(files, main));
  return reloadWarnings.map(({ text }) => text);
}

function hashed(servers: readonly string[], line = ''): string {
  const lines = servers.map((server) => server.replace(/^\w+/, 'server $& 10.0.0.1:80'));
  return ['defaults', 'hash-type consistent', 'backend web', 'balance uri', line, ...lines, ''].join('\n');
}

test.each([
  ['a server moves', hashed(['a', 'b']), hashed(['b'])],
  ['the backend is new', 'defaults\n', hashed(['a', 'b'])],
])('consistent hashing by position is a warning if %s', async (_name, before, after) => {
  expect(await warningsOf(before, after)).toEqual([
    expect.stringContaining("backend 'web' hashes its servers by their position"),
  ]);
});

test.each([
  [['a', 'b'], ['a', 'b', 'c'], ''],
  [['a id 1', 'b id 2'], ['b id 2'], ''],
  [['a', 'b'], ['b'], 'default-server hash-key addr-port'],
  [['a', 'b'], ['b'], 'balance roundrobin'],
])('the other servers keep their clients from %j to %j with "%s"', async (before, after, line) => {
  expect(await warningsOf(hashed(before, line), hashed(after, line))).toEqual([]);
});

test('a reload with an ACME client is a warning', async () => {
  expect(await warningsOf('acme ca\n', 'acme ca\ndefaults\n')).toEqual([
    expect.stringContaining('only in memory'),
  ]);
});
