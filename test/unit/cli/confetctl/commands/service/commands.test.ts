import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { NodeClock } from '../../../../../../src/lib/node/clock.ts';
import type { OperatingSystem } from '../../../../../../src/services/os/operating-system.ts';
import { type Run, RunningCommand } from '../../../../../support/confetctl.ts';
import { UNKNOWN_RECIPE } from '../../../../../support/messages.ts';
import { SimulatedHost } from '../../../../services/simulated-host.ts';

let confdir: string;
let host: SimulatedHost;

beforeEach(async () => {
  confdir = await mkdtemp(join(tmpdir(), 'confetd-services-'));
  await mkdir(join(confdir, 'services'));
  await writeFile(
    join(confdir, 'services/web.toml'),
    `title = "Web"
tested = ["web 1.2"]
programs = ["web"]
version_cmd = "web -v"
check_cmd = "web -t {{src}}"
reload_signal = "SIGHUP"
proof = { workers = "^web: worker" }
probe = { http = "http://127.0.0.1:{{port}}/", timeout = "50ms" }
[settings]
config = "/etc/web.conf"
pid_file = "/run/web.pid"
port = "80"
`,
  );
  host = new SimulatedHost();
  host.commands.set('web -v', () => ({ output: 'Web server\nversion 1.3\n' }));
  for (const config of ['/etc/web.conf', '/srv/w.conf']) host.commands.set(`web -t ${config}`, () => ({}));
});
afterEach(() => rm(confdir, { recursive: true }));

function service(...argv: readonly string[]): Promise<Run> {
  const running = new RunningCommand(
    ['service', ...argv, '--confdir', confdir],
    {},
    {
      readFile: (path) => readFile(path),
      // Files are read in real time.
      operatingSystem: () =>
        Promise.resolve(Object.create(host, { clock: { value: new NodeClock() } }) as OperatingSystem),
    },
  );
  running.end();
  return running.result;
}

describe('service list and show', () => {
  test('know the recipes of the package and of the host, and say which are broken', async () => {
    await writeFile(join(confdir, 'services/broken.toml'), 'proof = 1');
    const { exitCode, stdout, stderr } = await service('list');
    expect(exitCode).toBe(0);
    expect(stdout).toMatch(/^nginx +nginx \(tested with nginx [\d.]+(, nginx [\d.]+)*\)$/m);
    expect(stdout).toMatch(/^web +Web \(tested with web 1\.2\)$/m);
    expect(stderr).toMatch(/^warning: \S+\/services\/broken\.toml:1:9: proof is 1: expected a table/);
    const json: unknown = JSON.parse((await service('list', '-w', 'json')).stdout);
    expect(json).toContainEqual({ name: 'web', title: 'Web', tested: ['web 1.2'] });
  });

  test('print the files of a recipe', async () => {
    await writeFile(join(confdir, 'services/nginx.toml'), '[settings]\nconfig = "/srv/nginx.conf"\n');
    const { stdout } = await service('show', 'nginx');
    expect(stdout).toMatch(
      /^# \S+\/recipes\/nginx\.toml\n[\s\S]*\nproof = [\s\S]*\n\n# \S+\/services\/nginx\.toml\n\[settings\]\n/,
    );
    expect(await service('show', 'ngnix')).toMatchObject({
      exitCode: 128,
      stderr: `Error: ${UNKNOWN_RECIPE} "ngnix": did you mean "nginx"?\n`,
    });
  });
});

describe('service try', () => {
  test('finds a service that confetd can handle, and changes nothing', async () => {
    const main = host.start('web');
    host.start('web', { parent: main.pid, title: 'web: worker' });
    // An instance with its main file in another directory has its PID file there too.
    host.texts.set('/srv/web.pid', `${main.pid}\n`);
    host.pages.set('http://127.0.0.1:81/', () => ({ status: 200 }));
    const { exitCode, stdout } = await service('try', 'web', '--set', 'port=81', '--set=config=/srv/w.conf');
    expect(stdout).toBe(
      [
        'ok      installed      version 1.3',
        `ok      running        process ${main.pid} (web)`,
        'ok      configuration  /srv/w.conf passes its check',
        'ok      proof          can be read',
        'ok      probe          http://127.0.0.1:81/: status 200',
        '',
        'For a resource in conf.d:',
        'service = { name = "web", port = "81", config = "/srv/w.conf" }',
        '',
      ].join('\n'),
    );
    expect(exitCode).toBe(0);
    expect(host.ran).toEqual(['web -v', 'web -t /srv/w.conf']);
  });

  test('says what is missing, and exits with 1', async () => {
    host.start('web');
    host.commands.set('web -t /etc/web.conf', () => ({
      ok: false,
      exit: { type: 'exited', code: 1 },
      output: 'line 3: unknown\nfailed\n',
    }));
    const { exitCode, stdout, stderr } = await service('try', 'web');
    expect([exitCode, stderr]).toEqual([1, '']);
    expect(stdout).toContain(
      'FAILED  configuration  /etc/web.conf fails its check (exit 1); line 3: unknown; failed\n',
    );
    expect(stdout).toContain('FAILED  proof          no new workers\n');
    expect(stdout).toMatch(/^FAILED {2}probe {10}http:\/\/127\.0\.0\.1:80\/: /m);
    expect(stdout).toContain('\nservice = "web"\n');
  });

  test.each([
    [0, 'ok      comparison     it runs with /etc/app.conf'],
    [1, 'FAILED  comparison     /etc/app.conf is not in effect: port 80'],
    [2, "FAILED  comparison     /etc/app.conf can't be compared: port 80"],
  ])('compares the service with its main file: exit %i', async (code, line) => {
    await writeFile(
      join(confdir, 'services/app.toml'),
      `programs = ["web"]
reload_signal = "SIGHUP"
proof = { exit = true }
compare_cmd = "compare {{dest}}"
settings = { config = "/etc/app.conf" }`,
    );
    host.start('web');
    host.commands.set('compare /etc/app.conf', () => ({
      ok: code === 0,
      exit: { type: 'exited', code },
      output: 'port 80',
    }));
    const { exitCode, stdout } = await service('try', 'app', '--set', 'allow_restart=true');
    expect(stdout).toContain(`${line}\n`);
    expect(stdout).toContain('service = { name = "app", allow_restart = true }');
    expect(exitCode).toBe(code === 0 ? 0 : 1);
  });

  test('says that nothing is running', async () => {
    const { stdout } = await service('try', 'web', '-w', 'json');
    expect(JSON.parse(stdout)).toMatchObject({
      ok: false,
      findings: [
        { about: 'installed', ok: true },
        { about: 'running', ok: false, text: expect.stringContaining('/run/web.pid') },
        { about: 'configuration', ok: true },
        { about: 'proof', ok: false, text: 'can be read only while the service is running' },
        { about: 'probe', ok: false },
      ],
      line: 'service = "web"',
    });
  });

  test.each([
    [['try'], 'expected the name of a service'],
    [['try', 'web', 'x'], 'too many arguments'],
    [['try', 'web', '--set', 'port'], '--set port: expected KEY=VALUE'],
    [['try', 'web', '--set', 'prot=1'], 'unknown key prot: did you mean port?'],
    [['try', 'systemd'], 'systemd needs a unit'],
  ])('%j is rejected', async (argv, expected) => {
    const { exitCode, stderr } = await service(...argv);
    expect([exitCode, stderr]).toEqual([128, expect.stringContaining(expected)]);
  });
});
