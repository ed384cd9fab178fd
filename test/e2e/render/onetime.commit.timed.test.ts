import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Rpc } from '../../compat/etcd/rpc.ts';
import { KINDS, type Server, startServer } from '../../compat/etcd/servers.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { expectFasterThan } from '../../support/timing.ts';

const TEMPLATE = `# {{#each (gets "/app/*") as |pair|}}{{base pair.key}}={{pair.value}} {{/each}}\n`;

function confdir(extra: Readonly<Record<string, string>> = {}): string {
  const directory = scratch();
  writeFiles(directory, {
    'templates/app.hbs': TEMPLATE,
    'conf.d/app.toml': `[template]\nsrc = "app.hbs"\ndest = "${directory}/app.out"\nkeys = ["/app"]\n`,
    ...extra,
  });
  return directory;
}

const once = (directory: string, ...args: readonly string[]) =>
  runConfetd(['--onetime', '--confdir', directory, ...args], { cwd: directory });
const rendered = (directory: string): string => readFileSync(join(directory, 'app.out'), 'utf8');

describe.each(KINDS)('confetd --onetime --backend etcdv3, from %s', (kind) => {
  let server: Server & { stop(): Promise<void> };
  beforeAll(async () => {
    server = await startServer(kind);
    const rpc = new Rpc(server.endpoint);
    await rpc.put('/app/port', '80');
    await rpc.put('/app/host', 'here');
    rpc.close();
  });
  afterAll(() => server?.stop());

  test('renders and exits 0; a second run changes nothing', async () => {
    const directory = confdir();
    const source = ['--backend', 'etcdv3', '--node', `http://${server.endpoint}`];
    const first = await once(directory, ...source);
    expect(first).toMatchObject({ code: 0, stdout: 'app.out  created  1 line\n', stderr: '' });
    expect(rendered(directory)).toBe('# host=here port=80 \n');
    const again = await once(directory, ...source);
    expect(again).toMatchObject({ code: 0, stdout: '1 file up to date\n', stderr: '' });
  });

  test('--noop prints a unified diff of what would change, and writes nothing', async () => {
    const directory = confdir();
    writeFileSync(join(directory, 'app.out'), '# old\n');
    const { code, stdout } = await once(
      directory,
      '--noop',
      '--backend',
      'etcdv3',
      '--node',
      server.endpoint,
    );
    expect(code).toBe(0);
    expect(stdout).toMatch(/^--- .*app\.out/m);
    expect(stdout).toMatch(/^\+\+\+ .*app\.out/m);
    expect(stdout).toMatch(/^@@ -1(,1)? \+1(,1)? @@/m);
    expect(stdout).toContain('\n-# old\n+# host=here port=80 \n');
    expect(rendered(directory)).toBe('# old\n');
  });
});

