import { execFileSync } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readConfig } from '../../../../../../src/config/config.ts';
import { confetctl } from '../../../../../support/confetctl.ts';

let directory: string;
beforeEach(() => {
  directory = join(mkdtempSync(join(tmpdir(), 'confetd-certs-')), 'certs');
});
afterEach(() => rmSync(join(directory, '..'), { recursive: true }));

const init = (...hosts: readonly string[]) => confetctl(['certs', 'init', '--dir', directory, ...hosts]);
const renew = () => confetctl(['certs', 'renew', '--dir', directory]);
const text = (path: string) => readFileSync(join(directory, path), 'utf8');
const certificate = (path: string) => new X509Certificate(text(path));

/** Every file with its content. */
function contents(): Record<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' }).sort();
  return Object.fromEntries(
    names.filter((name) => statSync(join(directory, name)).isFile()).map((name) => [name, text(name)]),
  );
}

test('each host gets certificates for its addresses, which only their owner can read', async () => {
  const { exitCode, stdout } = await init('a=10.0.0.1', 'b=b.example.com,10.0.0.2', 'c=fd00::3');
  expect(exitCode).toBe(0);
  expect(stdout).toContain(
    'with the Debian package installed:\n  confetd-setup ./a\n  confetd-setup ./b\n  confetd-setup ./c\n',
  );
  const ca = certificate('ca/ca.crt');
  for (const [path, names, usages] of [
    ['a/server', 'IP Address:10.0.0.1', [1]],
    ['b/peer', 'DNS:b.example.com, IP Address:10.0.0.2', [1, 2]],
    ['c/client', undefined, [2]],
    ['admin/client', undefined, [2]],
  ] as const) {
    const issued = certificate(`${path}.crt`);
    expect(issued.checkIssued(ca) && issued.verify(ca.publicKey)).toBe(true);
    expect(issued.checkPrivateKey(createPrivateKey(text(`${path}.key`)))).toBe(true);
    expect(issued.subjectAltName).toBe(names);
    expect(issued.keyUsage).toEqual(usages.map((usage) => `1.3.6.1.5.5.7.3.${usage}`));
  }
  expect(certificate('admin/client.crt').subject).toBe('CN=root');
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' }))
    expect(statSync(join(directory, name)).mode & 0o077).toBe(0);
});

