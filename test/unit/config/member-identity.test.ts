import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { readMemberIdentity } from '../../../src/config/member-identity.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'confetd-settings-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function settings(text: string) {
  writeFileSync(join(directory, 'confetd'), text);
  return readMemberIdentity(join(directory, 'confetd'));
}

test('variables are read as systemd reads them: with quotes and comments, and the last assignment wins', () => {
  const text = `# of this host
ETCD_NAME=old
; and
ETCD_NAME="b"
ETCD_INITIAL_CLUSTER='a=http://10.0.0.1:2380,b=http://10.0.0.2:2380'
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://10.0.0.2:2380
ETCD_INITIAL_CLUSTER_TOKEN=t
`;
  expect(settings(text)).toEqual({
    name: 'b',
    initialCluster: 'a=http://10.0.0.1:2380,b=http://10.0.0.2:2380',
    advertisePeerUrls: ['http://10.0.0.2:2380'],
    clusterToken: 't',
  });
});

test('a configuration file, such as that of `certs init`, can be given instead', () => {
  writeFileSync(join(directory, 'confetd.yml'), 'name: c\n');
  expect(readMemberIdentity(join(directory, 'confetd.yml')).name).toBe('c');
});

test('the configuration file that they name is read too', () => {
  const yaml = 'name: c\ninitial-cluster: c=https://c:2380\ninitial-advertise-peer-urls: https://c:2380\n';
  writeFileSync(join(directory, 'confetd.yml'), yaml);
  expect(settings(`CONFETD_CONFIG_FILE=${directory}/confetd.yml\n`)).toEqual({
    name: 'c',
    initialCluster: 'c=https://c:2380',
    advertisePeerUrls: ['https://c:2380'],
    clusterToken: 'etcd-cluster',
  });
});

test("a file or a configuration file that isn't there is an error: the member would get a default identity", () => {
  expect(() => readMemberIdentity('/none/confetd')).toThrow('--settings /none/confetd: no such file');
  expect(() => settings('CONFETD_CONFIG_FILE=/none/confetd.yml\n')).toThrow(
    /--settings .*confetd: --config-file \/none\/confetd.yml: no such file/,
  );
});

test("a line that isn't an assignment is reported with its number", () => {
  expect(() => settings('ETCD_NAME=a\nname: a\n')).toThrow(
    /--settings .*confetd:2: expected a variable, such as ETCD_NAME=a/,
  );
});
