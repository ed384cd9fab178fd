import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { layersOf } from '../../../src/backends/registry.ts';
import { CONFD_IGNORED_REASONS } from '../../../src/config/confd-fork-flags.ts';
import { confdirOptions } from '../../../src/config/config.ts';
import { DAEMON_FLAGS, type DaemonFlags } from '../../../src/config/flags.ts';
import { sourceSpec } from '../../../src/config/source-spec.ts';
import { flagLines } from '../../../src/lib/flags/usage.ts';
import { defaultDirectory } from '../../../src/render/confdir/default-directory.ts';
import { EXPECTED_DURATION } from '../../support/messages.ts';
import { read } from './read.ts';

/**
 * Every flag of confd and of its active fork, except those of unsupported backends: its name, its key in confd.toml ('': none there), what it is without being
 * given, and a value as it is written and as it is read. `own`: the default differs from theirs on purpose.
 */
const TABLE: readonly [
  flag: string,
  key: string,
  unset: unknown,
  given: string,
  read: unknown,
  own?: 'own',
][] = [
  // confd.
  ['auth-token', 'auth_token', '', 't', 't'],
  ['auth-type', 'auth_type', '', 'token', 'token'],
  ['app-id', 'app_id', '', 'a', 'a'],
  ['user-id', 'user_id', '', 'u', 'u'],
  ['role-id', 'role_id', '', 'r', 'r'],
  ['secret-id', 'secret_id', '', 's', 's'],
  ['path', 'path', '', 'p', 'p'],
  ['backend', 'backend', ['embedded'], 'redis', ['redis'], 'own'],
  ['basic-auth', 'basic_auth', false, 'true', true],
  ['client-ca-keys', 'client_cakeys', '', 'ca.pem', 'ca.pem'],
  ['client-cert', 'client_cert', '', 'c.pem', 'c.pem'],
  ['client-key', 'client_key', '', 'k.pem', 'k.pem'],
  ['client-insecure', 'client_insecure', false, 'true', true],
  ['confdir', 'confdir', defaultDirectory().directory, '/c', '/c', 'own'],
  ['file', 'file', [], 'a.yaml', ['a.yaml']],
  ['filter', 'filter', '*', '*.yaml', '*.yaml'],
  ['interval', 'interval', 600_000, '60', 60_000],
  ['keep-stage-file', 'keep-stage-file', false, 'true', true],
  ['keep-stage-file', 'keep_stage_file', false, 'true', true],
  ['log-level', 'log-level', 'info', 'debug', 'debug'],
  ['node', 'nodes', [], 'h:1', ['h:1']],
  ['noop', 'noop', false, 'true', true],
  ['onetime', 'onetime', false, 'true', true],
  ['prefix', 'prefix', '', '/p', '/p'],
  ['scheme', 'scheme', 'http', 'https', 'https'],
  ['srv-domain', 'srv_domain', '', 'd', 'd'],
  ['srv-record', 'srv_record', '', 'r', 'r'],
  ['sync-only', 'sync-only', false, 'true', true],
  ['sync-only', 'sync_only', false, 'true', true],
  ['separator', 'separator', '/', ':', ':', 'own'],
  ['username', 'username', '', 'u', 'u'],
  ['password', 'password', '', 'p', 'p'],
  ['watch', 'watch', true, 'false', false, 'own'],
  // The fork.
  ['failure-mode', 'failure_mode', 'best-effort', 'fail-fast', 'fail-fast'],
  ['log-format', 'log-format', '', 'json', 'json'],
  ['check-config', 'check_config', false, 'true', true],
  ['validate', 'validate', false, 'true', true],
  ['preflight', 'preflight', false, 'true', true],
  ['preflight-timeout', 'preflight_timeout', 10_000, '3s', 3_000],
  ['diff', 'diff', false, 'true', true],
  ['diff-context', 'diff_context', 3, '5', 5],
  ['color', 'color', 'auto', 'true', 'true', 'own'],
  ['debounce', 'debounce', 0, '500ms', 500],
  ['batch-interval', 'batch_interval', 0, '5s', 5_000],
  ['template-cache', 'template_cache', true, 'true', true],
  ['no-template-cache', 'no_template_cache', false, 'true', true],
  ['stat-cache-ttl', 'stat_cache_ttl', 0, '5s', 5_000, 'own'],
  ['timeout', 'backend_timeout', 10_000, '1m', 60_000, 'own'],
  ['check-cmd-timeout', 'check_cmd_timeout', 30_000, '1s', 1_000],
  ['reload-cmd-timeout', 'reload_cmd_timeout', 60_000, '2m', 120_000],
  ['dial-timeout', 'dial_timeout', 0, '1s', 1_000, 'own'],
  ['read-timeout', 'read_timeout', 0, '1s', 1_000, 'own'],
  ['write-timeout', 'write_timeout', 0, '1s', 1_000, 'own'],
  ['retry-max-attempts', 'retry_max_attempts', 0, '5', 5],
  ['retry-base-delay', 'retry_base_delay', 100, '200ms', 200],
  ['retry-max-delay', 'retry_max_delay', 5_000, '10s', 10_000],
  ['watch-error-backoff', 'watch_error_backoff', 0, '2s', 2_000, 'own'],
  ['shutdown-timeout', 'shutdown_timeout', 10_000, '30', 30_000, 'own'],
  ['systemd-notify', 'systemd_notify', false, 'true', true],
  ['watchdog-interval', 'watchdog_interval', 0, '30s', 30_000],
  ['metrics-addr', 'metrics_addr', '', ':9100', ':9100'],
];

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'confd-table-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