describe('confetd --onetime', () => {
  test('--backend env', async () => {
    const directory = confdir();
    const { code } = await runConfetd(['--onetime', '--confdir', directory, '--backend', 'env'], {
      cwd: directory,
      env: { APP_PORT: '8080' },
    });
    expect(code).toBe(0);
    expect(rendered(directory)).toContain('port=8080');
  });

  test.each([
    ['keys.yaml', 'app:\n  port: 81\n  host: there\n'],
    ['keys.json', '{"app": {"host": "there", "port": 81}}'],
  ])('--backend file, %s', async (name, text) => {
    const directory = confdir({ [name]: text });
    const { code, stderr } = await once(directory, '--backend', 'file', '--file', join(directory, name));
    expect([code, stderr]).toEqual([0, expect.any(String)]);
    expect(rendered(directory)).toBe('# host=there port=81 \n');
  });

  test('exits 1 if any resource failed, after trying all', async () => {
    const directory = confdir({ 'keys.yaml': 'app: { port: 1 }\n' });
    writeFiles(directory, {
      'templates/missing.hbs': '{{getv "/app/none"}}\n',
      'conf.d/aaa.toml': `[template]\nsrc = "missing.hbs"\ndest = "${directory}/missing.out"\nkeys = ["/app"]\n`,
    });
    const { code, stderr } = await once(
      directory,
      '--backend',
      'file',
      '--file',
      join(directory, 'keys.yaml'),
    );
    expect(code).toBe(1);
    expect(stderr).toMatch(/missing\.hbs:1:\d+/);
    expect(rendered(directory)).toBe('# port=1 \n');
    expect(existsSync(join(directory, 'missing.out'))).toBe(false);
  });

  test('exits 1 in bounded time if the source is unreachable, and keeps the file', async () => {
    const directory = confdir();
    writeFileSync(join(directory, 'app.out'), 'before\n');
    const startMs = Date.now();
    const { code, stderr } = await once(
      directory,
      '--backend',
      'etcdv3',
      '--node',
      '127.0.0.1:1',
      '--timeout',
      '1s',
    );
    expect([code, stderr]).toEqual([1, expect.stringContaining('127.0.0.1:1')]);
    expectFasterThan(6_000, Date.now() - startMs);
    expect(rendered(directory)).toBe('before\n');
  });

  test('exits 1 if a check fails, keeping the old file, or if a reload fails', async () => {
    const directory = confdir({ 'keys.yaml': 'app: { port: 1 }\n' });
    const resource = `[template]\nsrc = "app.hbs"\ndest = "${directory}/app.out"\nkeys = ["/app"]\n`;
    const source = ['--backend', 'file', '--file', join(directory, 'keys.yaml')];
    writeFiles(directory, {
      'app.out': 'before\n',
      'conf.d/app.toml': `${resource}check_cmd = "grep -q nope {{.src}}"\n`,
    });
    expect((await once(directory, ...source)).code).toBe(1);
    expect(rendered(directory)).toBe('before\n');
    writeFiles(directory, {
      'conf.d/app.toml': `${resource}check_cmd = "grep -q port {{.src}}"\nreload_cmd = "exit 7"\n`,
    });
    const { code, stderr } = await once(directory, ...source);
    expect([code, stderr.match(/exit 7/g)]).toEqual([1, ['exit 7']]);
    expect(rendered(directory)).toBe('# port=1 \n');
  });

  test('gives up on an unreachable etcd after --retry-max-attempts, even if --timeout is longer', async () => {
    const directory = confdir({});
    writeFiles(directory, {
      'conf.d/app.toml': `[template]\nsrc = "app.hbs"\ndest = "${directory}/app.out"\n`,
    });
    const source = ['--backend', 'etcdv3', '--node', 'http://127.0.0.1:1'];
    const { code, stderr } = await once(directory, ...source, '--retry-max-attempts=2', '--timeout=1h');
    expect([code, stderr]).toEqual([1, expect.stringMatching(/ECONNREFUSED.*with --backend/)]);
  });
});

test.skipIf(peer('nginx') === undefined)(
  'the first run of a confd setup succeeds, although the check of a file needs an earlier one',
  async () => {
    const directory = scratch();
    const resource = (name: string, more = '') =>
      `[template]\nsrc = "${name}.tmpl"\ndest = "${directory}/${name}"\nkeys = ["/app"]\nreload_cmd = "echo reload >> reloads"\n${more}`;
    writeFiles(directory, {
      'templates/events.conf.tmpl': 'events { worker_connections {{getv "/app/connections"}}; }\n',
      'templates/nginx.conf.tmpl': 'pid nginx.pid;\nerror_log stderr;\ninclude events.conf;\n',
      'conf.d/1-events.toml': resource('events.conf'),
      'conf.d/2-main.toml': resource(
        'nginx.conf',
        `check_cmd = "${peer('nginx')} -t -p . -e stderr -c {{.src}}"`,
      ),
    });
    const result = await runConfetd(['-onetime', '-backend', 'env', '-confdir', directory], {
      cwd: directory,
      env: { APP_CONNECTIONS: '64' },
    });
    expect(result.code, result.stderr).toBe(0);
    expect(existsSync(join(directory, 'nginx.conf'))).toBe(true);
    expect(readFileSync(join(directory, 'reloads'), 'utf8')).toBe('reload\n');
  },
);
