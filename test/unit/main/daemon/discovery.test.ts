import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { memberConfig } from '../../../../src/config/member-config.ts';
import { silentLog } from '../../../../src/lib/io/log.ts';
import {
  clusterFullError,
  type DiscoveryNetwork,
  discoverMember,
} from '../../../../src/main/daemon/discovery.ts';
import { ManualClock } from '../../../support/clocks.ts';
import { FakeService } from '../../store/cluster/discovery/fake-service.ts';

const A = ['--name=a', '--initial-advertise-peer-urls=http://a:2380'];

class Rig {
  readonly service = new FakeService('1');
  readonly proxies: (string | undefined)[] = [];
  readonly network: DiscoveryNetwork = {
    clock: new ManualClock(),
    log: silentLog,
    dns: {
      srv: async (record) =>
        record.includes('-ssl') ? [] : ['a', 'b'].map((host) => ({ host, port: 2380 })),
      addresses: async () => [],
    },
    http: (proxy) => {
      this.proxies.push(proxy?.href);
      return this.service.send;
    },
  };

  discover(argv: readonly string[], hasMember = false) {
    const config = readConfig([...A, ...argv], {});
    if (config === undefined) throw new Error('help was not requested');
    const member = memberConfig(config, () => hasMember);
    return discoverMember(config, member, this.network, new AbortController().signal);
  }
}

test('the discovery service provides the members, and its URL is the cluster token', async () => {
  const rig = new Rig();
  const found = await rig.discover(['-discovery', FakeService.url]);
  if (found.kind !== 'member') throw new Error('full');
  const { self, members } = found.member.cluster;
  expect(found.flags).toMatchObject({
    'initial-cluster': 'a=http://a:2380',
    'initial-cluster-token': FakeService.url,
  });
  expect([...rig.service.entries.keys()]).toEqual(['_config/size', self.id.toString(16)]);
  expect(members).toHaveLength(1);
});

test('a member that has data skips discovery', async () => {
  const rig = new Rig();
  expect(await rig.discover(['--discovery', FakeService.url], true)).toMatchObject({ kind: 'member' });
  expect(await rig.discover(['--discovery-srv=example.com'], true)).toMatchObject({ kind: 'member' });
  expect(rig.service.requests).toEqual([]);
});

test('a member that finds the cluster full gets an error with the members and the command to join', async () => {
  const rig = new Rig();
  rig.service.put('ffff', 'b=http://b:2380');
  const found = await rig.discover(['--discovery', FakeService.url, '--discovery-fallback=exit']);
  if (found.kind !== 'full') throw new Error('not full');
  const flags = readConfig([...A, '--discovery-fallback=exit'], {})?.flags;
  if (flags === undefined) throw new Error('no flags');
  expect(clusterFullError(found, flags).message).toBe(
    'discovery: cluster is full: its members are b=http://b:2380; to add this member, run at one of them: confetctl member add a --peer-urls=http://a:2380 --auto-promote',
  );
});

test("SRV records provide the members and this member's peer URL", async () => {
  const found = await new Rig().discover(['--discovery-srv=example.com']);
  expect(found).toMatchObject({
    flags: {
      'initial-cluster': 'a=http://a:2380,b:2380=http://b:2380',
      'initial-cluster-token': 'etcd-cluster',
      'initial-advertise-peer-urls': ['http://a:2380'],
    },
  });
});

test('an HTTP proxy may be given without a scheme', async () => {
  const rig = new Rig();
  await rig.discover(['--discovery', FakeService.url, '--discovery-proxy=10.0.0.9:3128']);
  expect(rig.proxies).toEqual(['http://10.0.0.9:3128/']);
  await expect(rig.discover(['--discovery', FakeService.url, '--discovery-proxy=:'])).rejects.toThrow(
    '--discovery-proxy :: expected the URL of an HTTP proxy',
  );
});

test('only one source of the initial members is allowed', async () => {
  const both = ['--discovery', FakeService.url, '--initial-cluster=a=http://a:2380'];
  await expect(new Rig().discover(both)).rejects.toThrow(
    'multiple discovery or bootstrap flags are set: --initial-cluster and --discovery: use only one',
  );
  expect(await new Rig().discover(both, true)).toMatchObject({ kind: 'member' });
});
