import { afterEach, expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { maskCredentials, protectCredentials, uninheritedNames } from '../../../src/lib/credentials/index.ts';
import { pinoLog, textLog } from '../../../src/lib/log/index.ts';

afterEach(() => protectCredentials([], []));

function protect(args: string, env: NodeJS.ProcessEnv): void {
  const config = readConfig(['--config-file=/missing', ...args.split(' ')], env);
  protectCredentials(config?.credentials ?? [], config?.flags['pass-env'] ?? []);
}

const MARKER = 'marker-1234';

test.each([
  ['--backend etcdv3', 'CONFETD_PASSWORD', MARKER],
  ['--backend etcdv3 --password other', 'CONFETD_PASSWORD', MARKER],
  ['--backend etcdv3', 'CONFETD_DEFAULT_PASSWORD', MARKER],
  ['--backend etcdv3', 'CONFETD_USERNAME', `app:${MARKER}`],
  ['etcd', 'CONFD_PASSWORD', MARKER],
  ['--backend vault', 'VAULT_TOKEN', MARKER],
  ['--backend vault', 'CONFETD_AUTH_TOKEN', MARKER],
  ['--backend vault', 'CONFETD_SECRET_ID', MARKER],
  ['--backend env --backend consul', 'CONSUL_HTTP_TOKEN', MARKER],
  ['--backend consul', 'CONSUL_HTTP_AUTH', `app:${MARKER}`],
  ['--backend consul', 'CONSUL_HTTP_ADDR', `https://app:${MARKER}@consul:8501`],
  ['--backend redis', 'CONFD_CLIENT_KEY', MARKER],
  ['--backend redis', 'CONFETD_NODE', `a:6379,redis://:${MARKER}@b:6379/1`],
  ['--onetime', 'CONFETD_BACKEND', `command=curl https://app:${MARKER}@a/keys -H From:me@b`],
  ['--onetime', 'CONFETD_BACKEND', `redis=redis://app:${MARKER.replace('-', '%2D')}@b`],
])('with %s, %s is withheld and masked', (args, name, value) => {
  protect(args, { [name]: value });
  expect(uninheritedNames()).toContain(name);
  expect(maskCredentials(`got ${MARKER}.`)).toBe(`got [${name}].`);
});

test.each(['ab/cd+efgh=', '/abcdefgh', 'ab@cd/efgh', 'ab:cd/efgh', 'ab cd@ef gh'])(
  'the password %s of an address is withheld and masked, although it should have been encoded',
  (password) => {
    protect('--backend redis', { CONFETD_NODE: `redis://a:6379/1,redis://app:${password}@b:6379/1` });
    expect(uninheritedNames()).toContain('CONFETD_NODE');
    expect(maskCredentials(`a:6379/1 got ${password}.`)).toBe('a:6379/1 got [CONFETD_NODE].');
  },
);

test.each([
  ['--backend env', 'VAULT_TOKEN', MARKER],
  ['--backend etcdv3', 'CONFD_PASSWORD', MARKER],
  ['--backend etcdv3', 'ETCDCTL_USER', `app:${MARKER}`],
  ['--backend etcdv3', 'CONFETD_USERNAME', MARKER],
  ['--backend redis', 'CONFETD_NODE', `redis://${MARKER}:6379`],
  ['--onetime', 'CONFETD_BACKEND', 'command=curl https://a:8443/keys --user me@b'],
  ['--backend embedded', 'ETCD_AUTH_TOKEN', 'jwt,pub-key=/key.pem'],
])("with %s, %s=%s isn't confetd's credential", (args, name, value) => {
  protect(args, { [name]: value });
  expect(uninheritedNames()).toEqual([]);
  expect(maskCredentials(value)).toBe(value);
});

test("the token of a new cluster is withheld, but not masked, because it is often the cluster's name", () => {
  protect('--name a', { ETCD_INITIAL_CLUSTER_TOKEN: 'production' });
  expect(uninheritedNames()).toEqual(['ETCD_INITIAL_CLUSTER_TOKEN']);
  expect(maskCredentials('production')).toBe('production');
});

test.each([
  ['root', 'only root may read /root/a', 'only root may read /root/a'],
  ['1', 'exit 1 at 10.0.0.1', 'exit 1 at 10.0.0.1'],
  ['root', 'VAULT_TOKEN=root\nUSER=root', 'VAULT_TOKEN=[VAULT_TOKEN]\nUSER=root'],
  ['root', 'https://root:root@host', 'https://root:[VAULT_TOKEN]@host'],
  ['hunter2', 'got hunter2, not hunter22', 'got [VAULT_TOKEN], not hunter22'],
  ['a.*(long)$&', 'xa.*(long)$&x', 'x[VAULT_TOKEN]x'],
  [`${MARKER}\r\n`, `got ${MARKER}`, 'got [VAULT_TOKEN]'],
])('the token %j makes %j into %j', (token, text, masked) => {
  protect('--backend vault --pass-env VAULT_TOKEN', { VAULT_TOKEN: token });
  expect(uninheritedNames()).not.toContain('VAULT_TOKEN');
  expect(maskCredentials(text)).toBe(masked);
});

test.each([textLog, pinoLog])('%o masks a password that its format escapes', async (openLog) => {
  const password = 'quoted"\\marker';
  protect('--backend etcdv3', { CONFETD_PASSWORD: password });
  let lines = '';
  const log = await openLog('info', (line) => {
    lines += line;
  });
  log.warn({ output: `is ${password}` }, `got ${password}`);
  expect(lines.match(/\[CONFETD_PASSWORD\]/g)).toHaveLength(2);
  expect(lines).not.toContain('marker');
});
