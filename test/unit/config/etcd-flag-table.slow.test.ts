import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { ETCD_IGNORED_REASONS, FEATURE_GATES } from '../../../src/config/etcd-ignored-flags.ts';
import type { DaemonFlags } from '../../../src/config/flags.ts';
import { read } from './read.ts';

/**
 * How a flag is handled: it has an effect, a warning says that it has none, or that it has none on http:// URLs, or it
 * is rejected.
 */
type Handling = 'works' | 'idle' | 'plain' | RegExp;

interface More {
  /** The flag's name here. */
  readonly as?: string;
  /** Set if the default is the same as etcd's. */
  readonly default?: unknown;
}

/** Every flag of etcd's tutorials, with a value as it is written and as it is read. */
const TABLE: readonly (readonly [
  flag: string,
  given: string,
  read: unknown,
  handling?: Handling,
  more?: More,
])[] = [
  ['name', 'a', 'a', 'works', { default: 'default' }],
  ['data-dir', '/d', '/d'],
  ['wal-dir', '/w', '/w', 'works', { default: '' }],
  ['snapshot-count', '10000', 10_000],
  ['max-snapshots', '7', '7', 'idle'],
  ['max-snapshot', '7', '7', 'idle', { as: 'max-snapshots' }],
  ['max-wals', '7', '7', 'idle'],
  ['heartbeat-interval', '50', 50, 'works', { default: 100 }],
  ['election-timeout', '2000', 2_000, 'works', { default: 1_000 }],
  ['listen-peer-urls', 'http://h:1', ['http://h:1'], 'works', { default: ['http://localhost:2380'] }],
  ['listen-client-urls', 'http://h:2379,http://h:4001', ['http://h:2379', 'http://h:4001']],
  ['cors', 'http://a,http://b', ['http://a', 'http://b']],
  ['quota-backend-bytes', '8589934592', 8_589_934_592, 'works', { default: 0 }],
  ['max-txn-ops', '7', 7, 'works', { default: 128 }],
  ['max-request-bytes', '7', 7, 'works', { default: 1_572_864 }],
  ['grpc-keepalive-min-time', '9s', '9s', 'idle'],
  ['grpc-keepalive-interval', '1h', 3_600_000, 'works', { default: 7_200_000 }],
  ['grpc-keepalive-timeout', '9s', 9_000, 'works', { default: 20_000 }],
  ['initial-advertise-peer-urls', 'http://h:1', ['http://h:1']],
  ['initial-cluster', 'a=http://h:1', 'a=http://h:1'],
  ['initial-cluster-state', 'existing', 'existing', 'works', { default: 'new' }],
  ['initial-cluster-token', 't', 't', 'works', { default: 'etcd-cluster' }],
  ['advertise-client-urls', 'http://h:1', ['http://h:1'], 'works', { default: ['http://localhost:2379'] }],
  ['discovery', 'http://h/v2/keys/t', 'http://h/v2/keys/t'],
  ['discovery-proxy', 'h:3128', 'h:3128'],
  ['discovery-srv', 'example.com', 'example.com'],
  ['discovery-fallback', 'exit', 'exit', 'works', { default: 'proxy' }],
  ['strict-reconfig-check', 'false', false, 'works', { default: true }],
  ['auto-compaction-mode', 'revision', 'revision', 'works', { default: 'periodic' }],
  ['auto-compaction-retention', '1', '1'],
  ['enable-v2', 'false', false],
  ['debug', 'true', true, 'works', { default: false }],
  ['log-level', 'warn', 'warn', 'works', { default: 'info' }],
  ['log-package-levels', 'etcdserver=DEBUG', 'etcdserver=DEBUG', 'idle'],
  ['log-outputs', 'stdout,/l', ['stdout', '/l'], 'works', { default: ['default'] }],
  ['log-output', 'stdout', ['stdout'], 'works', { as: 'log-outputs' }],
  ['force-new-cluster', 'true', true, 'works', { default: false }],
  ['proxy', 'off', 'off', 'works', { default: 'off' }],
  ['proxy', 'on', 'on', 'works'],
  ['proxy', 'readonly', 'readonly', 'works'],
  ['proxy-failure-wait', '1', 1, 'works', { default: 5_000 }],
  ['proxy-refresh-interval', '1', 1, 'works', { default: 30_000 }],
  ['proxy-dial-timeout', '1', 1, 'works', { default: 1_000 }],
  ['proxy-read-timeout', '1', 1, 'works', { default: 0 }],
  ['proxy-write-timeout', '1', 1, 'works', { default: 5_000 }],
  ['proxy-writer-timeout', '1', 1, 'works', { as: 'proxy-write-timeout' }],
  ['cert-file', '/x', '/x', /cert.file.* needs --key-file/i],
  ['key-file', '/x', '/x', /key.file.* needs --cert-file/i],
  ['client-cert-auth', 'true', true, /client.cert.auth.* can't protect http:/i],
  ['client-crl-file', '/x', '/x'],
  ['trusted-ca-file', '/x', '/x', 'plain'],
  ['auto-tls', 'true', true, 'plain'],
  ['peer-cert-file', '/x', '/x'],
  ['peer-key-file', '/x', '/x'],
  ['peer-client-cert-auth', 'true', true],
  ['client-cert-allowed-hostname', 'a,b', ['a', 'b'], 'works', { default: [] }],
  ['peer-cert-allowed-cn', 'a,b', ['a', 'b'], 'works', { default: [] }],
  ['peer-cert-allowed-hostname', 'a,b', ['a', 'b'], 'works', { default: [] }],
  ['peer-client-cert-file', '/x', '/x', /peer.client.cert.file.* needs --peer-client-key-file/i],
  ['peer-client-key-file', '/x', '/x', /peer.client.key.file.* needs --peer-client-cert-file/i],
  ['peer-crl-file', '/x', '/x'],
  ['peer-trusted-ca-file', '/x', '/x'],
  ['peer-auto-tls', 'true', true, 'works', { default: false }],
  ['peer-skip-client-san-verification', 'true', true, 'idle', { default: false }],
  ['self-signed-cert-validity', '2', 2],
  ['cipher-suites', 'TLS_RSA_WITH_AES_128_CBC_SHA', ['TLS_RSA_WITH_AES_128_CBC_SHA']],
  ['cipher-suites', 'RC4', '', /--cipher-suites: there is no suite RC4; expected some of TLS_AES_128/],
  ['tls-min-version', 'TLS1.3', 'TLS1.3', 'works', { default: 'TLS1.2' }],
  ['tls-max-version', 'TLS1.2', 'TLS1.2'],
  ['auth-token', 'simple', 'simple'],
  ['auth-token', 'jwt,sign-method=RS256,priv-key=/x', 'jwt,sign-method=RS256,priv-key=/x'],
  ['enable-grpc-gateway', 'false', false, 'works', { default: true }],
  [
    'watch-progress-notify-interval',
    '5s',
    5_000,
    'works',
    { as: 'experimental-watch-progress-notify-interval' },
  ],
  ['experimental-compaction-batch-limit', '7', '7', 'idle', { as: 'compaction-batch-limit' }],
  ['experimental-initial-corrupt-check', 'true', true, 'idle'],
  ['discovery-token', 't', '', /--discovery-token is not supported: .* --initial-cluster/],
  ['discovery-endpoints', 'http://h:1', '', /--discovery-endpoints is not supported: .* --discovery,/],
  [
    'feature-gates',
    'InitialCorruptChek=true',
    '',
    /no feature "InitialCorruptChek": did you mean InitialCorruptCheck\?/,
  ],
  [
    'feature-gates',
    'LeaseCheckpoint',
    '',
    /invalid value "" for LeaseCheckpoint in --feature-gates: expected true or/,
  ],
  ['host-whitelist', 'a,b', ['a', 'b']],
  ['addr', 'h:1', ['http://h:1'], 'works', { as: 'advertise-client-urls' }],
  ['bind-addr', 'h:1', ['http://h:1'], 'works', { as: 'listen-client-urls' }],
  ['peer-addr', 'h:1', ['http://h:1'], 'works', { as: 'initial-advertise-peer-urls' }],
  ['peer-bind-addr', 'h:1', ['http://h:1'], 'works', { as: 'listen-peer-urls' }],
];

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'etcd-table-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

for (const [flag, given, value, handling = 'works', more = {}] of TABLE) {
  describe(`--${flag} ${given}`, () => check(flag, given, value, handling, more));
}

function check(flag: string, given: string, value: unknown, handling: Handling, more: More): void {
  const { as = flag, default: unset } = more;
  const variable = flag.replaceAll('-', '_').toUpperCase();
  const [, peer = 'client-', key] =
    /^(peer-)?(cert-file|key-file|client-cert-auth|trusted-ca-file|auto-tls)$/.exec(flag) ?? [];
  const yaml = key === undefined ? `${flag}: ${given}` : `${peer}transport-security:\n  ${key}: ${given}`;
  // Required with --listen-client-urls.
  const advertise = as === 'advertise-client-urls' ? [] : ['--advertise-client-urls=http://h:9'];
  const ways = (): readonly [string, readonly string[], Record<string, string>?][] => {
    const file = join(directory, 'etcd.yml');
    writeFileSync(file, `${yaml}\n`);
    return [
      ['-x=v', [`-${flag}=${given}`]],
      ['--x v', typeof value === 'boolean' ? [`--${flag}=${given}`] : [`--${flag}`, given]],
      ['ETCD_X', [], { [`ETCD_${variable}`]: given }],
      ['CONFETD_X', [], { [`CONFETD_${variable}`]: given }],
      ['a YAML file', [`--config-file=${file}`]],
    ];
  };

  test('can be set with one dash or two, in the environment, and in the file', () => {
    for (const [way, argv, env] of ways()) {
      if (handling instanceof RegExp) {
        expect(() => read([...advertise, ...argv], env), way).toThrow(handling);
        continue;
      }
      const { flags, warnings } = read([...advertise, ...argv], env);
      expect(flags[as as keyof DaemonFlags], way).toEqual(value);
      const why = ETCD_IGNORED_REASONS[as];
      const idle = handling === 'idle' ? [`--${as} has no effect: ${why}`] : [];
      const plain = [expect.stringMatching(/ has no effect on http:.*: for TLS, use https:/)];
      expect(warnings, way).toEqual(handling === 'plain' ? plain : idle);
    }
  });

  test.skipIf(unset === undefined)("has etcd's default", () => {
    expect(read([]).flags[as as keyof DaemonFlags]).toEqual(unset);
  });
}

test('feature gates are accepted with a warning about what confetd does instead', () => {
  const { warnings } = read(['--feature-gates=InitialCorruptCheck=true,LeaseCheckpoint=false']);
  expect(warnings).toEqual([
    expect.stringMatching(
      /^--feature-gates=InitialCorruptCheck=true has no effect: a member always compares/,
    ),
    expect.stringMatching(/^--feature-gates=LeaseCheckpoint=false has no effect: /),
  ]);
});

test.each([['--feature-gates=InitialCorruptCheck=1'], ['--experimental-initial-corrupt-check']])(
  '%s is rejected if members never compare their states',
  (flag) => {
    const sentence = /^--corrupt-check-time=0 turns off the comparison that --\S+ asks for: remove one/;
    expect(() => read([flag, '--corrupt-check-time=0'])).toThrow(sentence);
  },
);

test('URLs for HTTP clients are additional client URLs', () => {
  const urls = ['--listen-client-urls=http://h:1', '--advertise-client-urls=http://h:1'];
  const { flags } = read([...urls, '--listen-client-http-urls=http://h:2']);
  expect(flags['listen-client-urls']).toEqual(['http://h:1', 'http://h:2']);
});

test('the reference lists the flags and features without effect', () => {
  const [, list] =
    /^### Flags without effect$(.*?)^#/ms.exec(readFileSync('docs/reference/confetd.md', 'utf8')) ?? [];
  for (const flag of Object.keys(ETCD_IGNORED_REASONS)) expect(list).toContain(`\`--${flag}\``);
  for (const gate of Object.keys(FEATURE_GATES)) expect(list).toContain(`\`${gate}\``);
});
