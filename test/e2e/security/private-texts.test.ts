// On a store with users, nothing that a narrow role can read quotes another team's value.
import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { Child } from '../../support/child.ts';
import { confetctl } from '../../support/confetctl.ts';
import {
  claimPort,
  eventually,
  scratch,
  spawnConfetctl,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { peers } from '../../support/peers.ts';
import { eachStore, type Store } from '../../support/stores.ts';
import { NGINX } from '../services/proxies.ts';

const MARK = 'zebra';
const PRIVATE = '/_confetd.private/';
/** A host reviews its stored records every 15 s. */
const REVIEW = { timeoutMs: 40_000 };

// The tests continue from each other.
describe.skipIf(!peers('nginx')).each(eachStore())(
  'two hosts on $name',
  { timeout: 120_000 },
  ({ start }) => {
    const directory = scratch();
    const endpoints = new Map<string, string>();
    const hosts: Child[] = [];
    let store: Store;

    /** Runs a command at the host `a`, and returns its output in one line. */
    async function as(user: string, line: string): Promise<string> {
      const login = user === '' ? [] : ['--user', `${user}:pw`];
      const flags = ['--endpoints', endpoints.get('a') ?? '', '--command-timeout', '60s', ...login];
      const { stdout, stderr, exitCode } = await confetctl([...flags, ...line.split(' ')]);
      return `${stdout}${stderr} exit ${exitCode}`.replace(/\s+/g, ' ');
    }
    const shows = (user: string, line: string, pattern: RegExp, options = {}) =>
      eventually(async () => expect(await as(user, line)).toMatch(pattern), options);
    const onBoth = (text: string) => new RegExp(`^(?=.*${text} on a)(?=.*${text} on b)`);

    async function startHost(name: string): Promise<void> {
      const cwd = join(directory, name);
      const check = `check_cmd = "! grep bad {{.src}} | sed 's/$/ on ${name}/' | grep ."`;
      const file = (key: string, rest: string) =>
        `[[template]]\nsrc = "value"\ndest = "${key}.conf"\nprefix = "/${key}"\nkeys = ["/"]\n${rest}\n`;
      const port = await claimPort();
      const nginx = (server: string) =>
        NGINX.config(`upstream mail { server ${server}; }\nserver { listen 127.0.0.1:${port}; }`);
      mkdirSync(join(cwd, 'run'), { recursive: true });
      writeFiles(cwd, {
        'templates/value': '{{getv "/value" ""}}\n{{getv "/server" ""}}\n',
        [NGINX.file]: nginx('127.0.0.1:9'),
        'templates/nginx': nginx('{{getv "/mail/value" "127.0.0.1:9"}}'),
        'templates/all': '{{range gets "/*/*/*"}}{{.Key}}\n{{end}}',
        'conf.d/all.toml': [
          file('shop', check),
          file('billing', check),
          `[[template]]\nsrc = "nginx"\ndest = "${NGINX.file}"\nkeys = ["/mail"]\nservice = ${NGINX.service(cwd)}\n`,
          'rollout = { name = "mail", healthy_for = "100ms" }\n',
          '[[template]]\nsrc = "all"\ndest = "all.conf"\nkeys = ["/"]\n',
          `[[hook]]\nname = "audit"\nkeys = ["/audit"]\ncommand = "echo $CONFETD_VALUE on ${name} >&2; exit 1"\n`,
        ].join(''),
      });
      hosts.push(NGINX.start(cwd));
      await eventually(() => fetch(`http://127.0.0.1:${port}/`, { headers: { connection: 'close' } }));
      const url = `http://127.0.0.1:${await claimPort()}`;
      endpoints.set(name, url);
      const login = ['--username', `host-${name}`, '--password', 'pw'];
      const own = ['--name', name, '--confdir', cwd, '--state-dir', join(cwd, 'state')];
      const proxy = ['--proxy', 'on', '--listen-client-urls', url];
      hosts.push(spawnConfetd([...store.backendFlags, ...login, ...own, ...proxy], { cwd }));
    }

    async function expectHidden(): Promise<void> {
      const lines = ['get --prefix /_confetd/', `get --prefix ${PRIVATE}`, 'rollout status -w json'];
      for (const command of ['status', 'why', 'wait --timeout 10s'])
        lines.push(command, `${command} -w json`);
      for (const user of ['deploy', 'register'])
        for (const line of [...lines, 'rollout status']) {
          const output = await as(user, line);
          expect(output, `${user}: ${line}`).not.toContain(MARK);
          // The role doesn't allow a rollback of another team's keys.
          if (!line.endsWith('json'))
            expect(output, `${user}: ${line}`).not.toMatch(/confetctl rollback \/(billing|mail)/);
        }
    }

    beforeAll(async () => {
      store = await start('--bcrypt-cost', '4');
      for (const line of [
        'role add root',
        'role add deploy --deploy /shop/',
        'role grant-permission deploy read /shop',
        'role add register --register /shop/',
        ...['a', 'b'].flatMap((name) => [
          `role add host-${name}`,
          // The empty prefix is that of all keys.
          `role grant-permission host-${name} read  --prefix`,
          `role grant-permission host-${name} readwrite /_confetd/ --prefix`,
          `role grant-permission host-${name} readwrite ${PRIVATE} --prefix`,
        ]),
        ...['root', 'deploy', 'register', 'host-a', 'host-b'].flatMap((name) => [
          `user add ${name}:pw`,
          `user grant-role ${name} ${name}`,
        ]),
      ])
        expect((await store.confetctl(...line.split(' '))).exitCode, line).toBe(0);
      await startHost('a');
      await startHost('b');
      await shows('', 'status', /2 hosts: 2 up to date/, REVIEW);
    }, 120_000);
    afterAll(async () => {
      await Promise.all(hosts.map((host) => host.end('SIGTERM')));
      await store?.stop();
    });

    test('a store without users gets no second record, and the texts move once it has some', async () => {
      expect(await as('', `put --wait --check=false /billing/value bad-${MARK}`)).toMatch(onBoth(MARK));
      expect(await as('', 'get --prefix /_confetd/details/')).toMatch(onBoth(MARK));
      expect(await as('', `get --prefix ${PRIVATE}`)).toBe(' exit 0');
      expect(await as('', 'auth enable')).toMatch(/exit 0$/);
      await shows('root', `get --prefix ${PRIVATE}`, onBoth(MARK), REVIEW);
      await expectHidden();
    });

    test("no report, answer or halt quotes another team's value, and root still gets every host's error", async () => {
      const { revision } = JSON.parse((await as('root', 'get x -w json')).replace(/exit 0$/, '')).header;
      expect(await as('root', `put --wait --check=false /billing/value bad2-${MARK}`)).toMatch(onBoth(MARK));
      expect(await as('root', `put --wait /audit/value hook-${MARK}`)).toMatch(onBoth(`hook-${MARK}`));
      expect(await as('root', `put --wait --check=false /mail/value 127.0.0.1:bad3-${MARK}`)).toMatch(
        /exit 1$/,
      );
      await shows('root', 'rollout status', new RegExp(`HALTED.*bad3-${MARK}`));
      expect(await as('root', 'rollout pause mail')).toMatch(/exit 0$/);
      expect(await as('root', 'rollout status')).toContain(`bad3-${MARK}`);
      expect(await as('root', 'put /billing/server 127.0.0.1:9')).toMatch(/exit 0$/);
      expect(await as('root', 'del --drain --check=false /billing/server')).toMatch(onBoth(MARK));
      await shows(
        'root',
        'status',
        new RegExp(onBoth(`bad2-${MARK}`).source + onBoth(`hook-${MARK}`).source),
      );
      await expectHidden();
      expect(await as('deploy', 'status')).toMatch(
        /check failed: \[redacted: ask a user who may read all keys.*exit 1$/,
      );

      // The answers are gone by now, but the old revisions have them.
      const now = JSON.parse((await as('root', 'get x -w json')).replace(/exit 0$/, '')).header.revision;
      for (let past = revision; past <= now; past++)
        expect(await as('deploy', `get --prefix /_confetd/ --rev ${past}`)).not.toContain(MARK);
    });

    test('templates and exports ignore the private directory', async () => {
      expect(await as('root', `get --prefix --keys-only ${PRIVATE}`)).toContain(`${PRIVATE}details/a`);
      expect(await as('root', 'put --wait /one/two/three 3')).toMatch(/exit 0$/);
      expect(readFileSync(join(directory, 'a/all.conf'), 'utf8')).toBe('/one/two/three\n');
      expect(await as('root', 'export /')).not.toContain('_confetd');
    });

    test('a narrow user gets the text for its own file from the endpoint', async () => {
      const output = await as('deploy', 'put --wait --check=false /shop/value bad-own');
      expect(output).toMatch(/bad-own on a.*check failed: \[redacted.*exit 1$/);
      expect(output).toMatch(/check failed: \[redacted.*confetctl rollback \/shop\/value/);
      expect(await as('deploy', 'status')).toContain('bad-own on a');
    });

    test("a list sync's problem is private too", async () => {
      const flags = [
        '--endpoints',
        store.endpoint,
        '--user=deploy:pw',
        '--prefix=/shop/list/',
        '--interval=200ms',
      ];
      const listSync = spawnConfetctl(['apply', ...flags, '--', 'sh', '-c', 'exit 7']);
      onTestFinished(async () => {
        await listSync.end('SIGKILL');
      });
      await shows('root', `get --prefix ${PRIVATE}followers/`, /process-\w+ \[".*\b7\b/, REVIEW);
      expect(await as('deploy', 'get --prefix /_confetd/followers/')).toContain('"problem":"[redacted');
      await shows('root', 'status', /list sync \S+: [^[]*\b7\b/, { timeoutMs: 60_000 });
    });

    test('a host without the permission leaves the text out, and names the permission', async () => {
      await as('root', `role revoke-permission host-b ${PRIVATE} --prefix`);
      // Both hosts answer, although only one of them stores private texts.
      expect(await as('root', `put --wait --check=false /billing/value bad4-${MARK}`)).toMatch(
        new RegExp(`bad4-${MARK} on a.*needs the permission readwrite ${PRIVATE} --prefix`),
      );
      await shows('root', 'status', new RegExp(`needs the permission readwrite ${PRIVATE} --prefix`));
      await expectHidden();
    });

    test('the private directory is emptied while a host of the previous release runs', async () => {
      const lease = /lease (\w+)/.exec(await as('root', 'lease grant 100'))?.[1];
      await as('root', `put /_confetd/alive/old 4294967295 --lease ${lease}`);
      await shows('root', 'get /_confetd/details/a', /left out while a host runs confetd 0\.2/, REVIEW);
      await shows('root', `get ${PRIVATE}details/a`, /^ exit 0$/, REVIEW);
      expect(await as('deploy', 'get --prefix /_confetd/')).not.toContain(MARK);
    });
  },
);
