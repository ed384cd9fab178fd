import { expect, test } from 'vitest';
import { memberConfig } from '../../../src/config/member-config.ts';
import { onetimeSourceSpec, sourceSpec } from '../../../src/config/source-spec.ts';
import { defaultDirectory } from '../../../src/render/confdir/default-directory.ts';
import { read } from './read.ts';

test("the defaults are etcd's and confd's", () => {
  const config = read([]);
  const { flags, logLevel, clientUrlsGiven } = config;
  expect(flags.name).toBe('default');
  expect(flags['heartbeat-interval']).toBe(100);
  expect(flags['election-timeout']).toBe(1000);
  expect(flags.interval).toBe(600_000);
  expect(flags.confdir).toBe(defaultDirectory().directory);
  expect([logLevel, clientUrlsGiven]).toEqual(['info', false]);
  const { directory, cluster, peerUrlsGiven, quotaBytes } = memberConfig(config);
  expect(directory).toBe(`${process.cwd()}/default.etcd`);
  expect(cluster.self.id.toString(16)).toBe('8e9e05c52164694d');
  expect([peerUrlsGiven, quotaBytes]).toEqual([false, 2 ** 31]);
});

test.each([[['env']], [['--onetime']], [['--noop']], [['--node=a:2379']]])(
  "etcd's variables mean nothing to %j",
  (argv) => {
    const env = { ETCD_VERSION: '3.5.9', ETCD_PREFIX: '/app', ETCD_CONFIG_FILE: '/', ETCD_HOSTS: 'a' };
    expect(read(argv, env)).toMatchObject({ flags: { prefix: '', version: false }, warnings: [] });
  },
);

test("the variables of Kubernetes' services cause no warning", () => {
  const suffixes = [
    'SERVICE_HOST',
    'SERVICE_PORT',
    'SERVICE_PORT_PEER',
    'PORT',
    'PORT_2379_TCP',
    'PORT_2379_TCP_ADDR',
  ];
  const names = ['ETCD', 'CONFETD', 'ETCD_CLIENT'].flatMap((service) =>
    suffixes.map((suffix) => `${service}_${suffix}`),
  );
  expect(read([], Object.fromEntries(names.map((name) => [name, '1']))).warnings).toEqual([]);
  expect(read([], { ETCD_PORT: '1' }).warnings).toEqual([expect.stringContaining('ETCD_PORT')]);
});

test('a one-shot run logs its steps only if a log is asked for', () => {
  expect(read(['--onetime']).logLevel).toBe('warn');
  for (const flag of ['--log-level=info', '--log-format=text', '--keep-stage-file'])
    expect(read(['--onetime', flag]).logLevel).toBe('info');
});

test('the order of precedence is flags, CONFETD_, ETCD_, CONFD_', () => {
  const env = {
    CONFETD_NAME: 'a',
    ETCD_NAME: 'b',
    CONFD_NAME: 'c',
    ETCD_HEARTBEAT_INTERVAL: '50',
    CONFD_INTERVAL: '30',
  };
  expect(read(['-name', 'x'], env).flags.name).toBe('x');
  expect(read([], env).flags.name).toBe('a');
  expect(read([], { ...env, CONFETD_NAME: '' }).flags.name).toBe('b');
  // Bare numbers: milliseconds for etcd's flags, seconds for confd's.
  expect(read([], env).flags['heartbeat-interval']).toBe(50);
  expect(read([], env).flags.interval).toBe(30_000);
});

test('the last value of a repeated URL flag wins, as in etcd; --node accumulates', () => {
  const { flags } = read([
    '--listen-peer-urls=http://a:1',
    '--listen-peer-urls=http://b:2,http://c:3',
    '-node=a',
    '-node=b',
  ]);
  expect(flags['listen-peer-urls']).toEqual(['http://b:2', 'http://c:3']);
  expect(flags.node).toEqual(['a', 'b']);
});

test('variables that Kubernetes injects only warn', () => {
  const { warnings } = read([], { CONFETD_PORT: 'tcp://10.0.0.1:2379' });
  expect(warnings).toEqual([expect.stringContaining('CONFETD_PORT')]);
});

