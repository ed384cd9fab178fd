// The same thing has the same flag in confetd and confetctl.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GLOBAL_FLAGS } from '../../../src/cli/confetctl/invocation/globals.ts';
import { COMMANDS } from '../../../src/cli/confetctl/registry.ts';
import { readConfig } from '../../../src/config/config.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { RENDER_FLAGS, VALIDATE_FLAGS } from '../../../src/config/preview-flags.ts';
import { flagNames, parseFlags } from '../../../src/lib/flags/parse.ts';
import type { FlagSet } from '../../../src/lib/flags/spec.ts';
import { confetctl } from '../../support/confetctl.ts';
import { scratch } from '../../support/daemon.ts';
import { UNKNOWN_VARIABLE } from '../../support/messages.ts';

function expectSame(flagSets: readonly FlagSet[], first: string, ...others: string[]): void {
  for (const flags of flagSets)
    for (const other of others) expect(parseFlags(flags, [other])).toEqual(parseFlags(flags, [first]));
}

const read = (argv: readonly string[], env = {}) => readConfig(['--config-file=/none', ...argv], env);

test.each([
  ['--endpoints=a:1,b:2', '--node=a:1,b:2'],
  ['--cacert=f', '--client-ca-keys=f'],
  ['--cert=f', '--client-cert=f'],
  ['--key=f', '--client-key=f'],
  ['--insecure-skip-tls-verify', '--client-insecure'],
  ['--user=u', '--username=u'],
  ['--command-timeout=3s', '--read-timeout=3s'],
])('both programs accept %s and %s', (etcdctl, confd) => {
  expectSame([GLOBAL_FLAGS, DAEMON_FLAGS, RENDER_FLAGS, VALIDATE_FLAGS], etcdctl, confd);
});

test('output formats and the time to wait', async () => {
  const printers = [GLOBAL_FLAGS, RENDER_FLAGS, VALIDATE_FLAGS];
  expectSame(printers, '--output=json', '--write-out=json', '-w=json');
  expectSame(printers, '--output=text', '--write-out=simple');
  for (const name of ['put', 'del', 'txn', 'rollback', 'wait'])
    expect((await COMMANDS[name]?.load())?.flags).toHaveProperty('timeout');
});

test('no synonym is also the name of a flag', async () => {
  const commands = await Promise.all(Object.values(COMMANDS).map((entry) => entry.load()));
  const flagSets = commands.map(({ flags }) => ({ ...GLOBAL_FLAGS, ...flags }));
  for (const flags of [DAEMON_FLAGS, RENDER_FLAGS, VALIDATE_FLAGS, ...flagSets] as FlagSet[]) {
    const synonyms = Object.values(flags).flatMap((spec) => spec.synonyms ?? []);
    expect(synonyms.filter((name) => flagNames(flags).has(name))).toEqual([]);
  }
});

test('a synonym is neither a variable nor a key of the configuration file', async () => {
  const env = { ETCD_ENDPOINTS: 'a:1', CONFETD_ENDPOINTS: 'a:1', CONFD_USER: 'u', ETCDCTL_ENDPOINTS: 'a:1' };
  expect(read([], env)?.flags).toEqual(read([])?.flags);
  const file = join(scratch(), 'confd.toml');
  writeFileSync(file, 'user = "u"\n');
  expect(readConfig([`--config-file=${file}`], {})?.warnings).toEqual([
    expect.stringContaining('unknown key "user"'),
  ]);
  const { stderr } = await confetctl(['version'], '', { ETCDCTL_NODE: 'a:1' });
  expect(stderr).toContain(`ETCDCTL_NODE ${UNKNOWN_VARIABLE}`);
});

test.each([
  [['--user=web:a:b'], 'web', 'a:b'],
  [['--user=web:a', '--password=b'], 'web:a', 'b'],
  [['--user=web'], 'web', ''],
])('%j logs in as in etcdctl', (argv, username, password) => {
  expect(read(['--backend=etcdv3', ...argv])?.flags).toMatchObject({ username, password });
});
