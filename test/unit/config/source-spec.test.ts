import { expect, test } from 'vitest';
import { readConfig } from '../../../src/config/config.ts';
import { logsIn, sourceSpec } from '../../../src/config/source-spec.ts';

test.each([
  [false, '--backend etcdv3', {}],
  [false, '--backend etcdv3', { CONSUL_HTTP_TOKEN: 't' }],
  [false, '--backend consul', {}],
  [true, '--backend etcdv3 --username u --password p', {}],
  [true, '--backend redis --password p', {}],
  [true, '--backend consul --auth-token t', {}],
  [true, '--backend consul', { CONSUL_HTTP_TOKEN: 't' }],
  [true, '--backend vault', { VAULT_TOKEN: 't' }],
])('a daemon has credentials for its keys: %s with %s %j', (expected, line, env) => {
  const flags = readConfig(line.split(' '), {})?.flags;
  expect(flags && logsIn(flags, env)).toBe(expected);
});

test('a URL of etcd needs no port, as in confd', () => {
  const flags = readConfig(['-node', 'https://a/,http://b,http://c:1'], {})?.flags;
  expect(flags && sourceSpec(flags, {})).toMatchObject({
    endpoints: ['https://a:443', 'http://b:80', 'http://c:1'],
  });
});