test.each([
  [['--nope'], 'unknown flag: --nope'],
  [['rendr'], 'unexpected argument "rendr": did you mean render?'],
  [['envv', '--onetime'], 'unexpected argument "envv": did you mean env?'],
  [['grpc-proxy', 'start'], 'unexpected argument "grpc-proxy": use --proxy on'],
  [['serve'], 'unexpected argument "serve"'],
  [['--strict-reconfig-check', 'true'], 'after an equals sign, as in --strict-reconfig-check=true'],
  [
    ['--listen-client-urls=http://10.0.0.1:2379'],
    '--advertise-client-urls is required when --listen-client-urls is set explicitly',
  ],
  [['--log-level=zz'], 'not a valid level: "zz"'],
  [['--election-timeout=300'], 'must be at least 5 times --heartbeat-interval'],
  [['--no-render', '--backend=env'], 'leave nothing to do'],
  [
    ['--backend=carrier-pigeon'],
    'Invalid backend: "carrier-pigeon": expected one of embedded, etcdv3, etcd, env',
  ],
  [
    ['--backend=dynamodb'],
    'Invalid backend: dynamodb is not supported here: expected one of embedded, etcdv3',
  ],
  [['--backend=zookeeper'], 'Invalid backend: zookeeper is not supported here'],
  [['zookeeper'], 'Invalid backend: zookeeper is not supported here'],
])('%j is rejected: %s', (argv, sentence) => {
  expect(() => read(argv)).toThrow(sentence);
});

test('a cluster of several members, by flags or by the environment', () => {
  // In the checkout, there may be the directory a.etcd of somebody who has followed the README.
  const config = read(['--name=a', '--data-dir=/nowhere/a', '--initial-cluster-state=existing'], {
    ETCD_INITIAL_CLUSTER: 'a=http://h1:2380,b=http://h2:2380',
    ETCD_INITIAL_ADVERTISE_PEER_URLS: 'http://h1:2380',
    ETCD_INITIAL_CLUSTER_TOKEN: 'tea',
  });
  const { cluster, peerUrlsGiven } = memberConfig(config);
  expect(cluster.members.map(({ name }) => name).sort()).toEqual(['a', 'b']);
  expect([cluster.self.name, peerUrlsGiven]).toEqual(['a', true]);
  expect(config.flags['initial-cluster-state']).toBe('existing');
});

test.each([
  [
    ['--name=c', '--initial-cluster=a=http://h1:2380'],
    'this member is --name c: add c=http://localhost:2380 to it',
  ],
  [['--name=a', '--initial-cluster=a=http://h1:2380'], 'make them equal'],
  [['--initial-cluster-state=existing'], '--initial-cluster-state existing needs --initial-cluster'],
])('%j is rejected at the first start: %s; later starts ignore it', (argv, sentence) => {
  expect(() => memberConfig(read(argv), () => false)).toThrow(sentence);
  expect(memberConfig(read(argv), () => true).cluster.members).toHaveLength(1);
});

test('--force-new-cluster needs the data of a member', () => {
  const config = read(['--force-new-cluster', '--data-dir=/nowhere']);
  expect(() => memberConfig(config, () => false)).toThrow('/nowhere holds none');
  expect(memberConfig(config, () => true).directory).toBe('/nowhere');
});

test('a one-shot run reads from the member on this host, and opens no data directory', () => {
  expect(onetimeSourceSpec(read([]).flags)).toMatchObject({ type: 'etcdv3', endpoints: ['127.0.0.1:2379'] });
  expect(sourceSpec(read([]).flags)).toEqual({ type: 'embedded' });
  const nodes = ['-backend', 'etcdv3', '-node', 'http://a:1', '-node', 'b:2,c:3'];
  expect(sourceSpec(read(nodes).flags)).toMatchObject({ endpoints: ['http://a:1', 'b:2', 'c:3'] });
  expect(() => sourceSpec(read(['--backend=file']).flags)).toThrow('needs --file PATH');
});

test('an empty --listen-peer-urls means none, also in the environment', () => {
  expect(read(['--listen-peer-urls', '']).flags['listen-peer-urls']).toEqual([]);
  expect(read(['--listen-peer-urls=']).flags['listen-peer-urls']).toEqual([]);
  expect(read([], { ETCD_LISTEN_PEER_URLS: '' }).flags['listen-peer-urls']).toEqual([]);
});

test('--template-set needs a plain name, and a store with atomic revisions', () => {
  for (const backends of [[], ['--backend=etcdv3'], ['--backend=env', '--backend=embedded']])
    expect(read([...backends, '--template-set=prod-1.a']).flags['template-set']).toBe('prod-1.a');
  for (const backend of ['env', 'consul', 'redis', 'etcd'])
    expect(() => read([`--backend=${backend}`, '--template-set=prod'])).toThrow('use --backend etcdv3');
  for (const name of ['a/b', '..', '/', '{{name}}'])
    expect(() => read([`--template-set=${name}`])).toThrow('such as prod');
});
