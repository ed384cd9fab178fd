import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { confdir, confetd, rendered } from '../../support/confd-directory.ts';
import {
  claimPort,
  Daemon,
  eventually,
  runConfetd,
  scratch,
  spawnConfetd,
  writeFiles,
} from '../../support/daemon.ts';
import { PORT_IN_USE } from '../../support/messages.ts';
import { checkFailed } from '../../support/reasons.ts';

describe("the validation flags of confd's active fork", () => {
  test('--check-config reports the errors in each file, including a missing directory', async () => {
    const directory = confdir();
    const good = await confetd(directory, ['--check-config']);
    expect([good.code, good.stdout]).toEqual([
      0,
      expect.stringMatching(/^\S+: syntax .*\n1 file from 1 template: no problems\n$/),
    ]);
    writeFiles(directory, {
      'conf.d/bad.toml': '[template]\nsrc = "app.tmpl"\nmode = 0644\n',
      'conf.d/gone.toml': `[template]\nsrc = "gone.tmpl"\ndest = "${directory}/no/directory/x"\nkeys = ["/"]\n`,
    });
    const bad = await confetd(directory, ['--check-config']);
    expect(bad.code).toBe(1);
    expect(bad.stdout).toMatch(/bad\.toml:3:\d+: error: .*mode/);
    expect(bad.stdout).toMatch(/gone\.toml:1:1: error: Missing template: .*gone\.tmpl\n/);
    expect(bad.stdout).toMatch(/gone\.toml:1:1: error: the directory .*no\/directory of dest/);
    expect(bad.stdout).toContain('3 errors');
    const one = await confetd(directory, ['--check-config', '--resource', 'app.toml']);
    expect([one.code, one.stdout]).toEqual([0, good.stdout]);
    const none = await confetd(directory, ['--check-config', '--resource', 'none.toml']);
    expect([none.code, none.stderr]).toEqual([1, expect.stringContaining('resource file not found')]);
  });

  test('--validate parses the templates, and with --mock-data renders them; nothing is written', async () => {
    const directory = confdir('', { 'mock.json': '{"app": {"port": 80}}' });
    const validate = (...args: readonly string[]) => confetd(directory, ['--validate', ...args]);
    expect((await validate()).code).toBe(0);
    writeFiles(directory, { 'templates/app.tmpl': '{{getv "/app/port"}} {{getv "/app/host"}}\n' });
    expect((await validate()).code).toBe(0);
    const missingKey = await validate('--mock-data', join(directory, 'mock.json'));
    expect([missingKey.code, missingKey.stdout]).toEqual([
      1,
      expect.stringContaining('error calling getv: key does not exist: /app/host'),
    ]);
    writeFiles(directory, { 'mock.json': '{"app": {"port": 80, "host": "here"}}' });
    expect((await validate('--mock-data', join(directory, 'mock.json'))).code).toBe(0);
    writeFiles(directory, { 'templates/app.tmpl': '{{if}}\n' });
    const broken = await validate();
    expect([broken.code, broken.stdout]).toEqual([
      1,
      expect.stringMatching(/app\.tmpl:1:.* missing value for if/),
    ]);
    expect(existsSync(join(directory, 'app.out'))).toBe(false);
  });

  test('--validate needs neither the service nor its directory on this host', async () => {
    const directory = confdir('', {
      'conf.d/app.toml': '[template]\nsrc = "app.tmpl"\ndest = "no/directory/x"\ncheck_cmd = "false"\n',
      'mock.json': '{"app": {"port": 80}}',
    });
    expect((await confetd(directory, ['--validate', '--mock-data', 'mock.json'])).code).toBe(0);
    expect((await confetd(directory, ['validate', '--mock', 'mock.json'])).code).toBe(1);
  });

  test('--validate renders each item of a for_each, and checks the output format', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/site.tmpl':
        '{"key": "{{getenv "CONFETD_ITEM"}}", "name": "{{getenv "CONFETD_NAME"}}", "port": {{getv (printf "%s/port" (getenv "CONFETD_ITEM")) | raw}}}\n',
      'conf.d/site.toml': `[template]\nsrc = "site.tmpl"\ndest = "${directory}/{{name}}.json"\nfor_each = "/sites/*"\nkeys = ["/sites/{{name}}"]\noutput_format = "json"\n`,
      'good.json': '{"sites": {"a": {"port": 80}, "b": {"port": 81}}}',
      'lacking.json': '{"sites": {"a": {"port": 80}, "b": {"host": "x"}}}',
      'none.json': '{"site": {"a": {"port": 80}}}',
      'wrong.json': '{"sites": {"a": {"port": "eighty"}}}',
    });
    const validate = (data: string) =>
      confetd(directory, ['--validate', '--mock-data', join(directory, data)]);
    expect(await validate('good.json')).toMatchObject({ code: 0 });
    expect(await validate('none.json')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/warning: .*has no item for for_each = "\/sites\/\*"/),
    });
    expect(await validate('lacking.json')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/error: .*key does not exist: \/sites\/b\/port/),
    });
    expect(await validate('wrong.json')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/line 1, column \d+ of the text for \S+\/a\.json is not json/),
    });
    expect(existsSync(join(directory, 'a.json'))).toBe(false);
  });

  test("--prefix-mode join prepends --prefix to a resource's prefix, with --onetime and with --validate", async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/app.tmpl': '{{getv "/port"}}\n',
      'conf.d/app.toml': `[template]\nsrc = "app.tmpl"\ndest = "${directory}/app.out"\nprefix = "/app"\nkeys = ["/port"]\n`,
      'keys.json': '{"production": {"port": 1, "app": {"port": 2}}}',
    });
    const keys = join(directory, 'keys.json');
    const rendered = async (...args: readonly string[]): Promise<string> => {
      const { code, stderr } = await confetd(directory, [
        '--onetime',
        '--backend=file',
        '--file',
        keys,
        ...args,
      ]);
      expect([code, stderr]).toEqual([0, expect.any(String)]);
      return readFileSync(join(directory, 'app.out'), 'utf8');
    };
    expect(await rendered('--prefix=/production')).toBe('1\n');
    expect(await rendered('--prefix=/production', '--prefix-mode=join')).toBe('2\n');
    writeFiles(directory, { 'keys.json': '{"production": {"app": {"port": 2}}}' });
    const validate = (...args: readonly string[]) =>
      confetd(directory, ['--validate', '--mock-data', keys, '--prefix=/production', ...args]);
    expect((await validate()).code).toBe(1);
    expect((await validate('--prefix-mode=join')).code).toBe(0);
  });

  test("--preflight reads each resource's keys from the backend", async () => {
    const directory = confdir();
    const good = await confetd(directory, ['env', '--preflight'], { APP_A: '1' });
    expect([good.code, good.stdout]).toEqual([
      0,
      expect.stringMatching(/^\S+: syntax .*\n1 file from 1 template: no problems\n$/),
    ]);
    const empty = await confetd(directory, ['env', '--preflight']);
    expect([empty.code, empty.stdout]).toEqual([
      0,
      expect.stringContaining('app.toml:1:1: warning: no keys found under /app'),
    ]);
    const down = await confetd(directory, ['consul', '-n', '127.0.0.1:1', '--preflight']);
    expect([down.code, down.stderr]).toEqual([1, expect.stringContaining('consul (127.0.0.1:1)')]);
    expect(existsSync(join(directory, 'app.out'))).toBe(false);
  });
});

