import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { confdir, confetd, daemonIn, KEYS_LOST, rendered } from '../../support/confd-directory.ts';
import { type DevServer, startConsul } from '../../support/hashicorp.ts';
import { KEYS_FORBIDDEN } from '../../support/messages.ts';
import { hashicorp } from '../../support/peers.ts';
import { reasonPattern } from '../../support/reasons.ts';
import { replayServer } from '../../unit/backends/replay-server.ts';

const program = hashicorp('consul');

describe.skipIf(program === undefined)('a real Consul', { timeout: 60_000 }, () => {
  let consul: DevServer;
  let policies = 0;
  beforeAll(async () => {
    consul = await startConsul(program ?? '');
  }, 60_000);
  afterAll(() => consul?.stop());
  beforeEach(async () => {
    await consul.call('DELETE', 'kv/?recurse');
    await consul.call('PUT', 'kv/app/a', '1');
  });

  async function createReadToken(prefix: string) {
    const Name = `policy-${++policies}`;
    const Rules = `key_prefix "${prefix}" { policy = "read" }`;
    const { ID } = await consul.call<{ ID: string }>('PUT', 'acl/policy', { Name, Rules });
    const { SecretID } = await consul.call<{ SecretID: string }>('PUT', 'acl/token', { Policies: [{ ID }] });
    return {
      token: SecretID,
      revokePolicy: () => consul.call('PUT', `acl/policy/${ID}`, { Name, Rules: '' }),
    };
  }
  const envWithToken = (token: string) => ({ CONSUL_HTTP_ADDR: consul.url, CONSUL_HTTP_TOKEN: token });

  test('reads the token from a file; without a token, the 404 is not mistaken for an empty store', async () => {
    const directory = confdir('', { token: `${(await createReadToken('app/')).token}\n` });
    const runOnce = (env: Record<string, string>) =>
      confetd(directory, ['consul', '-onetime'], { ...envWithToken(''), ...env });
    expect((await runOnce({ CONSUL_HTTP_TOKEN_FILE: 'token' })).code).toBe(0);
    expect(await runOnce({})).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(`${KEYS_FORBIDDEN} "/app".*--auth-token`),
    });
    expect((await runOnce({ CONSUL_HTTP_TOKEN_FILE: 'none' })).stderr).toMatch(
      /CONSUL_HTTP_TOKEN_FILE \S+ can't be read/,
    );
    expect(rendered(directory)).toBe('a=1 \n');
  });

  test('keeps the file when the policy is revoked, and picks up a rotated token', async () => {
    const { token, revokePolicy } = await createReadToken('app');
    const directory = confdir('', { token });
    const daemon = daemonIn(directory, ['consul'], { ...envWithToken(''), CONSUL_HTTP_TOKEN_FILE: 'token' });
    await daemon.renders('a=1 \n');
    await revokePolicy();
    await consul.call('PUT', 'kv/app/b', '2');
    await daemon.printed('may no longer read "app/a"');
    expect(rendered(directory)).toBe('a=1 \n');
    writeFileSync(join(directory, 'token'), 'root');
    await daemon.renders('a=1 b=2 \n');
  });

  test.each([[[]], [['-watch=false', '-interval=1']]])(
    'applies a recursive delete of a parent: %j',
    async (flags) => {
      await consul.call('PUT', 'kv/app/b', '2');
      await consul.call('DELETE', 'kv/app/b');
      const daemon = daemonIn(
        confdir(),
        ['consul', '-interval=1', ...flags],
        envWithToken((await createReadToken('app/')).token),
      );
      await daemon.renders('a=1 \n');
      await consul.call('DELETE', 'kv/?recurse');
      await daemon.renders('\n');
      await daemon.printed(reasonPattern({ code: 'KeysDeleted', keys: [], backend: 'consul' }));
    },
  );

  test('a restart without data keeps the file until the keys are back', async () => {
    const directory = confdir();
    const daemon = daemonIn(directory, ['consul', '-retry-max-delay=200ms'], envWithToken('root'));
    await daemon.renders('a=1 \n');
    await consul.restart();
    await daemon.printed(KEYS_LOST);
    expect(rendered(directory)).toBe('a=1 \n');
    await consul.call('PUT', 'kv/app/b', '2');
    await daemon.renders('b=2 \n');
  });
});

test('a one-shot keeps a file that loses keys when Consul begins to filter its results', async () => {
  const server = await replayServer([]);
  const directory = confdir();
  const run = async (names: readonly string[], isFiltered: boolean, ...flags: readonly string[]) => {
    const headers = {
      'x-consul-index': '1',
      ...(isFiltered && { 'x-consul-results-filtered-by-acls': 'true' }),
    };
    const body = names.map((name) => ({ Key: `app/${name}`, Value: btoa('1') }));
    server.play([{ request: 'GET /v1/kv/app?recurse=true', headers, body }]);
    const { code } = await confetd(directory, [
      'consul',
      '-n',
      server.node,
      '-onetime',
      '-state-dir=state',
      ...flags,
    ]);
    return [code, rendered(directory)];
  };
  expect(await run(['a', 'b', 'c', 'd'], false)).toEqual([0, 'a=1 b=1 c=1 d=1 \n']);
  expect(await run(['a', 'b', 'c'], false)).toEqual([0, 'a=1 b=1 c=1 \n']);
  expect(await run(['a', 'b'], true)).toEqual([1, 'a=1 b=1 c=1 \n']);
  expect(await run(['a', 'b'], true, '-accept-source')).toEqual([0, 'a=1 b=1 \n']);
  expect(await run(['a'], true)).toEqual([0, 'a=1 \n']);
}, 60_000);
