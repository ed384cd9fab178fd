import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { ALIVE_PREFIX } from '../../../src/fleet/keys.ts';
import { REASONS } from '../../../src/render/model/reasons/table.ts';
import { Child, type Result, run } from '../../support/child.ts';
import {
  claimPort,
  Daemon,
  eventually,
  runConfetctl,
  runConfetd,
  scratch,
  spawnConfetd,
  waitForFile,
  writeFiles,
} from '../../support/daemon.ts';
import { REVEAL_FORBIDDEN } from '../../support/messages.ts';
import { peer } from '../../support/peers.ts';
import { CONFETCTL, CONFETD, inShell } from '../../support/programs.ts';
import {
  checkFailed,
  exited,
  firstLineOf,
  reasonText,
  rejectedBy,
  reloadFailed,
} from '../../support/reasons.ts';
import { hasTerminals, onTerminal, pidOf } from '../../support/terminal.ts';
import { replayServer } from '../../unit/backends/replay-server.ts';
import { asUser } from '../recipes/as-user.ts';

/** Occurs in every secret of these tests, and nowhere else. */
const HOOK_FAILED = REASONS.HookFailed.summary;
const MARKER = 'hunter2';

const combinedOutput = ({ stdout, stderr }: Result): string => stdout + stderr;
const base64 = (text: string): string => Buffer.from(text).toString('base64');
const get = async (url: string): Promise<string> => (await fetch(url)).text();
const post = async (url: string, body: object): Promise<string> =>
  (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).text();

