import { join, resolve } from 'node:path';
import { expect, test } from 'vitest';
import { type Config, readConfig } from '../../../../src/config/config.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import type { DiscoveryNetwork } from '../../../../src/main/daemon/discovery.ts';
import { findPeerUrls, flagsForRenderer, otherClusterWarning } from '../../../../src/main/daemon/proxy.ts';
import { proxyConfig } from '../../../../src/main/daemon/proxy-config.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { BAD_INITIAL_CLUSTER, STILL_A_PROXY } from '../../../support/messages.ts';
import { FakeService } from '../../store/cluster/discovery/fake-service.ts';

function config(...argv: readonly string[]): Config {
  const read = readConfig(argv, {});
  if (read === undefined) throw new Error('help was not requested');
  return read;
}

/** The proxy configuration of a daemon whose data directory has these entries. */
function proxyConfigFor(argv: readonly string[], ...entries: readonly string[]) {
  const present = entries.map((entry) => join(resolve('d'), entry));
  return proxyConfig(config('--data-dir=d', ...argv), (path) => present.includes(path));
}

test('existing data decides whether a daemon is a member or a proxy', () => {
  expect(proxyConfigFor([])).toBeUndefined();
  expect(proxyConfigFor(['--proxy=on'])).toEqual({ directory: resolve('d'), warnings: [] });
  expect(proxyConfigFor(['--proxy=readonly'], 'proxy')).toEqual({ directory: resolve('d'), warnings: [] });
  expect(proxyConfigFor(['--proxy=on'], 'member')).toBeUndefined();
  expect(proxyConfigFor([], 'proxy')?.warnings.join()).toContain(STILL_A_PROXY);
  expect(proxyConfigFor(['--backend=etcdv3'], 'proxy')).toBeUndefined();
});

test('a proxy that already uses another cluster says that --initial-cluster has no effect', () => {
  const warning = (initial: string): string | undefined =>
    otherClusterWarning(
      config(`--initial-cluster=${initial}`).flags,
      ['http://a:2380', 'http://b:2380'],
      '/d',
    );
  expect(warning('x=http://x:2380')).toMatch(/other members \(http:\/\/a:2380, .*delete \/d\/proxy$/);
  expect(warning('x=http://x:2380,b=http://b:2380')).toBeUndefined();
  expect(warning('')).toBeUndefined();
});

test('a proxy needs no --advertise-client-urls', () => {
  const listen = '--listen-client-urls=http://10.0.0.4:2379';
  expect(config('--proxy=on', listen).flags.proxy).toBe('on');
  expect(() => config(listen)).toThrow('--advertise-client-urls is required');
});

test("the members come from --initial-cluster, DNS or a discovery service, where a proxy doesn't register", async () => {
  const service = new FakeService('2');
  const network: DiscoveryNetwork = {
    clock: new ManualClock(),
    log: silentLog,
    dns: {
      srv: async (record) => (record.includes('-ssl') ? [] : [{ host: 'a', port: 2380 }]),
      addresses: async () => [],
    },
    http: () => service.send,
  };
  const find = (...argv: readonly string[]) =>
    findPeerUrls(config('--proxy=on', ...argv).flags, network, new AbortController().signal);
  expect(await find()).toEqual(['http://localhost:2380']);
  expect(await find('--initial-cluster=a=http://a:1,b=http://b:1')).toEqual(['http://a:1', 'http://b:1']);
  await expect(find('--initial-cluster=a')).rejects.toThrow(`${BAD_INITIAL_CLUSTER} name=http://host:port`);
  expect(await find('--discovery-srv=example.com')).toEqual(['http://a:2380']);

  service.put('1', 'a=http://a:2380');
  const found = find('--discovery', FakeService.url);
  while (!service.requests.some((request) => request.includes('wait=true'))) await network.clock.yield();
  service.put('2', 'b=http://b:2380');
  expect(await found).toEqual(['http://a:2380', 'http://b:2380']);
  expect(service.requests.filter((request) => request.startsWith('PUT'))).toEqual([]);
});

test("the renderer reads keys through the proxy's own port", () => {
  const nodeFor = (url: string) =>
    flagsForRenderer(config('--proxy=on', '--listen-client-urls', url).flags).layers[0]?.node;
  expect(nodeFor('http://10.0.0.4:2379')).toEqual(['http://10.0.0.4:2379']);
  // The name may also resolve to an address on which another account listens.
  expect(nodeFor('http://localhost:2379')).toEqual(['http://127.0.0.1:2379']);
  expect(nodeFor('http://0.0.0.0:2379')).toEqual(['http://127.0.0.1:2379']);
  expect(nodeFor('http://[::]:2379')).toEqual(['http://[::1]:2379']);
});
