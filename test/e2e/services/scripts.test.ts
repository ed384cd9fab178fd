import { chmodSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { SERVICE_RELOAD_FAILED } from '../../support/messages.ts';
import { nginxModules, peer } from '../../support/peers.ts';
import { startManagedProxy } from './managed-proxy.ts';
import { HAPROXY, NGINX, resourceFiles } from './proxies.ts';

const modules = nginxModules('ndk_http', 'ngx_http_lua', 'ngx_http_js');
const say = (text: string): string => `ngx.print("${text}")`;

/** A verification that makes a request while the new file is in place, and fails if that file says "refused". */
const refusing = (port: number): string =>
  `verify_cmd = "curl -s http://127.0.0.1:${port}/app; ! grep -q refused $CONFETD_DEST"`;

/**
 * An nginx with the directive `handler` at /app, and with the value of /main/http in its `http` block. The file `name` has
 * the value of /script.
 */
async function startNginx(name: string, handler: string, first: string, settings = (_port: number) => '') {
  let port = 0;
  const nginx = await startManagedProxy(
    { ...NGINX, config: (sites) => modules + NGINX.config(sites) },
    {
      sites(claimed, directory) {
        port = claimed;
        // The workers read the script.
        chmodSync(directory, 0o755);
        return `{{getv "/main/http" ""}}
          server { listen 127.0.0.1:${port}; location /app { ${handler.replace('FILE', `${directory}/${name}`)} } }`;
      },
      files: (directory, service) => ({
        [name]: first,
        ...resourceFiles(
          directory,
          name,
          '{{getv "/script"}}',
          ['/script'],
          `mode = "0644"\nservice = ${service}\n${settings(port)}`,
        ),
      }),
    },
  );
  await nginx.put('/script', first);
  const putStrictly = (text: string) => nginx.daemon.confetctl('put', '--wait', '--strict', '/script', text);
  return { ...nginx, putStrictly };
}

const LUA = 'content_by_lua_file FILE;';

describe.skipIf(peer('nginx') === undefined || modules === undefined)('a script of nginx', () => {
  test.each(['app.lua', 'handler'])('%s no longer runs after its rollback', async (name) => {
    const nginx = await startNginx(name, LUA, say('first'), refusing);
    // After this reload, the worker hasn't run the script yet.
    expect(await nginx.put('/script', say('second'))).toMatchObject({ code: 0 });
    expect(await nginx.put('/script', say('refused'))).toMatchObject({ code: 1 });
    expect(await nginx.put('/script', say('second'))).toMatchObject({ code: 0 });
    expect(await nginx.page('app')).toBe('second');
  });

  test.each(['app.lua', 'handler'])('%s is unverified without a check or a probe', async (name) => {
    const nginx = await startNginx(name, LUA, say('first'));
    expect(await nginx.putStrictly('ngx.say("a"')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/unverified.*check_cmd.*probe/s),
    });
    const { stdout } = await nginx.daemon.confetctl('status', '--local');
    expect(stdout.split('\n').find((line) => line.includes(name))).not.toContain('loaded by');
  });

  test.each([
    ['check', () => `check_cmd = "grep -q ')$' {{.src}}"`],
    [
      'probe',
      (port: number) =>
        `probe = { http = "http://127.0.0.1:${port}/app", host = "localhost", timeout = "2s" }`,
    ],
  ])('is covered by a %s', async (_title, settings) => {
    const nginx = await startNginx('app.lua', LUA, say('first'), settings);
    expect(await nginx.putStrictly(`user = "b"; ${say('second')}`)).toMatchObject({ code: 0, stderr: '' });
    expect(await nginx.putStrictly('ngx.say("a"')).toMatchObject({ code: 1 });
    expect(await nginx.page('app')).toBe('second');
  });

  test('in JavaScript is compiled by the check, and counts as used', async () => {
    const script = (text: string): string =>
      `var a;\nupstream = "b";\nvar upstream;\nfunction app(r) { r.return(200, "${text}"); }\nexport default { app };\n`;
    const nginx = await startNginx(
      'app.js',
      'js_import main from FILE; js_content main.app;',
      script('first'),
    );
    expect(await nginx.putStrictly(script('second'))).toMatchObject({ code: 0, stderr: '' });
    expect(await nginx.putStrictly('function (')).toMatchObject({ code: 1 });
    expect(await nginx.page('app')).toBe('second');
  });

  test('that fails at the reload is rejected with the first line of its error', async () => {
    const nginx = await startNginx('app.lua', LUA, say('first'));
    const { code, stderr } = await nginx.put('/main/http', 'init_by_lua_block { require "absent" }');
    const { stdout } = await nginx.daemon.confetctl('status', '--local');
    expect(code).toBe(1);
    for (const text of [stderr, stdout]) {
      expect(text.replace(/\s+/g, ' ')).toMatch(
        new RegExp(`${SERVICE_RELOAD_FAILED}.*module 'absent' not found`),
      );
      expect(text).not.toContain('\ufffd');
    }
  });
});

describe.skipIf(peer('haproxy') === undefined)('a script of HAProxy', () => {
  const service = (body: string): string => `core.register_service("app", "http", function(applet)
    applet:set_status(200) applet:start_response() applet:send(${body}) end)`;

  /** `name` has the value of /script. It is app.lua, or else a module that app.lua loads at the first request. */
  async function startHaproxy(name: string, first: string, settings = (_port: number) => '') {
    let port = 0;
    const haproxy = await startManagedProxy(HAPROXY, {
      sites(claimed, directory) {
        port = claimed;
        return `global\n  lua-prepend-path ${directory}/?.lua\n  lua-load ${directory}/app.lua
frontend web\n  bind 127.0.0.1:${port}\n  http-request use-service lua.app if { path /app }`;
      },
      files: (directory, value) => ({
        'app.lua': service('(require "text")'),
        [name]: first,
        ...resourceFiles(
          directory,
          name,
          '{{getv "/script"}}',
          ['/script'],
          `service = ${value}\n${settings(port)}`,
        ),
      }),
    });
    await haproxy.put('/script', first);
    return haproxy;
  }

  test('is compiled by the check, which shows the first line of its error', async () => {
    const { daemon, page } = await startHaproxy('app.lua', service('"first"'));
    const put = (text: string) => daemon.confetctl('put', '--wait', '--strict', '/script', text);
    expect(await put(service('"second"'))).toMatchObject({ code: 0, stderr: '' });
    expect(await put('require "absent"')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/module\s+'absent'\s+not\s+found/),
    });
    expect(await page('app')).toBe('second');
  });

  test('that a request has loaded no longer runs after its rollback', async () => {
    const haproxy = await startHaproxy('text.lua', 'return "first"', refusing);
    expect(await haproxy.put('/script', 'return "second"')).toMatchObject({ code: 0 });
    expect(await haproxy.put('/script', 'return "refused"')).toMatchObject({ code: 1 });
    expect(await haproxy.put('/script', 'return "second"')).toMatchObject({ code: 0 });
    expect(await haproxy.page('app')).toBe('second');
  });
});
