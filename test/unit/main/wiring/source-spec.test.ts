import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/main/flags/config.js';
import { logsIn } from '../../../../src/main/wiring/source-spec.js';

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
