import { createPrivateKey } from 'node:crypto';
import { once } from 'node:events';
import { chmodSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { describe, expect, test } from 'vitest';
import { renderExample } from '../../../docs/generator/examples.ts';
import { Child, run } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { peer, peers } from '../../support/peers.ts';
import { asUser } from '../recipes/as-user.ts';
import { HAPROXY, NGINX, type ProxyKind } from '../services/proxies.ts';
import { issueKeyPair } from '../services/tls.ts';
import { expectPasswordsArrive, FORMS, formsOf, type PasswordTrial, renderForm } from './password-forms.ts';
import { Reader } from './reader.ts';

test('the output of a check shows a password only with --reveal', async () => {
  const reader = await Reader.open('access: Keep secrets out of the output');
  expect(await reader.follow('hidden', 1)).not.toContain('hunter2');
  expect(await reader.follow('revealed', 1)).toContain('hunter2');
});

/** Starts a proxy with one site, and returns its answer to a request. */
async function answerOf(kind: ProxyKind, site: (address: string) => string, headers = {}): Promise<string> {
  const [directory, address] = [scratch(), `127.0.0.1:${await claimPort()}`];
  writeFiles(directory, { [kind.file]: kind.config(site(address)) });
  const master = kind.start(directory);
  try {
    const request = () => fetch(`http://${address}/`, { headers: { ...headers, connection: 'close' } });
    return await (await eventually(request, { what: () => master.output })).text();
  } finally {
    await master.end('SIGTERM');
  }
}

/** Runs PgBouncer with one database and the user `ann`, while `use` runs with the arguments for psql. */
async function withPgBouncer(
  { database, password }: { readonly database: string; readonly password: string },
  use: (args: readonly string[]) => Promise<boolean>,
): Promise<boolean> {
  const [cwd, port] = [scratch(), await claimPort()];
  chmodSync(cwd, 0o755);
  writeFiles(cwd, {
    users: `"ann" ${password}\n`,
    'pgbouncer.ini': `[databases]
app = ${database}
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = ${port}
unix_socket_dir =
server_tls_sslmode = disable
auth_type = scram-sha-256
auth_file = users
admin_users = ann
`,
  });
  const [program, ...args] = asUser('postgres');
  const bouncer = new Child(program, [...args, peer('pgbouncer') ?? '', 'pgbouncer.ini'], { cwd });
  try {
    await bouncer.printed('process up');
    return await use(['-Xw', '-h', '127.0.0.1', '-p', `${port}`, '-U', 'ann', '-c', 'show version']);
  } finally {
    await bouncer.end('SIGKILL');
  }
}

/** PostgreSQL's request for a password in clear text. The answer has a type, a length, the password and a NUL. */
const PASSWORD_REQUEST = Buffer.from('520000000800000003', 'hex');

/** By the table's column "place". The rows of systemd need a booted host, and are in nightly/peers/debian/units.test.ts. */
const TRIALS: Readonly<Record<string, PasswordTrial>> = {
  '`proxy_set_header`': async (text, password) =>
    password ===
    (await answerOf(
      NGINX,
      (address) => `server {
        listen ${address};
        location = / { proxy_set_header Secret ${text}; proxy_pass http://${address}/echo; }
        location = /echo { return 200 $http_secret; }
      }`,
    )),
  '`ssl_password_file`': async (text, passphrase) => {
    const [directory, { crt, key }] = [scratch(), await issueKeyPair()];
    const encryption = { type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase } as const;
    writeFiles(directory, {
      'run/.keep': '',
      passwords: `${text}\n`,
      site: crt,
      'site.key': createPrivateKey(key).export(encryption).toString(),
      'nginx.conf': NGINX.config(`ssl_password_file passwords;\n${NGINX.tlsSite(await claimPort(), 'site')}`),
    });
    return (await run(peer('nginx') ?? '', ['-t', '-p', directory, '-c', 'nginx.conf'])).code === 0;
  },
  '`insecure-password`': async (text, password) =>
    'welcome' ===
    (await answerOf(
      HAPROXY,
      (address) => `userlist users
        user ann insecure-password ${text}
      frontend web
        bind ${address}
        http-request return content-type text/plain string welcome if { http_auth(users) }`,
      { authorization: `Basic ${btoa(`ann:${password}`)}` },
    )),
  '`set-header`': async (text, password) =>
    password ===
    (await answerOf(
      HAPROXY,
      (address) => `frontend web
        bind ${address}
        http-request set-header Secret ${text}
        http-request return content-type text/plain lf-string %[req.fhdr(secret)]`,
    )),
  '`auth_file`': (text, password) =>
    withPgBouncer({ database: 'host=127.0.0.1', password: text }, async (args) => {
      return (await run('psql', [...args, 'pgbouncer'], { env: { PGPASSWORD: password } })).code === 0;
    }),
  '`[databases]`': async (text, password) => {
    const port = await claimPort();
    await using server = createServer().listen(port, '127.0.0.1');
    const database = `host=127.0.0.1 port=${port} user=app password=${text}`;
    return await withPgBouncer({ database, password: '"ann"' }, async (args) => {
      const client = new Child('psql', [...args, 'app'], { env: { PGPASSWORD: 'ann' } });
      const [socket] = await once(server, 'connection');
      await once(socket, 'data');
      socket.write(PASSWORD_REQUEST);
      const [answer] = await once(socket, 'data');
      server.on('connection', (retry) => retry.destroy());
      socket.destroy();
      await client.end('SIGKILL');
      return answer.subarray(5, -1).toString() === password;
    });
  },
};

test.skipIf(!peers('nginx'))("the reference's recipe gets a dollar sign through nginx", async () => {
  const page = readFileSync('docs/reference/templates.md', 'utf8');
  const [, geo, tag] = /`(geo .+?)`.*?`("\{\{replace .+?)`/.exec(page) ?? [];
  const notice = String.raw`Only $5; "$host" \$ 5$`;
  const setup = { keys: { '/app/notice': notice }, syntax: 'nginx' } as const;
  const line = await renderExample('hbs', `return 200 ${tag};`, setup, {});
  expect(await answerOf(NGINX, (address) => `${geo}\nserver { listen ${address}; ${line} }`)).toBe(notice);
});

describe('the table of passwords', () => {
  test.each(formsOf('Node.js'))('is right about $place', async (form) => {
    await expectPasswordsArrive(form, async (text, password) => {
      const cwd = scratch();
      writeFiles(cwd, { '.env': `SECRET=${text}\n` });
      const { stdout } = await run(process.execPath, ['--env-file=.env', '-p', 'process.env.SECRET'], {
        cwd,
      });
      return stdout === `${password}\n`;
    });
  });

  test.each(FORMS)('has a valid template for $place of $program', async (form) => {
    expect(await renderForm(form, 'abc')).toMatch(/^(["']?)abc\1$/);
  });

  test.each([
    ['`postgresql.conf`', String.raw`'a\\b:c d''e'`],
    ['`.pgpass`', String.raw`a\\b\:c d'e`],
    ['a URL', 'a%5Cb%3Ac%20d%27e'],
  ])('escapes a password for %s', async (place, expected) => {
    const form = FORMS.find((one) => one.place === place);
    expect(form && (await renderForm(form, String.raw`a\b:c d'e`))).toBe(expected);
  });

  test
    .skipIf(!peers('nginx', 'haproxy', 'pgbouncer'))
    .each(['nginx', 'HAProxy', 'PgBouncer'].flatMap(formsOf))(
    'is right about $place of $program',
    async (form) => {
      const trial = TRIALS[form.place];
      if (trial === undefined) throw new Error(`there is no trial for ${form.place}`);
      await expectPasswordsArrive(form, trial);
    },
  );
});