/** As the environment has it: `client-ca-keys` is CONFD_CLIENT_CAKEYS there, `node` also CONFD_NODES. */
const variable = (key: string): string => `CONFD_${key.replaceAll('-', '_').toUpperCase()}`;

/** A backend that has the flag, for those that the default one lacks. */
function backendFor(flag: string): readonly string[] {
  if (flag === 'file' || flag === 'filter') return ['--backend=file'];
  if (flag === 'separator' || flag === 'scheme') return ['--backend=redis'];
  return /^(auth-type|\w+-id|path)$/.test(flag) ? ['--backend=vault'] : [];
}

describe.each(TABLE)('--%s, %s in confd.toml', (flag, key, unset, given, value) => {
  const name = flag as keyof DaemonFlags;
  const config = '--config-file=/none';

  test('has its default', () => {
    expect(read([config]).flags[name]).toEqual(unset);
  });

  test('can be set with one dash or two, in the environment unless it is an action, and in the file', () => {
    for (const dashes of ['-', '--']) {
      expect(read([config, ...backendFor(flag), `${dashes}${flag}=${given}`]).flags[name]).toEqual(value);
      const words = typeof value === 'boolean' ? [] : [given];
      if (value !== false)
        expect(read([config, ...backendFor(flag), `${dashes}${flag}`, ...words]).flags[name]).toEqual(value);
    }
    const isAction = ['check-config', 'validate', 'preflight', 'diff'].includes(flag);
    expect(read([config], { [variable(key)]: given }).flags[name]).toEqual(isAction ? unset : value);
    const path = join(directory, 'confd.toml');
    const written = Array.isArray(value)
      ? `["${given}"]`
      : /^(?:true|false|\d+)$/.test(given)
        ? given
        : `"${given}"`;
    writeFileSync(path, `${key} = ${written}\n`);
    const { flags, warnings } = read([`--config-file=${path}`]);
    expect(flags[name]).toEqual(value);
    expect(warnings.join()).not.toContain('unknown key');
  });

  test('warns only if it has no effect; under --strict it is rejected', () => {
    const { warnings } = read([config, ...backendFor(flag), `--${flag}=${given}`]);
    const why = CONFD_IGNORED_REASONS[flag];
    const told = warnings.filter((warning) => warning.includes('has no effect'));
    expect(told).toEqual(why === undefined ? [] : [`--${flag} has no effect: ${why}`]);
    const strict = () => read([config, ...backendFor(flag), '--strict', `--${flag}=${given}`]);
    if (why === undefined) expect(strict).not.toThrow();
    else expect(strict).toThrow(`--strict: --${flag} has no effect: ${why}`);
  });
});

describe.each([
  ['table', 'keys', 'dynamodb'],
  ['acm-export-private-key', 'true', 'acm'],
  ['secretsmanager-version-stage', 'AWSCURRENT', 'secretsmanager'],
  ['secretsmanager-no-flatten', 'true', 'secretsmanager'],
  ['imds-cache-ttl', '60s', 'imds'],
])('--%s=%s of the backend %s', (flag, value, backend) => {
  const unsupported = `is unsupported, because confetd has no backend ${backend}: remove it`;

  test('is refused on the command line, after its backend', () => {
    expect(() => read(['--config-file=/none', `-${flag}=${value}`])).toThrow(`--${flag} ${unsupported}`);
    expect(() => read(['--config-file=/none', '-backend', backend, `-${flag}=${value}`])).toThrow(
      `${backend} is not supported`,
    );
  });

  test('gets a warning in the file, and is refused there under --strict', () => {
    const path = join(directory, 'confd.toml');
    writeFileSync(path, `${flag.replaceAll('-', '_')} = "${value}"\n`);
    expect(read([`--config-file=${path}`]).warnings).toContain(`${flag} in ${path} ${unsupported}`);
    expect(() => read([`--config-file=${path}`, '--strict'])).toThrow(unsupported);
  });
});

