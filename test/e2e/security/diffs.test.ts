// A diff contains lines of its file, so the rules for the file's text apply to it.
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Daemon, scratch, writeFiles } from '../../support/daemon.ts';

const SECRET = 'hunter2';

/** Starts a daemon without users that renders `web.conf` from `/web`, and may find `existing` there. */
async function start(template: string, existing?: { readonly text: string; readonly mode: number }) {
  const directory = scratch();
  // Otherwise the file would be sensitive.
  chmodSync(directory, 0o755);
  const dest = join(directory, 'web.conf');
  writeFiles(directory, {
    'templates/web.tmpl': `${template}port {{getv "/web/port" "80"}}\n`,
    'conf.d/web.toml': `[template]\nsrc = "web.tmpl"\ndest = "${dest}"\nkeys = ["/web"]\nmode = "0644"\n`,
    ...(existing && { 'web.conf': existing.text }),
  });
  if (existing !== undefined) chmodSync(dest, existing.mode);
  const daemon = await Daemon.start({ args: ['--confdir', directory, '--bcrypt-cost', '4'] });
  onTestFinished(async () => {
    await daemon.stop();
  });
  const ctl = async (...args: readonly string[]) => {
    const result = await daemon.confetctl(...args);
    expect(result).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const post = async (path: string, body: object, authorization = '') => {
    const headers = authorization === '' ? {} : { authorization };
    const response = await fetch(`${daemon.url}/v3/${path}`, {
      method: 'POST',
      headers,
      body: JSON.stringify(body),
    });
    const text = await response.text();
    expect(response.status, text).toBe(200);
    return text;
  };
  const enableUsers = async () => {
    await post('auth/role/add', { name: 'web' });
    const perm = { permType: 'READWRITE', key: btoa('/web'), range_end: btoa('/web0') };
    const reports = { permType: 'READ', key: btoa('/_confetd/'), range_end: btoa('/_confetd0') };
    for (const one of [perm, reports]) await post('auth/role/grant', { name: 'web', perm: one });
    for (const name of ['root', 'web']) {
      await post('auth/user/add', { name, password: 'pass' });
      await post('auth/user/grant', { user: name, role: name });
    }
    await post('auth/enable', {});
  };
  const why = async (name?: string) => {
    const token = name && JSON.parse(await post('auth/authenticate', { name, password: 'pass' })).token;
    return await post('render/why', { dest, texts: true }, token);
  };
  // Without any key, an existing file would stay as it is.
  await ctl('put', '/web/port', '80', '--wait');
  return { dest, ctl, post, enableUsers, why };
}

test('without users, no diff shows the text of a file', async () => {
  const { dest, ctl, post, enableUsers, why } = await start(`password ${SECRET}\n`);
  expect(await why()).not.toContain(SECRET);
  const { revision } = JSON.parse(await ctl('put', '/web/port', '81', '-w', 'json')).header;
  await ctl('wait', '--local');
  expect(await why()).not.toContain(SECRET);
  const preview = await post('render/preview', { keys: [{ key: btoa('/web/port') }], revision });
  expect(JSON.parse(preview).files).toMatchObject([{ dest, effect: 'CHANGED' }]);
  expect(preview).not.toContain(SECRET);
  expect(await ctl('why', '--local', dest, '--reveal')).toContain(SECRET);
  await enableUsers();
  expect(JSON.parse(await why('web')).diff).toContain(SECRET);
}, 60_000);

test('the diff of a file that confetd has taken over, or that was edited, requires permission for all keys', async () => {
  const { dest, ctl, enableUsers, why } = await start('', { text: `password ${SECRET}\n`, mode: 0o644 });
  await enableUsers();
  expect(await why('web')).not.toContain(SECRET);
  expect(await why('root')).toContain(SECRET);
  const checkAs = (name: string, port: string, mode = 0o644) => {
    writeFileSync(dest, `password ${SECRET}\n`);
    chmodSync(dest, mode);
    return ctl('put', '--check', '--wait', '--local', `--user=${name}:pass`, '/web/port', port);
  };
  expect(await checkAs('web', '81')).not.toContain(SECRET);
  expect(await checkAs('root', '82')).toContain(`-password ${SECRET}`);
  expect(await checkAs('root', '83', 0o600)).not.toContain(SECRET);
}, 60_000);

test("the diff of a file that others couldn't read before is sensitive", async () => {
  const { dest, ctl, enableUsers, why } = await start('', { text: `password ${SECRET}\n`, mode: 0o600 });
  expect(await ctl('why', '--local', dest, '--reveal')).toContain(SECRET);
  await enableUsers();
  expect(await why('root')).not.toContain(SECRET);
}, 60_000);
