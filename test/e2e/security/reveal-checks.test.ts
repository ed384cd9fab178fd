import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { run } from '../../support/child.ts';
import {
  Daemon,
  eventually,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peer } from '../../support/peers.ts';
import { claimPort } from '../../support/ports.ts';
import { CONFETCTL } from '../../support/programs.ts';
import { asUser } from '../recipes/as-user.ts';

const REASON = 'unknown "hots" variable';
const REFUSED = /--reveal is for root and the daemon's own account.*exit 1$/s;
const SECRET = 'hunter2';

describe.skipIf(!CAN_ISOLATE || peer('nginx') === undefined)(
  'a check of an nginx with a sensitive file',
  () => {
    let cwd: string;
    let daemon: Daemon;
    const words = (command: string) => ['--command-timeout', '60s', ...command.split(' ')];
    const shown = ({ stdout, stderr, code }: Awaited<ReturnType<typeof run>>) =>
      `${stdout}${stderr}exit ${code}`;
    const ctl = async (command: string) => shown(await daemon.confetctl(...words(command)));
    const post = async (url: string, body: object, headers = {}) =>
      (await fetch(url, { method: 'POST', headers, body: JSON.stringify(body) })).text();
    const REQUEST = { keys: [{ key: btoa('/sites/b'), value: btoa('hots') }], reveal: true };

    beforeAll(async () => {
      cwd = scratch();
      const service = `service = { name = "nginx", config = "${cwd}/n/nginx.conf", pid_file = "${cwd}/n/nginx.pid" }`;
      writeFiles(cwd, {
        'templates/main.tmpl': `pid ${cwd}/n/nginx.pid; error_log ${cwd}/n/error.log; events {}\nhttp { access_log off; include ${cwd}/n/*.site; }\n`,
        'templates/site.hbs': `server { listen unix:${cwd}/{{@name}}.sock; return 200 \${{raw (getv @item)}}; }\n`,
        'templates/auth.tmpl':
          'add_header X-Auth {{getv "/auth/word" "none"}};\nadd_header X-B {{getv "/auth/other" "none"}};\n',
        'conf.d/all.toml': [
          'src = "main.tmpl"\ndest = "n/nginx.conf"\nkeys = ["/main"]',
          'src = "auth.tmpl"\ndest = "n/auth.site"\nkeys = ["/auth"]\nmode = "0600"',
          'src = "site.hbs"\ndest = "n/{{name}}.site"\nfor_each = "/sites/*"',
        ]
          .map((settings) => `[[template]]\n${settings}\ncreate_dest_dirs = true\n${service}\n`)
          .join(''),
        'keys.json': JSON.stringify({ sites: { a: 'host', b: 'hots', c: 'uri' } }),
      });
      daemon = await Daemon.start({
        cwd,
        args: ['--confdir', cwd, '--name', 'main', '--admin-group', 'nogroup'],
      });
      expect(await ctl(`put --wait /auth/other ${SECRET}`)).toMatch(/exit 0$/);
    });
    afterAll(() => daemon.stop());

    test('shows its text to root, but only with --reveal', async () => {
      await ctl('put /sites/b hots');
      const { header } = JSON.parse((await daemon.confetctl('del', '-w', 'json', '/sites/b')).stdout);
      await ctl('wait');
      const logged = daemon.process.output.length;
      for (const command of [
        'put --check /sites/b hots',
        `apply ${cwd}/keys.json`,
        `rollback /sites --dry-run --revision ${header.revision - 1}`,
      ]) {
        const hidden = await ctl(command);
        expect(hidden).toMatch(/\[redacted: repeat this command with --reveal].*exit 1$/s);
        expect(hidden).not.toContain(REASON);
        expect(await ctl(`${command} --reveal`)).toMatch(
          new RegExp(`${REASON}.*nothing was written.*exit 1$`, 's'),
        );
      }
      expect(daemon.process.output.slice(logged)).not.toContain(REASON);
    });

    test('shows the diff and the value only with --reveal', async () => {
      expect(await ctl('put --check /auth/word one')).not.toMatch(/hunter2|"one"/);
      expect(await ctl('put --check --reveal /auth/word two')).toMatch(
        /"one" → "two".*\+add_header X-Auth two.*hunter2.*exit 0$/s,
      );
    });

    test('names the character of a refused value only with --reveal', async () => {
      const txn = async (flags: string) =>
        shown(
          await runConfetctl(['--endpoints', daemon.endpoint, ...words(`txn ${flags}`)], {
            input: '\nput /auth/word a;b\n\n\n',
          }),
        );
      expect(await txn('--wait')).toMatch(/^(?!.*has ";").*nothing was stored.*exit 1$/s);
      expect(await txn('--wait --reveal')).toMatch(/nothing was stored.*has ";".*exit 1$/s);
      expect(await ctl('put --check --reveal /auth/word a;b')).toContain('has ";"');
    });

    test('validate blames the file that has the unknown variable, or names all if several have it', async () => {
      const validate = async (sites: object) => {
        writeFiles(cwd, { 'mock.json': JSON.stringify({ sites }) });
        const { stdout } = await runConfetd(
          ['validate', '--confdir', '.', '--mock', 'mock.json', '--reveal'],
          { cwd },
        );
        return stdout.split('\n').filter((line) => line.includes(REASON));
      };
      const blamed = await validate({ a: 'host', b: 'hots', c: 'uri' });
      expect(blamed.length).toBeGreaterThan(0);
      for (const line of blamed) expect(line).toContain(`error: item "/sites/b", ${cwd}/n/b.site: `);
      for (const line of await validate({ a: 'host', b: 'hots', c: 'hots' }))
        expect(line).toContain(`error: one of 2 files (${cwd}/n/b.site, ${cwd}/n/c.site): `);
    });

    test('reveals nothing to another account, through a store proxy, or to an anonymous HTTP request', async () => {
      const [setpriv, ...flags] = asUser('65534');
      const caps = ['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'];
      const command = words('put --check --reveal /sites/b hots');
      expect(
        shown(
          await run(setpriv, [...flags, ...caps, ...CONFETCTL, '--endpoints', daemon.endpoint, ...command]),
        ),
      ).toMatch(REFUSED);

      const endpoint = `127.0.0.1:${await claimPort()}`;
      const proxy = spawnConfetd([
        ...['--proxy', 'on', '--initial-cluster', `main=http://127.0.0.1:${daemon.peerPort}`, '--no-render'],
        ...['--data-dir', scratch(), '--listen-client-urls', `http://${endpoint}`],
      ]);
      onTestFinished(async () => {
        await proxy.end('SIGTERM');
      });
      await eventually(
        async () => expect((await runConfetctl(['--endpoints', endpoint, 'get', '/a'])).code).toBe(0),
        { timeoutMs: 45_000 },
      );
      expect(shown(await runConfetctl(['--endpoints', endpoint, ...command]))).toMatch(REFUSED);
      for (const url of [daemon.url, `http://${endpoint}`])
        expect(await post(`${url}/v3/render/check`, REQUEST)).toContain('--reveal is for root');
    });

    test('with users, reveals only to one who may read all keys', async () => {
      for (const command of [
        'user add root:pw',
        'user grant-role root root',
        'role add ci --deploy /sites/',
        'role add one',
        'role grant-permission one readwrite /auth/word',
        ...['ci', 'one'].flatMap((name) => [`user add ${name}:pw`, `user grant-role ${name} ${name}`]),
        'auth enable',
      ])
        expect(await ctl(command)).toMatch(/exit 0$/);
      for (const command of [
        '--user ci:pw put --check /sites/b hots',
        '--user one:pw put --check /auth/word $hots',
      ]) {
        expect(await ctl(`${command} --reveal`)).toMatch(REFUSED);
        expect(await ctl(command)).not.toMatch(/hunter2|unknown "hots"|repeat this command/);
      }
      expect(await ctl('--user ci:pw put --wait --reveal /sites/b a;b')).toMatch(REFUSED);
      expect(await ctl('--user root:pw put --check --reveal /sites/b hots')).toContain(REASON);

      const onPage = async (name: string, headers = {}) => {
        const { token } = JSON.parse(
          await post(`${daemon.url}/v3/auth/authenticate`, { name, password: 'pw' }),
        );
        return await post(`${daemon.url}/v3/render/check`, REQUEST, { authorization: token, ...headers });
      };
      expect(await onPage('root')).toContain(JSON.stringify(REASON).slice(1, -1));
      expect(await onPage('ci')).toContain('--reveal is for root');
      expect(await onPage('root', { 'x-forwarded-for': '192.0.2.1' })).toContain('--reveal is for root');
    }, 120_000);
  },
);