test('an empty -table is accepted', () => {
  expect(read(['--config-file=/none', '-table=']).warnings.join()).not.toContain('table');
});

test('the table has every flag that the fork has, and every ignored flag exists', () => {
  for (const [flag] of TABLE) expect(DAEMON_FLAGS).toHaveProperty([flag]);
  for (const flag of Object.keys(CONFD_IGNORED_REASONS)) expect(TABLE.map(([name]) => name)).toContain(flag);
});

test('flags without effect are left out of --help, and listed in the reference', () => {
  const [, list] =
    /^### Flags without effect$(.*?)^#/ms.exec(readFileSync('docs/reference/confetd.md', 'utf8')) ?? [];
  const help = flagLines(DAEMON_FLAGS);
  expect(help).toContain('--interval=');
  for (const flag of Object.keys(CONFD_IGNORED_REASONS)) {
    expect(help).not.toContain(`--${flag}`);
    expect(list).toContain(`\`--${flag}\``);
  }
});

test('--mock-data and --resource are accepted with the checking flags; --backend-timeout is another name of --timeout', () => {
  const { flags } = read([
    '--validate',
    '--mock-data=m.json',
    '--resource=a.toml',
    '--backend-timeout',
    '30s',
  ]);
  expect(flags).toMatchObject({ 'mock-data': ['m.json'], resource: 'a.toml', timeout: 30_000 });
  expect(read(['--preflight', '--preflight-timeout=3s', '--timeout=9s']).flags.timeout).toBe(3_000);
  expect(read(['--preflight', '--timeout=9s']).flags.timeout).toBe(9_000);
});

test('an unknown flag stays an error, and so does a negative duration', () => {
  expect(() => read(['--template-cache-size=5'])).toThrow('unknown flag: --template-cache-size');
  expect(() => read(['--debounce=-1s'])).toThrow(`--debounce is negative: ${EXPECTED_DURATION} 10s`);
});

test.each([
  [['--noop', '--diff', '--color', 'env'], 'always', 'env'],
  [['--color', 'never', 'env'], 'never', 'env'],
  [['--color', '--noop'], 'always', 'embedded'],
  [['--color'], 'always', 'embedded'],
])('%j: --color has a value or none', (argv, color, backend) => {
  expect(read(argv).flags).toMatchObject({ color, layers: [{ backend }] });
});

test('--template-cache=false warns as --no-template-cache does', () => {
  expect(read(['--template-cache=false']).warnings).toEqual([
    expect.stringMatching(/^--template-cache=false has no effect: a template is always recompiled/),
  ]);
});

test('flags set the defaults of resources and the timing of the backend', () => {
  const { flags } = read([
    '--debounce=1s',
    '--check-cmd-timeout=5s',
    '--reload-cmd-timeout=6s',
    '--prefix=/p',
    '--render-timeout=7s',
    '--max-output-bytes=8',
  ]);
  expect(confdirOptions(flags)).toEqual({
    dataDirectory: expect.stringMatching(/\/default\.etcd$/),
    helpersDirectory: expect.stringMatching(/\/helpers$/),
    prefix: '/p',
    prefixMode: 'replace',
    selection: 'paths',
    defaults: {
      renderTimeoutMs: 7_000,
      maxOutputBytes: 8,
      checkTimeoutMs: 5_000,
      reloadTimeoutMs: 6_000,
      wait: { minMs: 1_000, maxMs: 4_000 },
    },
  });
  const times = ['--dial-timeout=1s', '--read-timeout=2s', '--retry-base-delay=3ms', '--retry-max-delay=4s'];
  for (const backend of ['etcdv3', 'consul', 'redis']) {
    const spec = sourceSpec(read([`--backend=${backend}`, ...times, '--retry-max-attempts=7']).flags, {});
    expect(layersOf(spec)[0]?.timing).toEqual({
      dialTimeoutMs: 1_000,
      readTimeoutMs: 2_000,
      initialRetryMs: 3,
      maxRetryMs: 4_000,
      loadAttempts: 7,
    });
  }
  expect(layersOf(sourceSpec(read(['--backend=etcdv3']).flags, {}))[0]?.timing).toEqual({
    initialRetryMs: 100,
    maxRetryMs: 5_000,
  });
});