describe("the daemon of confd's active fork", () => {
  const file = (directory: string) => [
    'file',
    '--file',
    join(directory, 'keys.yaml'),
    '--confdir',
    directory,
  ];

  test('--metrics-addr and CONFD_METRICS_ADDR serve health and metrics of a daemon that only renders', async () => {
    const directory = confdir('', { 'keys.yaml': 'app: {a: 1}\n' });
    const port = await claimPort();
    const url = `http://127.0.0.1:${port}`;
    for (const env of [undefined, { CONFD_METRICS_ADDR: `127.0.0.1:${port}` }]) {
      const flag = env === undefined ? [`--metrics-addr=127.0.0.1:${port}`] : [];
      const daemon = spawnConfetd(['--watch', ...flag, ...file(directory)], {
        cwd: directory,
        ...(env === undefined ? {} : { env }),
      });
      await daemon.printed(`Starting metrics server on 127.0.0.1:${port}`);
      await eventually(async () => {
        const { status } = await fetch(`${url}/readyz/render`);
        if (status !== 200) throw new Error('not ready');
      });
      const get = async (path: string) => (await fetch(url + path)).text();
      expect(await get('/health')).toBe('ok');
      expect(await get('/ready')).toBe('ok');
      expect(JSON.parse(await get('/ready/detailed'))).toMatchObject({
        healthy: true,
        details: { backend: 'file' },
      });
      expect(await get('/metrics')).toMatch(/^confetd_render_resource_ready\{.*app\.out"\} 1$/m);
      expect((await daemon.end('SIGTERM')).code).toBe(0);
    }
  });

  test("--metrics-addr also serves a member's metrics", async () => {
    const port = await claimPort();
    const daemon = await Daemon.start({ args: ['--no-render', `--metrics-addr=127.0.0.1:${port}`] });
    const text = async () => (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
    expect(await eventually(text)).toContain('etcd_server_has_leader 1');
    await daemon.stop();
  });

  test('exits before touching any file if the port of --metrics-addr is in use', async () => {
    const directory = confdir('', { 'keys.yaml': 'app: {a: 1}\n' });
    const portOwner = await Daemon.start({ args: ['--no-render'] });
    const { code, stderr } = await runConfetd([...file(directory), `--metrics-addr=${portOwner.endpoint}`], {
      cwd: directory,
    });
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining(`--metrics-addr ${portOwner.endpoint}: ${PORT_IN_USE}`),
    ]);
    expect(existsSync(join(directory, 'app.out'))).toBe(false);
    await portOwner.stop();
  });

  test('--check-cmd-timeout kills a check that hangs', async () => {
    const directory = confdir('check_cmd = "sleep 60"\n', { 'keys.yaml': 'app: {a: 1}\n' });
    const args = [...file(directory), '--onetime', '--check-cmd-timeout=200ms'];
    const { code, stderr } = await runConfetd(args, { cwd: directory });
    expect([code, stderr]).toEqual([1, expect.stringMatching(new RegExp(`${checkFailed()}.*200 ?ms`))]);
  });

  test('a flag without effect causes one warning, and is rejected with --strict', async () => {
    const directory = confdir('', { 'keys.yaml': 'app: {a: 1}\n' });
    const args = [
      ...file(directory),
      '--onetime',
      '--stat-cache-ttl=5s',
      '--systemd-notify',
      '--template-cache',
    ];
    const { code, stderr } = await runConfetd(args, { cwd: directory });
    expect(code).toBe(0);
    expect(stderr.match(/ WARNING .*\n/g)).toEqual([
      expect.stringContaining('--stat-cache-ttl has no effect: templates are watched'),
    ]);
    const strict = await runConfetd([...args, '--strict'], { cwd: directory });
    expect([strict.code, strict.stderr]).toEqual([
      1,
      expect.stringContaining('--strict: --stat-cache-ttl has no effect'),
    ]);
  });

  test('--retry-max-attempts waits for a backend that starts late, and fails if it never starts', async () => {
    const directory = confdir();
    const port = await claimPort();
    const args = [
      'etcd',
      '--node',
      `127.0.0.1:${port}`,
      '--onetime',
      '--confdir',
      directory,
      '--dial-timeout=200ms',
    ];
    const never = await runConfetd([...args, '--retry-max-attempts=2', '--retry-base-delay=10ms'], {
      cwd: directory,
    });
    expect([never.code, never.stderr]).toEqual([1, expect.stringContaining(`127.0.0.1:${port}`)]);
    const late = runConfetd([...args, '--retry-max-attempts=1000', '--timeout=20s'], { cwd: directory });
    const member = spawnConfetd(
      [
        ...['--no-render', '--data-dir', join(directory, 'data')],
        ...[
          '--listen-client-urls',
          `http://127.0.0.1:${port}`,
          '--advertise-client-urls',
          `http://127.0.0.1:${port}`,
        ],
        ...['--listen-peer-urls', `http://127.0.0.1:${await claimPort()}`],
      ],
      { cwd: directory },
    );
    expect((await late).code).toBe(0);
    expect(rendered(directory)).toBe('\n');
    await member.end('SIGTERM');
  }, 40_000);
});

test.each([
  ['file -onetime', 'a=joined \n'],
  ['file -onetime -prefix-mode replace', 'a=replaced \n'],
  ['-backend file -onetime', 'a=replaced \n'],
])("with a global prefix and the resource's own, confetd %s writes %j", async (line, text) => {
  const directory = confdir('prefix = "/own"', {
    'k.yaml': 'prod: {own: {app: {a: joined}}, app: {a: replaced}}',
  });
  await confetd(directory, [...line.split(' '), '-file', 'k.yaml', '-prefix', '/prod']);
  expect(rendered(directory)).toBe(text);
});