describe.skipIf(peer('nginx') === undefined)('a sensitive file of a running nginx', () => {
  const program = peer('nginx') ?? 'nginx';
  let directory: string;
  let file: string;
  let daemon: Daemon;
  let nginx: Child;
  let proxy: Child;
  let proxyEndpoint: string;

  beforeAll(async () => {
    directory = scratch();
    file = join(directory, 'nginx.conf');
    const port = await claimPort();
    const config = (more: string): string => `pid ${directory}/nginx.pid;
error_log ${directory}/error.log notice;
events {}
http {
  ${more}
  access_log off;
  server { listen 127.0.0.1:${port}; return 204; }
}
`;
    const service = `service = { name = "nginx", config = "${file}", pid_file = "${directory}/nginx.pid", log_file = "${directory}/error.log" }`;
    writeFiles(directory, {
      'nginx.conf': config(''),
      'templates/nginx.tmpl': config(
        `{{getv "/secret/line" "" | raw}} add_header X-Host {{getenv "HOST_SECRET"}}; keepalive_timeout {{atoi (getv "/secret/seconds" "1")}}; include ${directory}/*.part;`,
      ),
      'templates/public.tmpl': '{{getv "/public/line" ""}}\n',
      'templates/app.hbs': '{"password": {{{getv "/app/password" "1"}}} }\n',
      'conf.d/all.toml': `[[template]]
src = "nginx.tmpl"
dest = "${file}"
keys = ["/secret"]
mode = "0600"
${service}
rollout = { name = "web", healthy_for = "10ms" }
min_reload_interval = "0s"

[[template]]
src = "public.tmpl"
dest = "${directory}/public.part"
keys = ["/public"]
${service}
min_reload_interval = "0s"
verify_cmd = "! grep -q quote ${directory}/public.part || ! cat ${file}"

[[template]]
src = "app.hbs"
dest = "${directory}/app.json"
keys = ["/app"]
mode = "0640"
output_format = "json"
on_drift = "report"
verify_cmd = "cat {{.dest}}; ! grep -q unverified {{.dest}}"
reload_cmd = "cat {{.dest}}; ! grep -q unloaded {{.dest}} || exit 7"
rollback_on_reload_failure = true

[[hook]]
keys = ["/app"]
sensitive = true
command = "cat; exit 3"
`,
    });
    nginx = new Child(program, ['-p', directory, '-c', file, '-g', 'daemon off;']);
    await eventually(() => get(`http://127.0.0.1:${port}/`), { what: () => nginx.output });
    daemon = await Daemon.start({
      cwd: directory,
      args: ['--confdir', directory, '--log-level', 'debug', '--name', 'main', '--admin-group', '*'],
      env: { HOST_SECRET: `${MARKER}-of-host` },
    });
    // A single member reports its status only if there is another host.
    await daemon.confetctl('put', `${ALIVE_PREFIX}other`, '1');
    proxyEndpoint = `127.0.0.1:${await claimPort()}`;
    proxy = spawnConfetd([
      ...['--proxy', 'on', '--initial-cluster', `main=http://127.0.0.1:${daemon.peerPort}`, '--no-render'],
      ...['--data-dir', scratch(), '--listen-client-urls', `http://${proxyEndpoint}`],
    ]);
    await put('/secret/line', `add_header X-Token ${MARKER}-first;`);
    await eventually(async () => expect(await reserved()).toContain('/_confetd/hosts/main'), {
      timeoutMs: 45_000,
      what: () => proxy.output,
    });
  }, 90_000);
  afterAll(async () => {
    await proxy?.end('SIGTERM');
    await daemon?.stop();
    if (nginx?.running) await nginx.end('SIGTERM');
  });

  const put = (key: string, value: string) =>
    daemon.confetctl('put', '--wait', '--check=false', '--local', '--timeout', '30s', key, value);
  const reserved = async () => combinedOutput(await daemon.confetctl('get', '--prefix', '/_confetd/'));
  const why = async (dest: string, ...flags: readonly string[]) =>
    combinedOutput(await daemon.confetctl('why', '--local', ...flags, dest));

  /** Collects everything that the daemon logs, stores or serves, except the keys themselves and the rendered files. */
  async function outputs(): Promise<Record<string, string>> {
    const found: Record<string, string> = {};
    for (const words of [
      ['status', '--local'],
      ['status', '--local', '-w', 'json'],
      ['wait', '--local', '--timeout', '1s'],
      ['status'],
      ['get', '--prefix', '/_confetd/'],
    ])
      found[words.join(' ')] = combinedOutput(await daemon.confetctl(...words));
    for (const path of ['/health', '/readyz?verbose', '/readyz/render?verbose', '/metrics'])
      found[path] = await get(daemon.url + path);
    const { kvs } = JSON.parse(await post(`${daemon.url}/v3/kv/range`, { key: base64('/secret/line') }));
    found.status = await post(`${daemon.url}/v3/render/status`, {});
    for (const dest of [file, `${directory}/public.part`, `${directory}/app.json`]) {
      found[`why ${dest}`] = (await why(dest)) + (await why(dest, '-w', 'json'));
      found[`page ${dest}`] = await post(`${daemon.url}/v3/render/why`, { dest, limit: 100 });
      expect(found[`page ${dest}`]).toContain('"template_files"');
    }
    const keys = [{ key: base64('/secret/line') }];
    found.preview = await post(`${daemon.url}/v3/render/preview`, { keys, revision: kvs[0].mod_revision });
    const states = join(daemon.dataDir, 'render');
    for (const name of readdirSync(states, { recursive: true, encoding: 'utf8' })) {
      const path = join(states, name);
      if (((statSync(path, { throwIfNoEntry: false })?.mode ?? 0) & 0o004) !== 0 && statSync(path).isFile())
        found[path] = readFileSync(path, 'utf8');
    }
    return { ...found, log: daemon.process.output, 'log of the proxy': proxy.output };
  }

  async function expectNoLeak(): Promise<Record<string, string>> {
    const found = await outputs();
    const leaks = Object.entries(found).flatMap(([name, text]) =>
      text.split('\n').flatMap((line) => (line.includes(MARKER) ? `${name}: ${line}` : [])),
    );
    expect(leaks).toEqual([]);
    return found;
  }

  const reported = (text: string) => eventually(async () => expect(await reserved()).toContain(text));

  test('a good change shows its diff only with --reveal', async () => {
    expect(await put('/secret/line', `add_header X-Token ${MARKER}-second;`)).toMatchObject({ code: 0 });
    const { preview, log } = await expectNoLeak();
    expect(preview).toContain('"sensitive":true');
    expect(log).not.toMatch(/nginx\.conf has md5sum/);
    expect(await why(file, '--reveal')).toMatch(/^-.*hunter2-first.*\n\+.*hunter2-second/m);
    await reported('"sensitive":["/app","/secret"]');
  });

  test('history masks the values of sensitive keys only', async () => {
    await put('/unrelated', 'visible');
    const history = async (...flags: string[]) =>
      (await daemon.confetctl('history', '--prefix', '/', ...flags)).stdout;
    const masked = await history();
    expect(masked).toContain('"visible"');
    expect(masked).not.toContain(MARKER);
    expect(await history('--reveal')).toContain(MARKER);
  });

  test("a failed check shows only the exit code and the line, but root sees nginx's error", async () => {
    const failed = await put('/secret/line', `${MARKER}-directive on;`);
    expect(failed.code).toBe(1);
    expect(combinedOutput(failed)).toContain(`nginx.conf:5: unknown directive "${MARKER}-directive"`);
    await reported(checkFailed());
    const found = await expectNoLeak();
    const redacted = new RegExp(
      `${checkFailed('exit 1')}: nginx\\.conf:5: \\[redacted \\w+: see confetctl why --reveal \\S+nginx\\.conf]`,
    );
    for (const name of ['log', 'status', 'get --prefix /_confetd/']) expect(found[name]).toMatch(redacted);
    expect(await why(file, '--reveal')).toContain(`5 | ${MARKER}-directive on;`);
  });

  test('nothing is revealed through a proxy', async () => {
    const rejection = REVEAL_FORBIDDEN;
    expect(await post(`http://${proxyEndpoint}/v3/render/why`, { dest: file, reveal: true })).toContain(
      rejection,
    );
    expect(
      combinedOutput(await runConfetctl(['--endpoints', proxyEndpoint, 'why', '--local', '--reveal', file])),
    ).toContain(rejection);
    const through = [
      '--endpoints',
      proxyEndpoint,
      'put',
      '--wait',
      '--local',
      '/secret/line',
      `${MARKER}-proxied on;`,
    ];
    const failed = combinedOutput(await runConfetctl(through));
    expect(failed).toContain(checkFailed('exit 1: nginx.conf:5: [redacted'));
    expect(failed).not.toContain(MARKER);
  });

  test.skipIf(process.getuid?.() !== 0)('nothing is revealed to another account of the host', async () => {
    const [setpriv, ...words] = asUser('65534');
    const asNobody = async (...args: readonly string[]) =>
      combinedOutput(
        await run(setpriv, [
          ...words,
          // The checkout and Node.js may be in root's home directory.
          ...['--inh-caps=+dac_read_search', '--ambient-caps=+dac_read_search'],
          ...[...CONFETCTL, '--endpoints', daemon.endpoint, ...args],
        ]),
      );
    const failed = await asNobody('put', '--wait', '--local', '/secret/line', `${MARKER}-nobody on;`);
    expect(failed).toContain(checkFailed('exit 1: nginx.conf:5: [redacted'));
    expect(failed).not.toContain(MARKER);
    expect(await asNobody('why', '--local', '--reveal', file)).toContain(REVEAL_FORBIDDEN);
  });

  test('a template error keeps its position and the name of the key', async () => {
    await put('/secret/line', '');
    expect(combinedOutput(await put('/secret/seconds', `${MARKER}-seconds`))).toContain(
      `parsing "${MARKER}-seconds"`,
    );
    const { log } = await expectNoLeak();
    expect(log).toMatch(/nginx\.tmpl:5:\d+: executing .* at <atoi \(getv \\?"\/secret\/seconds.*\[redacted/);
    await put('/secret/seconds', '2');
  });

  test('command output is redacted for a public file of the same service, since it may quote the sensitive one', async () => {
    const failed = await put('/public/line', '# quote');
    expect(combinedOutput(failed)).toContain(`${MARKER}-of-host`);
    const { status } = await expectNoLeak();
    expect(status).toContain(
      reasonText({ code: 'VerifyFailed', ...exited(1, '[redacted'), rolledBack: true }),
    );
    await put('/public/line', '');
  });

  test("a file that nginx rejects is rolled back, and nginx's log is redacted", async () => {
    // The check can't detect that an existing shared zone is reused with a different key.
    await put('/secret/line', `limit_conn_zone $binary_remote_addr zone=${MARKER}:1m;`);
    const failed = await put('/secret/line', `limit_conn_zone $server_name zone=${MARKER}:1m;`);
    const rejected = firstLineOf(rejectedBy('nginx'));
    expect(combinedOutput(failed)).toMatch(new RegExp(`${rejected}.*limit_conn_zone "hunter2" uses`, 's'));
    await reported('ServiceRejected');
    await expectNoLeak();
    expect(await why(file, '--reveal')).toContain(`limit_conn_zone "${MARKER}" uses`);
  }, 60_000);

  test('output from output_format, verify_cmd, reload_cmd, a hook and a manual edit is redacted', async () => {
    const app = `${directory}/app.json`;
    expect(combinedOutput(await put('/app/password', MARKER))).toContain('is not json');
    expect(combinedOutput(await put('/app/password', `"${MARKER}-unverified"`))).toContain(
      `${MARKER}-unverified`,
    );
    await expectNoLeak();
    expect(combinedOutput(await put('/app/password', `"${MARKER}-unloaded"`))).toContain(
      `${MARKER}-unloaded`,
    );
    expect((await expectNoLeak()).log).toContain(reloadFailed(7, '[redacted'));
    // The file is written, and only the hook fails.
    const good = await put('/app/password', `"${MARKER}-good"`);
    expect(good).toMatchObject({ code: 1, stdout: expect.stringContaining('app.json') });
    expect(good.stderr).toMatch(/hook failed on \/app\/password .*: exit 3: \[redacted/);
    expect(good.stderr).not.toMatch(new RegExp(`app\\.json|${MARKER}`));
    writeFileSync(app, `${MARKER}-by-hand\n`);
    await eventually(async () =>
      expect(combinedOutput(await daemon.confetctl('status', '--local'))).toContain(REASONS.Modified.summary),
    );
    // The diff comes with the next poll, since a request for the status starts no reconcile.
    await eventually(async () => expect(await why(app, '--reveal')).toContain(`-${MARKER}-by-hand`));
    expect((await expectNoLeak()).log).toContain(HOOK_FAILED);
  }, 60_000);

  test("with authentication, a user who may read only the file's keys sees no secret of its host", async () => {
    for (const words of [
      ['user', 'add', 'root:pw'],
      ['user', 'grant-role', 'root', 'root'],
      ['user', 'add', 'narrow:pw'],
      ['role', 'add', 'narrow'],
      ['role', 'grant-permission', 'narrow', '--prefix', 'readwrite', '/secret'],
      ['role', 'grant-permission', 'narrow', '--prefix', 'read', '/_confetd/'],
      ['user', 'grant-role', 'narrow', 'narrow'],
      ['auth', 'enable'],
    ])
      expect(await daemon.confetctl('--command-timeout', '60s', ...words)).toMatchObject({ code: 0 });
    const as = async (user: string, ...args: readonly string[]) =>
      combinedOutput(await daemon.confetctl('--user', `${user}:pw`, ...args));
    const { token } = JSON.parse(
      await post(`${daemon.url}/v3/auth/authenticate`, { name: 'narrow', password: 'pw' }),
    );
    const page = async (method: string, body: object) => {
      const request = { method: 'POST', headers: { authorization: token }, body: JSON.stringify(body) };
      return (await fetch(`${daemon.url}/v3/render/${method}`, request)).text();
    };
    const responses = [
      await page('why', { dest: file }),
      await page('preview', { keys: [{ key: base64('/secret/line'), value: base64('#') }] }),
      await as('narrow', 'why', '--local', '-w', 'json', file),
    ];
    for (const response of responses) expect(response).toContain('"sensitive":true');
    expect(responses.join()).not.toContain(MARKER);
    expect(await as('narrow', 'why', '--local', '--reveal', file)).toContain(REVEAL_FORBIDDEN);
    expect(await as('root', 'why', '--local', '--reveal', file)).toContain(`${MARKER}-of-host`);
  }, 60_000);
});

describe('which files are sensitive', () => {
  /** Renders a file whose check prints it and fails, and returns whether that output is redacted. */
  async function isRedacted(settings: string, prepare: (out: string) => void = () => {}): Promise<boolean> {
    const directory = scratch();
    const out = join(directory, 'out');
    mkdirSync(out, { mode: 0o755 });
    writeFiles(directory, {
      'templates/a.tmpl': '{{getv "/value"}}\n',
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${out}/a"\nkeys = ["/value"]\ncheck_cmd = "! cat {{.src}}"\n${settings}\n`,
    });
    prepare(out);
    const result = await runConfetd(['env', '--onetime', '--confdir', directory], {
      env: { VALUE: MARKER },
    });
    expect(combinedOutput(result)).toContain(checkFailed('exit 1'));
    return !combinedOutput(result).includes(MARKER);
  }

  test("files that others can't read, because of their mode, the existing file or a directory", async () => {
    expect(await isRedacted('')).toBe(false);
    expect(await isRedacted('mode = "0640"')).toBe(true);
    expect(await isRedacted('', (out) => writeFileSync(`${out}/a`, '', { mode: 0o600 }))).toBe(true);
    expect(await isRedacted('mode = "0644"', (out) => chmodSync(out, 0o750))).toBe(true);
  });

  test('the setting overrides that in both directions', async () => {
    expect(await isRedacted('sensitive = true')).toBe(true);
    expect(await isRedacted('mode = "0600"\nsensitive = false')).toBe(false);
  });

  test('all files and hooks whose keys come from Vault', async () => {
    const secret = (password: string) => [
      {
        request: 'GET /v1/sys/internal/ui/mounts/kv/db',
        body: { data: { type: 'kv', path: 'kv/', options: { version: '1' } } },
      },
      { request: 'GET /v1/auth/token/lookup-self', body: { data: { ttl: 0, renewable: false } } },
      { request: 'GET /v1/kv/db', body: { data: { password } } },
      { request: 'GET /v1/kv/db/?list=true', status: 404, body: { errors: [] } },
    ];
    const vault = await replayServer(secret(`${MARKER}-1`));
    const directory = scratch();
    const resource = (name: string) =>
      `[[template]]\nsrc = "${name}"\ndest = "${directory}/${name}.out"\nkeys = ["/kv/db"]\nmode = "0644"\n`;
    writeFiles(directory, {
      'templates/a.tmpl': '{{atoi (getv "/kv/db/password")}}',
      'templates/b.hbs': '{{getv (getv "/kv/db/password")}}',
      'conf.d/all.toml': `${resource('a.tmpl')}${resource('b.hbs')}[[hook]]\nkeys = ["/kv/db"]\ncommand = "! cat"\n`,
    });
    const daemon = spawnConfetd([
      ...[
        '--backend',
        'vault',
        '--node',
        `http://${vault.node}`,
        '--auth-type',
        'token',
        '--auth-token',
        't',
      ],
      ...['--confdir', directory, '--interval', '1', '--log-level', 'debug'],
    ]);
    onTestFinished(async () => {
      await daemon.end('SIGTERM');
    });
    await daemon.printed(/a\.tmpl:1:\d+: executing .*\[redacted/);
    await daemon.printed(/b\.hbs:1:\d+: .*\/kv\/db\/password.*key does not exist: ….*\[redacted/);
    vault.play(secret(`${MARKER}-2`));
    await daemon.printed(HOOK_FAILED);
    expect(daemon.output).not.toContain(MARKER);
  });
});

describe('a sensitive file on the command line', () => {
  function confdir(): string {
    const directory = scratch();
    writeFiles(directory, {
      'keys.yaml': `password: ${MARKER}-new\n`,
      'templates/a.tmpl': '{{getv "/password"}}\n',
      'conf.d/a.toml': `[template]\nsrc = "a.tmpl"\ndest = "${directory}/a"\nkeys = ["/password"]\n`,
    });
    writeFileSync(`${directory}/a`, `${MARKER}-old\n`, { mode: 0o600 });
    return directory;
  }

  test.each([
    ['render --mock keys.yaml', 'is sensitive: name it, or add --reveal'],
    ['render --mock keys.yaml --output json', '"sensitive": true'],
    ['render --mock keys.yaml --diff', 'differs, and is sensitive: --reveal shows how'],
    ['render --mock keys.yaml --diff --output json', '"would change"'],
    ['validate --mock keys.yaml --output json', '"sensitive": true'],
    ['--noop --backend file --file keys.yaml', 'differs, and is sensitive: --reveal shows how'],
  ])('confetd %s shows it only with --reveal', async (line, instead) => {
    const args = [...line.split(' '), '--confdir', '.'];
    const cwd = confdir();
    const redacted = combinedOutput(await runConfetd(args, { cwd }));
    expect(redacted).toContain(instead);
    expect(redacted).not.toContain(MARKER);
    expect(combinedOutput(await runConfetd([...args, '--reveal'], { cwd }))).toContain(`${MARKER}-new`);
  });

  test('confetd render prints a file that is named', async () => {
    const { stdout } = await runConfetd(['render', '--mock', 'keys.yaml', '--confdir', '.', './a'], {
      cwd: confdir(),
    });
    expect(stdout).toBe(`${MARKER}-new\n`);
  });

  test('a command shared with it is redacted, even if fail-fast stops before the file is reached', async () => {
    const cwd = confdir();
    const resource = (dest: string) =>
      `[[template]]\nsrc = "b.tmpl"\ndest = "${dest}"\nreload_cmd = "! cat a"\n`;
    writeFiles(cwd, { 'templates/b.tmpl': 'b', 'conf.d/a.toml': resource('public') + resource('a') });
    const result = await runConfetd(['env', '--onetime', '--failure-mode', 'fail-fast', '--confdir', '.'], {
      cwd,
    });
    expect(combinedOutput(result)).toContain(
      reloadFailed(1, '[redacted: repeat this command with --reveal]'),
    );
    expect(combinedOutput(result)).not.toContain(MARKER);
  });

  test.each(['*', '|'])(
    "an error in the backend's YAML doesn't quote a value that begins with %s",
    async (first) => {
      const cwd = confdir();
      writeFiles(cwd, { 'keys.yaml': `password: ${first}${MARKER}\n` });
      const result = await runConfetd(['file', '--onetime', '--file', 'keys.yaml', '--confdir', '.'], {
        cwd,
      });
      expect([result.code, result.stderr]).toEqual([1, expect.stringContaining('keys.yaml')]);
      expect(combinedOutput(result)).not.toContain(MARKER);
    },
  );

  test('a daemon rejects --reveal', async () => {
    const rejection = await runConfetd(['env', '--reveal', '--confdir', confdir()]);
    expect(rejection.stderr).toContain('--reveal is not for a daemon');
  });

  test.skipIf(!hasTerminals)("a daemon's terminal shows no diff of it", async () => {
    const cwd = confdir();
    const line = `exec ${inShell(CONFETD)} --backend file --file keys.yaml --watch --confdir .`;
    const terminal = onTerminal(line, { cwd });
    await terminal.printed(/written/);
    await waitForFile(`${cwd}/a`, (text) => text.includes('new'));
    process.kill(await pidOf(terminal), 'SIGTERM');
    await terminal.exited;
    expect(terminal.output).not.toContain(MARKER);
  });
});
