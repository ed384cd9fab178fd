import { expect, test } from 'vitest';
import { formatServerAddress } from '../../../../src/lib/address.ts';
import { identify } from '../../../../src/services/drain/identify.ts';
import { Resolver } from '../../../../src/services/drain/targets.ts';
import type { ListedServer } from '../../../../src/services/drain/types.ts';
import { SimulatedHost } from '../simulated-host.ts';

/** This host resolves only `web1`, to 10.0.0.2. */
async function identified(
  name: string,
  servers: readonly ListedServer[],
  hasAllResolved = true,
  isRunning = true,
) {
  const host = new SimulatedHost();
  host.sockets.resolve = async (asked) => (asked === 'web1' ? ['10.0.0.2'] : []);
  const resolver = new Resolver(host);
  const deps = { resolver, clock: host.clock, lookups: await resolver.lookUp([name]) };
  const list = { servers, hasAllResolved, isRunning };
  const found = await identify([{ host: name, port: 80 }], list, deps, new AbortController().signal);
  const doubts = [...found.unlisted.map(() => 'unlisted'), ...found.unconfirmed.map(() => 'unconfirmed')];
  return [...found.peers.map(formatServerAddress), ...doubts].join(' ');
}

const at = (host: string, resolved?: string, port = 80): ListedServer => ({
  host,
  port,
  ...(resolved && { resolved }),
});

test.each([
  ['web1', [at('web1', '10.0.0.1')], true, '10.0.0.1:80'],
  ['web1', [at('web1.', '10.0.0.1'), at('web1', '10.0.0.3', 0)], true, '10.0.0.1:80 10.0.0.3:80'],
  ['gone', [at('gone', '10.0.0.1')], true, '10.0.0.1:80'],
  ['web1', [at('web1', '10.0.0.1')], false, '10.0.0.1:80 unconfirmed'],
  ['web1', [at('web1')], false, '10.0.0.2:80 unconfirmed'],
  ['web1', [at('10.0.0.2', '10.0.0.2')], true, '10.0.0.2:80 unconfirmed'],
  ['web1', [at('web1', '10.0.0.1', 81)], true, '10.0.0.2:80 unlisted'],
  ['10.0.0.1', [at('10.0.0.1')], false, '10.0.0.1:80'],
  ['10.0.0.1', [at('web1', '10.0.0.1')], true, '10.0.0.1:80'],
  ['0.0.0.0', [at('0.0.0.0')], false, '127.0.0.1:80 [::1]:80'],
  ['::', [at('::', '::')], true, '127.0.0.1:80 [::1]:80'],
  ['127.0.0.1', [at('0.0.0.0')], false, '127.0.0.1:80'],
  ['10.0.0.2', [at('web1')], false, '10.0.0.2:80'],
  ['10.0.0.1', [at('10.0.0.1', undefined, 81), at('10.0.0.11')], true, '10.0.0.1:80 unlisted'],
])('%s among %j, all resolved: %s', async (name, servers, hasAllResolved, expected) => {
  expect(await identified(name, servers, hasAllResolved)).toBe(expected);
});

test("names that the load balancer hasn't resolved are listed, and not looked up", async () => {
  const host = new SimulatedHost();
  host.sockets.resolve = () => new Promise(() => {});
  const list = { servers: [at('told', '10.0.0.1')], hasAllResolved: true, isRunning: true };
  const addresses = ['told', 'slow', '10.0.0.3'].map((name) => at(name));
  const deps = { resolver: new Resolver(host), clock: host.clock };
  await expect(identify(addresses, list, deps, new AbortController().signal)).rejects.toMatchObject({
    names: ['slow'],
  });
});

test('a name that nothing can resolve matters only if the load balancer runs', async () => {
  await expect(identified('gone', [at('gone')])).rejects.toThrow("can't resolve gone");
  expect(await identified('gone', [at('gone')], false, false)).toBe('');
});
