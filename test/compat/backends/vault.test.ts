import { chmodSync, existsSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { confdir, confetd, daemonIn, KEYS_LOST, rendered } from '../../support/confd-directory.ts';
import { eventually, writeFiles } from '../../support/daemon.ts';
import { type DevServer, startVault } from '../../support/hashicorp.ts';
import { hashicorp } from '../../support/peers.ts';

const program = hashicorp('vault');

/** A template that needs no `list`, because it reads a field by its name. */
const BY_NAME = { 'templates/app.tmpl': '{{if exists "/app/a"}}a={{getv "/app/a"}} {{end}}\n' };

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

  async function policy(path: string, capabilities = ['read']): Promise<string> {
    const name = `policy-${++policies}`;
    await vault.call('PUT', `sys/policy/${name}`, {
      policy: `path "${path}" { capabilities = ${JSON.stringify(capabilities)} }`,
    });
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
    const directory = confdir('', BY_NAME);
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

  test.each([
    { 'templates/app.tmpl': '{{range gets "/app/*"}}{{.Value}}{{end}}' },
    { 'templates/app.tmpl': '{{range ls "/app"}}{{.}}{{end}}' },
    {
      'conf.d/app.toml': '[template]\nsrc = "app.tmpl"\ndest = "{{name}}.out"\nfor_each = "/app/*"\n',
      ...BY_NAME,
    },
  ])("a secret doesn't hide that its directory may not be listed: %j", async (files) => {
    const directory = confdir('', { ...files, 'app.out': 'before' });
    const args = ['vault', '-onetime', '-prefix=/one'];
    expect(await confetd(directory, args, await createReadToken('one/*'))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('allow "list" on one/app/'),
    });
    expect(rendered(directory)).toBe('before');
    const env = await createReadToken('one/*', { policies: [await policy('one/*', ['read', 'list'])] });
    expect(await confetd(directory, args, env)).toMatchObject({ code: 0 });
  });

  test('a deleted version is absent, and a quota delays a listing without failing it', async () => {
    await vault.call('POST', 'sys/mounts/limited', { type: 'kv' });
    const names = Array.from({ length: 40 }, (_, index) => `s${index + 10}`);
    for (const name of names) await vault.call('POST', `limited/app/${name}`, { value: '1' });
    await vault.call('POST', 'sys/quotas/rate-limit/limited', { path: 'limited/', rate: 20 });
    for (const name of 'ab')
      await vault.call('POST', `secret/data/versions/app/${name}`, { data: { value: '1' } });
    await vault.call('DELETE', 'secret/data/versions/app/b');
    const directory = confdir();
    const env = { VAULT_ADDR: vault.url, VAULT_TOKEN: 'root' };
    expect(await confetd(directory, ['vault', '-onetime', '-prefix=/limited'], env)).toMatchObject({
      code: 0,
    });
    expect(rendered(directory)).toBe(`${names.map((name) => `${name}=1 `).join('')}\n`);
    const other = confdir();
    await confetd(other, ['vault', '-onetime', '-prefix=/secret/versions'], env);
    expect(rendered(other)).toBe('a=1 \n');
  });

  test('as a layer, it leaves the paths outside of its mounts to the others, unless the token is invalid', async () => {
    const directory = confdir('', {
      'conf.d/app.toml': '[template]\nsrc = "app.tmpl"\ndest = "app.out"\nkeys = ["/app", "/secret/app"]\n',
      'templates/app.tmpl': '{{getv "/app/port"}} {{getv "/APP_PORT"}} {{getv "/secret/app/a" "default"}}',
    });
    const env = {
      ...(await createReadToken('secret/data/app', { no_default_policy: true })),
      APP_PORT: '80',
    };
    const args = ['-onetime', '-backend=env', '-backend=vault'];
    expect((await confetd(directory, [...args, '-strict'], env)).code).toBe(0);
    expect(statSync(join(directory, 'app.out')).mode & 0o777).toBe(0o600);
    chmodSync(join(directory, 'app.out'), 0o644);
    const warning = expect.stringContaining('every account can read');
    expect(await confetd(directory, [...args, '-strict'], env)).toMatchObject({ code: 1, stderr: warning });
    expect(await confetd(directory, args, env)).toMatchObject({ code: 0, stderr: warning });
    expect((await confetd(directory, args, { ...env, VAULT_TOKEN: 'wrong' })).code).toBe(1);
    const forOtherEngine = await createReadToken('one/app');
    expect((await confetd(directory, args, { ...env, ...forOtherEngine })).code).toBe(1);
    expect(rendered(directory)).toBe('80 80 2');
  });

  test.each([[['vault']], [['-backend=env', '-backend=vault']]])(
    'a forbidden path fails only the files and hooks that read it, with %j',
    async (backends) => {
      const directory = confdir('', {
        ...BY_NAME,
        // The forbidden path is above the one that app.out reads.
        'conf.d/all.toml': '[template]\nsrc = "all.tmpl"\ndest = "all.out"\nkeys = ["/"]\n',
        'templates/all.tmpl': '{{getv "/tree/app/a" "default"}}',
        'all.out': 'before',
      });
      const all = () => readFileSync(join(directory, 'all.out'), 'utf8');
      const env = await createReadToken('one/app');
      const setPolicy = (path: string) =>
        vault.call('PUT', `sys/policy/policy-${policies}`, {
          policy: `path "${path}" { capabilities = ["read", "list"] }`,
        });
      const args = [...backends, '-prefix=/one'];
      const denial = expect.stringContaining('allow "list" on one/');
      expect(await confetd(directory, [...args, '-onetime'], env)).toMatchObject({ code: 1, stderr: denial });
      expect([rendered(directory), all()]).toEqual(['a=1 \n', 'before']);

      writeFiles(directory, {
        'app.out': 'before',
        'conf.d/hook.toml': '[[hook]]\nkeys = ["/app", "/tree"]\ncommand = "touch ran"\n',
        'conf.d/items.toml':
          '[template]\nsrc = "item.tmpl"\ndest = "{{name}}.item"\nfor_each = "/tree/*"\nprune = true\nmin_entries = 0\n',
        'templates/item.tmpl': 'item',
      });
      const daemon = daemonIn(directory, [...args, '-interval=1', '-state-dir=state'], env);
      await daemon.renders('a=1 \n');
      await setPolicy('one/*');
      const exists = (name: string) => existsSync(join(directory, name));
      await eventually(() => expect([all(), exists('app.item')]).toEqual(['1', true]));
      const { length } = daemon.output;
      await setPolicy('one/app');
      await eventually(() => expect(daemon.output.slice(length)).toContain('its files stay as they are'));
      await daemon.end('SIGTERM');
      expect([all(), exists('app.item'), exists('ran')]).toEqual(['1', true, false]);
    },
  );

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
    const daemon = daemonIn(confdir('', BY_NAME), ['vault', '-prefix=/one/login', '-interval=1', ...login]);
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
