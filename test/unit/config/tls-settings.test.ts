import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { tlsProtocol } from '../../../src/config/tls-settings.ts';
import { flagLines } from '../../../src/lib/flags/usage.ts';

const CERTIFICATE = { ETCD_CERT_FILE: '/c', ETCD_KEY_FILE: '/k' };
const URL = 'https://10.0.0.1:2379';
const SECURE = { ETCD_LISTEN_CLIENT_URLS: URL, ETCD_ADVERTISE_CLIENT_URLS: URL };

test.each([
  ['ETCD_CA_FILE', '/x', /^ETCD_CA_FILE .* use --trusted-ca-file/],
  ['ETCD_PEER_CA_FILE', '/x', /^ETCD_PEER_CA_FILE .* use --peer-trusted-ca-file/],
  ['ETCD_CERT_FILE', '/x', /^ETCD_CERT_FILE in the environment needs --key-file/],
  ['ETCD_CLIENT_KEY_FILE', '/x', /^ETCD_CLIENT_KEY_FILE in the environment needs --client-cert-file/],
])('%s=%s is rejected: without it the port would be open', (variable, value, sentence) => {
  expect(() => readConfig([], { [variable]: value })).toThrow(sentence);
});

test('the error names the configuration file that has the setting', () => {
  const directory = mkdtempSync(join(tmpdir(), 'confetd-tls-flags-'));
  const file = join(directory, 'confd.toml');
  writeFileSync(file, 'cert_file = "/x"\n');
  expect(() => readConfig(['--config-file', file], {})).toThrow(`cert-file in ${file} needs --key-file`);
  rmSync(directory, { recursive: true });
});

test("etcd's default values are accepted, and a one-shot run skips the checks", () => {
  const off = { ETCD_CERT_FILE: '', ETCD_AUTO_TLS: 'false', ETCD_TLS_MIN_VERSION: 'TLS1.2' };
  expect(readConfig([], off)?.warnings).toEqual([]);
  expect(readConfig(['--onetime'], { ETCD_CERT_FILE: '/x' })?.warnings).toEqual([]);
  expect(flagLines(DAEMON_FLAGS)).toMatch(/^ *--cert-file/m);
  expect(flagLines(DAEMON_FLAGS)).not.toMatch(/^ *--ca-file/m);
});

test.each([
  ['--client-cert-allowed-cn=a --client-cert-allowed-hostname=b', /can't be used together/],
  ['--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b', /can't be used together/],
  ['--peer-auto-tls --peer-trusted-ca-file=/x', /no CA has signed.*use --peer-cert-file/],
  ['--tls-min-version=TLS1.3 --tls-max-version=TLS1.2', /TLS1.3 is newer than --tls-max-version TLS1.2/],
  ['--listen-metrics-urls=https://h:1', /--listen-metrics-urls: https:\/\/h:1 needs a certificate/],
])('%s is rejected', (flags, sentence) => {
  expect(() => readConfig(flags.split(' '), {})).toThrow(sentence);
});

test('suites for TLS 1.2 leave TLS 1.3 as it is; suites for TLS 1.3 restrict it', () => {
  const of = (...suites: string[]) =>
    tlsProtocol({ 'cipher-suites': suites, 'tls-min-version': 'TLS1.2', 'tls-max-version': 'TLS1.3' })
      .ciphers;
  expect(of()).toBeUndefined();
  expect(of('TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305')).toBe(
    'TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256:ECDHE-RSA-CHACHA20-POLY1305',
  );
  expect(of('TLS_AES_256_GCM_SHA384')).toBe('TLS_AES_256_GCM_SHA384');
});

test('an https:// client URL needs a certificate', () => {
  expect(() => readConfig([], SECURE)).toThrow(
    `ETCD_LISTEN_CLIENT_URLS in the environment: ${URL} needs a certificate: set --cert-file and --key-file, or --auto-tls`,
  );
  expect(readConfig([], { ...SECURE, ...CERTIFICATE })?.warnings).toEqual([]);
  expect(readConfig(['--auto-tls'], SECURE)?.warnings).toEqual([]);
  expect(readConfig(['--advertise-client-urls', URL], {})?.flags['advertise-client-urls']).toEqual([URL]);
});

test("certificates don't secure http:// URLs, which a warning says; a proxy uses them to connect to members", () => {
  expect(readConfig([], CERTIFICATE)?.warnings).toEqual([
    'ETCD_CERT_FILE in the environment has no effect on http://localhost:2379: for TLS, use https:// in --listen-client-urls',
  ]);
  expect(readConfig(['--proxy=on'], CERTIFICATE)?.warnings).toEqual([]);
});

test("a store that should require client certificates doesn't start open to everyone", () => {
  expect(() => readConfig([], { ...CERTIFICATE, ETCD_CLIENT_CERT_AUTH: 'true' })).toThrow(
    "ETCD_CLIENT_CERT_AUTH in the environment can't protect http://localhost:2379: use https://",
  );
});
