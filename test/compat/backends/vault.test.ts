import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confdir, confetd, daemonIn, KEYS_LOST, rendered } from '../../support/confd-directory.js';
import { eventually } from '../../support/daemon.js';
import { type DevServer, startVault } from '../../support/hashicorp.js';
import { hashicorp } from '../../support/peers.js';

const program = hashicorp('vault');

describe.skipIf(program === undefined)('a real Vault', { timeout: 60_000 }, () => {
  let vault: DevServer;
  let policies = 0;
  beforeAll(async () => {
    vault = await startVault(program ?? '');
    await vault.call('POST', 'sys/mounts/one', { type: 'kv' });
    await vault.call('POST', 'one/app', { a: '1' });
    await vault.call('POST', 'one/tree/app/a', { value: '1' });
    await vault.call('POST', 'secret/data/app', { data: { a: '2' } });
  }, 60_000);
  afterAll(() => vault?.stop());

  async function policy(path: string): Promise<string> {
    const name = `policy-${++policies}`;
    await vault.call('PUT', `sys/policy/${name}`, { policy: `path "${path}" { capabilities = ["read"] }` });
    return name;
  }
  async function createReadToken(path: string, settings: object = {}) {
    const body = { policies: [await policy(path)], ...settings };
    const { auth } = await vault.call<{ auth: { client_token: string } }>('POST', 'auth/token/create', body);
    return { VAULT_ADDR: vault.url, VAULT_TOKEN: auth.client_token };
  }
  const lookUpToken = (token: string) =>
    vault.call<{ data: { last_renewal_time?: number; creation_time: number } }>('POST', 'auth/token/lookup', {
      token,
    });

  test.each([
    ['one/app', '/one', 'a=1 \n'],
    ['one/*', '/one', 'a=1 \n'],
    ['secret/data/app', '/secret', 'a=2 \n'],
  ])('"read" on %s is enough', async (path, prefix, text) => {
    const directory = confdir();
    const env = await createReadToken(path, { no_default_policy: true });
    expect((await confetd(directory, ['vault', '-onetime', '-prefix', prefix], env)).code).toBe(0);
    expect(rendered(directory)).toBe(text);
  });

  test('a directory that may not be listed is not mistaken for an empty one', async () => {
    const directory = confdir('', { 'app.out': 'before' });
    const result = await confetd(
      directory,
      ['vault', '-onetime', '-prefix', '/one/tree'],
      await createReadToken('one/*'),
    );
    expect(result).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('allow "list" on one/tree/app/'),
    });
    expect(rendered(directory)).toBe('before');
  });

  test('a periodic token is renewed between two reads, and a revoked one is named as the cause', async () => {
    const env = await createReadToken('one/*', { period: '6s' });
    daemonIn(confdir(), ['vault', '-prefix', '/one'], env);
    await eventually(
      async () => {
        const { data } = await lookUpToken(env.VAULT_TOKEN);
        expect(data.last_renewal_time).toBeGreaterThan(data.creation_time + 6);
      },
      { timeoutMs: 20_000 },
    );
    await vault.call('POST', 'auth/token/revoke', { token: env.VAULT_TOKEN });
    const { stderr } = await confetd(confdir(), ['vault', '-onetime', '-prefix', '/one'], env);
    expect(stderr).toMatch(/\): the token has expired, was revoked/);
  });

  test('a token that cannot be renewed causes a warning', async () => {
    const daemon = daemonIn(
      confdir(),
      ['vault', '-prefix', '/one'],
      await createReadToken('one/*', { ttl: '1h', renewable: false }),
    );
    await daemon.printed(/the token for vault expires in .* can't be renewed/);
  });

  test('logs in again when the token is revoked, and applies the deletion of a secret', async () => {
    await vault.call('POST', 'sys/auth/userpass', { type: 'userpass' });
    await vault.call('POST', 'auth/userpass/users/ann', { password: 'p', policies: await policy('one/*') });
    await vault.call('POST', 'one/login/app', { a: '1' });
    const login = ['-auth-type=userpass', '-username=ann', '-password=p', '-n', vault.url];
    const daemon = daemonIn(confdir(), ['vault', '-prefix=/one/login', '-interval=1', ...login]);
    await daemon.renders('a=1 \n');
    await vault.call('PUT', 'sys/leases/revoke-prefix/auth/userpass', { sync: true });
    await vault.call('POST', 'one/login/app', { a: '2' });
    await daemon.renders('a=2 \n');
    await vault.call('DELETE', 'one/login/app');
    await daemon.renders('\n');
  });

  test('keeps the file when the secrets engine is remounted between two reads', async () => {
    await vault.call('POST', 'sys/mounts/anew', { type: 'kv' });
    await vault.call('POST', 'anew/app', { a: '1' });
    const directory = confdir();
    const daemon = daemonIn(directory, [
      'vault',
      '-prefix=/anew',
      '-interval=1',
      '-n',
      vault.url,
      '-auth-token=root',
    ]);
    await daemon.renders('a=1 \n');
    daemon.signal('SIGSTOP');
    await vault.call('DELETE', 'sys/mounts/anew');
    await vault.call('POST', 'sys/mounts/anew', { type: 'kv' });
    daemon.signal('SIGCONT');
    await daemon.printed(KEYS_LOST);
    expect(rendered(directory)).toBe('a=1 \n');
  });
});
