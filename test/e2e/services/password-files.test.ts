// nginx's workers read a password file for each request, so `nginx -t` says nothing about it.
import { chmodSync, existsSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { NGINX, resourceFiles } from './proxies.ts';

const OLD = 'ann:{PLAIN}old';
const NEW = 'ann:{PLAIN}new';
const site = (port: number, directory: string): string =>
  `server { listen 127.0.0.1:${port}; root ${directory}; auth_basic staff; auth_basic_user_file users; }`;

/** The site asks for a password from `users`, and serves `page`. Each file is the value of the key with its name. */
async function start(mode: string, path = 'users') {
  const proxy = await startManagedProxy(NGINX, {
    sites: (port, directory) =>
      site(port, directory).replace(
        'auth_basic_user_file users',
        `set $rest ers; auth_basic_user_file ${path}`,
      ),
    files(directory, service) {
      chmodSync(directory, 0o755);
      const resource = (name: string, text: string) =>
        resourceFiles(
          directory,
          name,
          `{{getv "/${name}" "${text}"}}\n`,
          [`/${name}`],
          `mode = "${name === 'users' ? mode : '0644'}"\nservice = ${service}`,
        );
      return { users: `${OLD}\n`, page: 'hello\n', ...resource('users', OLD), ...resource('page', 'hello') };
    },
  });
  const put = async (key: string, value: string, flag: string) => {
    const { code, stdout, stderr } = await proxy.daemon.confetctl('put', flag, '--strict', key, value);
    return { code, output: stdout + stderr };
  };
  const login = async (password: string): Promise<number> => {
    const headers = { authorization: `Basic ${btoa(`ann:${password}`)}`, connection: 'close' };
    return (await fetch(`http://127.0.0.1:${proxy.port}/page`, { headers })).status;
  };
  return { put, login };
}

describe.skipIf(peer('nginx') === undefined)('a file that auth_basic_user_file names', () => {
  test('is checked as a password file, and a page beside it is not', async () => {
    const { put, login } = await start('0644');
    const refused = { code: 1, output: expect.stringContaining('is not USER:PASSWORD') };
    expect(await put('/users', 'ann', '--check')).toEqual(refused);
    expect(await put('/users', 'ann', '--wait')).toEqual(refused);
    expect(await login('old')).toBe(200);

    expect(await put('/users', NEW, '--check')).toEqual({
      code: 0,
      output: expect.stringContaining('check passed'),
    });
    expect(await put('/users', NEW, '--wait')).toMatchObject({ code: 0 });
    expect([await login('old'), await login('new')]).toEqual([401, 200]);
    expect(await put('/page', 'welcome', '--wait')).toMatchObject({ code: 0 });
  });

  test.skipIf(process.geteuid?.() !== 0)("is refused if the workers can't read it", async () => {
    const { put, login } = await start('0600');
    for (const flag of ['--check', '--wait'])
      expect(await put('/users', NEW, flag)).toMatchObject({ code: 1 });
    expect(await login('old')).toBe(200);
  });

  test.skipIf(process.geteuid?.() !== 0)('is checked or unverified if its path has a variable', async () => {
    const { put, login } = await start('0600', 'us$rest');
    expect(await put('/users', NEW, '--wait')).toMatchObject({ code: 1 });
    expect(await login('old')).toBe(200);
    expect(await put('/users', 'ann', '--wait')).toEqual({
      code: 1,
      output: expect.stringContaining('unverified: nginx: an auth_basic_user_file with a variable'),
    });
    expect(await put('/page', 'welcome', '--wait')).toMatchObject({ code: 0 });
  });

  test('is checked by a one-shot that also writes the first configuration', async () => {
    const cwd = scratch();
    chmodSync(cwd, 0o755);
    const service = `service = ${NGINX.service(cwd)}`;
    writeFiles(cwd, {
      'run/.keep': '',
      ...resourceFiles(
        cwd,
        'nginx.conf',
        NGINX.config(site(1, cwd).replace('127.0.0.1:1', 'unix:run/web')),
        ['/'],
        service,
      ),
      ...resourceFiles(cwd, 'users', '{{getenv "USERS"}}\n', ['/'], `mode = "0644"\n${service}`),
    });
    const render = (USERS: string) =>
      runConfetd(['env', '--onetime', '--confdir', cwd], { cwd, env: { USERS } });
    expect(await render('ann')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is not USER:PASSWORD'),
    });
    expect(existsSync(`${cwd}/users`)).toBe(false);
    expect(await render(NEW)).toMatchObject({ code: 0 });
  });
});
