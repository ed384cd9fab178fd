import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'etcd-yaml-'));
});
afterAll(() => rmSync(directory, { recursive: true }));

function read(text: string, name = 'etcd.conf.yml', ...argv: readonly string[]) {
  const path = join(directory, name);
  writeFileSync(path, text);
  const config = readConfig([`--config-file=${path}`, ...argv], { ETCD_SNAPSHOT_COUNT: '7' });
  if (config === undefined) throw new Error('help was not requested');
  return config;
}

/** As in the sample of etcd's repository: empty values, quotes, and sections for TLS. */
const SAMPLE = `# This is the configuration file for the etcd server.
name: 'm1'
data-dir:
wal-dir:
snapshot-count: 10000
heartbeat-interval: 100
listen-client-urls: http://10.0.0.1:2379,http://127.0.0.1:2379
advertise-client-urls: http://10.0.0.1:2379
discovery-fallback: 'proxy'
proxy: off
strict-reconfig-check: false
client-transport-security:
  cert-file:
  client-cert-auth: false
peer-transport-security:
  cert-file: /peer.crt
  key-file: /peer.key
log-outputs: [stderr]
`;

test.each(['etcd.conf.yml', 'etcd.yaml', 'etcd.conf'])("%s: etcd's sample is read", (name) => {
  const { flags, warnings } = read(SAMPLE, name, '--name=m2');
  expect(warnings).toEqual([
    expect.stringMatching(/^name in .* is ignored, because --name/),
    expect.stringMatching(/^snapshot-count in .* is ignored, because ETCD_SNAPSHOT_COUNT/),
  ]);
  expect(flags).toMatchObject({
    name: 'm2',
    'data-dir': '',
    // A variable wins over the file.
    'snapshot-count': 7,
    'listen-client-urls': ['http://10.0.0.1:2379', 'http://127.0.0.1:2379'],
    'strict-reconfig-check': false,
    'peer-cert-file': '/peer.crt',
    'log-outputs': ['stderr'],
  });
});

test('a file with nothing but comments has no settings', () => {
  const { flags, warnings } = read('# name: a\n  # listen-client-urls: http://10.0.0.1:2379\n');
  expect(warnings).toEqual([]);
  expect(flags.name).toBe('default');
});

test('restrictions of certificates have other names than their flags', () => {
  const { flags } = read(
    'client-transport-security:\n  allowed-hostname: [a, b]\npeer-transport-security:\n  allowed-cn: [c]\n',
  );
  expect(flags).toMatchObject({ 'client-cert-allowed-hostname': ['a', 'b'], 'peer-cert-allowed-cn': ['c'] });
});

test('JSON is YAML too', () => {
  expect(read('{"name": "m1"}', 'etcd.json').flags.name).toBe('m1');
  expect(read('\n', 'empty.yml').flags.name).toBe('default');
});

test('unknown keys are reported with their position', () => {
  const { warnings } = read(
    'name: a\npeer-transport-security:\n  crt-file: x\nunrelated: 1\nlisten-client-url: http://h:1\n',
  );
  expect(warnings).toEqual([
    expect.stringMatching(
      /etcd\.conf\.yml:3:3: unknown key "crt-file"; it is ignored: did you mean cert-file\?$/,
    ),
    expect.stringMatching(/etcd\.conf\.yml:4:1: unknown key "unrelated"; it is ignored$/),
    expect.stringMatching(
      /:5:1: unknown key "listen-client-url"; it is ignored: did you mean listen-client-urls\?$/,
    ),
  ]);
});

test.each([
  ['name: a\nname: b\n', /etcd\.conf\.yml:2:1: Map keys must be unique/],
  ['name: "a\n', /etcd\.conf\.yml:\d+:\d+: /],
  ['just text\n', /expected a YAML mapping, such as name: default/],
  ['heartbeat-interval: soon\n', /invalid value "soon" for heartbeat-interval in .*etcd\.conf\.yml/],
  ['name: {a: 1}\n', /invalid value for name in .*: expected text, a number, true or false/],
  ['name: *a\n', /etcd\.conf\.yml:1:\d+: /],
  ['client-transport-security:\n  cert-file: /x\n', /cert-file in .*etcd\.conf\.yml needs --key-file/],
  ['peer-transport-security:\n  ca-file: a\n', /peer-ca-file in .* is not supported: use --peer-trusted/],
])('%j is rejected', (text, sentence) => {
  expect(() => read(text)).toThrow(sentence);
});

test('a TOML file with a syntax error is not parsed as YAML', () => {
  expect(() => read('interval = \n', 'confd.conf')).toThrow(/confd\.conf:1:\d+: /);
  expect(() => read('name: a\n', 'confd.toml')).toThrow(/confd\.toml:1:\d+: /);
});

test.each(["''", '[]'])('listen-peer-urls: %s means none', (empty) => {
  expect(read(`listen-peer-urls: ${empty}\n`).flags['listen-peer-urls']).toEqual([]);
});