test('a user gets a certificate with their name, and variables that work wherever the directory is', async () => {
  const user = (...args: readonly string[]) => confetctl(['certs', 'user', '--dir', directory, ...args]);
  expect((await user('alice')).stderr).toContain('ca is missing: run `certs init` first');
  await init('a=10.0.0.1', 'b=10.0.0.2');
  expect((await user('alice')).stdout).toContain('cd alice && . ./env');
  const issued = certificate('alice/client.crt');
  expect(issued.subject).toBe('CN=alice');
  expect(issued.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
  expect(issued.verify(certificate('ca/ca.crt').publicKey)).toBe(true);
  const exported = (script: string): string =>
    execFileSync(
      'sh',
      ['-euc', `${script}; cd /; printenv ETCDCTL_ENDPOINTS ETCDCTL_CACERT ETCDCTL_CERT ETCDCTL_KEY`],
      { cwd: directory, encoding: 'utf8' },
    );
  const variables = (path: string): string =>
    `https://10.0.0.1:2379,https://10.0.0.2:2379\n${path}/ca.crt\n${path}/client.crt\n${path}/client.key\n`;
  expect(exported('cd alice; . ./env')).toBe(variables(join(directory, 'alice')));
  expect(exported('. alice/env')).toBe(variables('/etc/confetd/users/alice'));
  expect(exported('cd alice; . ../admin/env')).toBe(variables(join(directory, 'admin')));
  for (const existing of ['alice', 'a']) {
    expect((await user(existing)).stderr).toContain(
      `${existing}: expected a directory that doesn't exist yet`,
    );
  }
  for (const reserved of ['root', 'confetd-peer', 'ca', '..']) {
    expect((await user(reserved)).stderr).toContain(`a user can't be named ${reserved}`);
  }
  expect((await user('../x')).stderr).toContain('expected the name of a user');
  expect((await renew()).stdout).toContain('Renewed the certificates of a, b, admin, alice');
  expect(certificate('alice/client.crt').subject).toBe('CN=alice');
  // A directory of a user isn't a host.
  expect((await init('c=10.0.0.3')).stdout).toContain('member add c');
});

test('the configuration of a host is complete, from any working directory', async () => {
  await init('a=10.0.0.1', 'b=b.example.com,10.0.0.2');
  const config = readConfig(['--config-file', join(directory, 'b/confetd.yml')], {});
  expect(config?.warnings).toEqual([]);
  expect(config?.flags).toMatchObject({
    name: 'b',
    'listen-client-urls': ['https://10.0.0.2:2379', 'http://localhost:2379'],
    'advertise-client-urls': ['https://b.example.com:2379'],
    'initial-cluster': 'a=https://10.0.0.1:2380,b=https://b.example.com:2380',
    'initial-cluster-state': 'new',
    'cert-file': join(directory, 'b/server.crt'),
    'peer-cert-allowed-cn': ['confetd-peer'],
  });
});

test.each([
  ['a host with its own loopback address, which shares the machine', 'a=127.0.0.2', 'https://127.0.0.2:2379'],
  ['a host that listens on all addresses', 'a=a.example.com', 'https://0.0.0.0:2379'],
])('%s has no port without TLS, which would be in use', async (_what, host, urls) => {
  await init(host);
  expect(text('a/confetd.yml')).toContain(`listen-client-urls: ${urls}\n`);
});

test('a first run that fails leaves nothing behind, and can be repeated', async () => {
  mkdirSync(join(directory, 'b'), { recursive: true });
  writeFileSync(join(directory, 'b/notes'), 'mine');
  expect((await init('a=10.0.0.1', 'b=10.0.0.2')).stderr).toContain(
    `can't create ${directory}: expected a directory that doesn't exist yet`,
  );
  expect(readdirSync(directory)).toEqual(['b']);
  expect(readdirSync(join(directory, '..'))).toEqual(['certs']);
  rmSync(directory, { recursive: true });
  expect((await init('a=10.0.0.1', 'b=10.0.0.2')).exitCode).toBe(0);
  expect(readdirSync(directory)).toEqual(['a', 'admin', 'b', 'ca']);
  expect(text('b/confetd.yml')).toContain('initial-cluster-state: new\n');
});

test('a temporary directory from an interrupted run is not mistaken for a host', async () => {
  await init('a=10.0.0.1');
  cpSync(join(directory, 'a'), join(directory, 'b~csLWfa'), { recursive: true });
  expect((await init('b=10.0.0.2')).exitCode).toBe(0);
  expect(text('b/confetd.yml')).toContain(
    'initial-cluster: a=https://10.0.0.1:2380,b=https://10.0.0.2:2380\n',
  );
  expect((await renew()).stdout).toContain('Renewed the certificates of a, b, admin');
  expect((await init('b~csLWfa=10.0.0.3')).stderr).toContain('expected NAME=ADDRESS');
});

test("a host can't have the address of another one, unless that is removed", async () => {
  expect((await init('a=10.0.0.1', 'b=10.0.0.1')).stderr).toContain(
    'a and b have the same address, 10.0.0.1',
  );
  await init('a=10.0.0.1', 'b=10.0.0.2,cluster.example.com');
  const replace = () => init('c=10.0.0.2,cluster.example.com');
  expect((await replace()).stderr).toContain(
    `b and c have the same address, 10.0.0.2: if b is gone, remove it from the cluster with \`confetctl member remove\`, delete ${directory}/b, and try again`,
  );
  rmSync(join(directory, 'b'), { recursive: true });
  expect((await replace()).exitCode).toBe(0);
  // Certificates may share further names.
  expect((await init('d=10.0.0.4,cluster.example.com')).exitCode).toBe(0);
});

test('addresses are compared in their normal form', async () => {
  const again = () => init('a=2001:DB8:0::1', 'b=B.example.com');
  await again();
  expect(text('a/confetd.yml')).toContain('advertise-client-urls: https://[2001:db8::1]:2379\n');
  expect((await again()).stdout).toContain('nothing was changed');
});

test('a second run adds hosts with the same CA, and changes no file', async () => {
  await init('a=10.0.0.1', 'b=fd00::2');
  const before = contents();
  const { stdout } = await init('a=10.0.0.1', 'd=10.0.0.4');
  expect(contents()).toMatchObject(before);
  expect(certificate('d/server.crt').checkIssued(certificate('ca/ca.crt'))).toBe(true);
  expect(stdout).toContain('confetctl member add d --peer-urls=https://10.0.0.4:2380 --auto-promote\n');
  expect(text('d/confetd.yml')).toContain(
    'initial-cluster: a=https://10.0.0.1:2380,b=https://[fd00::2]:2380,d=https://10.0.0.4:2380\ninitial-cluster-state: existing\n',
  );
  expect((await init('b=fd00::2')).stdout).toContain('nothing was changed');
});

test('renewed certificates keep their keys and names', async () => {
  await init('a=10.0.0.1');
  const before = contents();
  expect((await renew()).stdout).toContain('Renewed the certificates of a, admin');
  const after = contents();
  const changed = Object.keys(after).filter((name) => after[name] !== before[name]);
  expect(changed).toEqual(['a/client.crt', 'a/peer.crt', 'a/server.crt', 'admin/client.crt']);
  const [old, renewed] = [new X509Certificate(before['a/server.crt'] ?? ''), certificate('a/server.crt')];
  expect(renewed.subjectAltName).toBe(old.subjectAltName);
  expect(renewed.serialNumber).not.toBe(old.serialNumber);
  expect(renewed.checkPrivateKey(createPrivateKey(text('a/server.key')))).toBe(true);
});

test.each([
  [[], /expected the hosts, as in/],
  [['10.0.0.1'], /expected NAME=ADDRESS, such as a=10.0.0.1/],
  [['a=https://10.0.0.1:2379'], /expected NAME=ADDRESS/],
  [['a=10.0.0.1', 'a=10.0.0.2'], /a is given twice/],
  [['a=fe80::1%eth0'], /expected NAME=ADDRESS/],
  [['admin=10.0.0.1'], /can't be named admin/],
  [['root=10.0.0.1'], /can't be named root/],
  [['confetd-peer=10.0.0.1'], /can't be named confetd-peer/],
])('%j is rejected', async (hosts, message) => {
  expect(await init(...hosts)).toMatchObject({ exitCode: 128, stderr: expect.stringMatching(message) });
  expect(() => readdirSync(directory)).toThrow('ENOENT');
});

test('conflicts and a missing CA are explained, and no file is lost', async () => {
  expect((await renew()).stderr).toContain('run `certs init` first');
  await init('a=10.0.0.1');
  expect((await init('a=10.0.0.9')).stderr).toContain(
    'has certificates for 10.0.0.1: to replace them, remove',
  );
  mkdirSync(join(directory, 'b'));
  writeFileSync(join(directory, 'b/notes'), 'mine');
  expect((await init('b=10.0.0.2')).stderr).toMatch(/can't create .*\/b: /);
  expect(readdirSync(directory)).toEqual(['a', 'admin', 'b', 'ca']);
  rmSync(join(directory, 'ca'), { recursive: true });
  expect((await init('c=10.0.0.3')).stderr).toContain('/ca is missing, which has signed');
});
