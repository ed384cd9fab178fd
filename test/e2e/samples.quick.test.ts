import { cpSync, existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { run } from '../support/child.ts';
import { Daemon, eventually, runConfetctl, scratch, waitForFile } from '../support/daemon.ts';
import { BAD_VALUE } from '../support/messages.ts';
import { peer } from '../support/peers.ts';
import { ANY, reasonPattern } from '../support/reasons.ts';

const ROOT = resolve(import.meta.dirname, '../..');
const SAMPLES = ['conf.d/changes.toml', 'conf.d/haproxy.toml', 'conf.d/nginx.toml', 'templates'];

const NOT_RUNNING = reasonPattern({ code: 'NotRunning', service: ANY, detail: '', isExpected: true }).source;
const CHECK_SKIPPED = reasonPattern({ code: 'CheckSkipped', program: ANY }).source;

const notes = (pattern: string) => new RegExp(String.raw`^note: .*/(nginx|haproxy)\.\w+: ${pattern}\n`, 'gm');

/** nginx and HAProxy aren't running, which `put --wait` says. Where one is missing, it says that too. */
function withoutNotes(stderr: string): string {
  return stderr
    .replace(notes(CHECK_SKIPPED), (line, name) => (peer(name) === undefined ? '' : line))
    .replace(notes(NOT_RUNNING), '');
}

/** A new user's first steps: running the samples against an empty store. */
describe('the samples', () => {
  let directory: string;
  let daemon: Daemon;
  let nginx: string;
  let haproxy: string;
  beforeAll(async () => {
    directory = scratch();
    // Copy only the samples, because users who try confetd in the checkout add their own files.
    for (const name of SAMPLES) cpSync(join(ROOT, name), join(directory, name), { recursive: true });
    daemon = await Daemon.start({ cwd: directory, args: ['--demo', '--confdir', '.'] });
    nginx = join(directory, 'out/nginx.conf');
    haproxy = join(directory, 'out/haproxy.cfg');
  });
  afterAll(() => daemon?.stop());

  const accepted = async (): Promise<void> => {
    const programs = [
      [peer('nginx'), '-p', join(directory, 'out'), '-t', '-c', nginx],
      [peer('haproxy'), '-c', '-f', haproxy],
    ] as const;
    for (const [program, ...args] of programs) {
      if (program === undefined) continue;
      const { code, stderr, stdout } = await run(program, args);
      expect([code, `${stdout}${stderr}`]).toEqual([0, expect.any(String)]);
    }
  };

  test('both files are rendered from an empty store, and nginx and haproxy accept them', async () => {
    expect(await waitForFile(nginx, (text) => text.includes('no such service'))).not.toContain('upstream');
    await waitForFile(haproxy, (text) => text.includes('frontend confetd'));
    await accepted();
  });

  test('the daemon prints a command to try, also if its output is a pipe', async () => {
    await eventually(() => expect(daemon.process.stdout).toContain(' put --wait /services/web/a '));
  });

  test('a put with the real etcdctl reaches both files, and nginx and haproxy accept them', async () => {
    const etcdctl = peer('etcdctl');
    const put = async (key: string, value: string): Promise<void> => {
      const { code, stderr } = etcdctl
        ? await run(etcdctl, ['--endpoints', daemon.endpoint, 'put', key, value])
        : await daemon.confetctl('put', key, value);
      expect([code, stderr]).toEqual([0, '']);
    };
    await put('/services/web/a', '127.0.0.1:8001');
    await waitForFile(nginx, (text) => text.includes('server 127.0.0.1:8001; # a'));
    await waitForFile(haproxy, (text) => text.includes('server a 127.0.0.1:8001 check'));
    await put('/services/web/b', '127.0.0.1:8002');
    await put('/services/api/x', '127.0.0.1:9001');
    const text = await waitForFile(nginx, (now) => now.includes('127.0.0.1:9001'));
    expect(text).toContain('upstream api {');
    expect(text).toContain('server 127.0.0.1:8002; # b');
    await waitForFile(
      haproxy,
      (now) => now.includes('backend api') && now.includes('server b 127.0.0.1:8002 check'),
    );
    await accepted();
  });

  test('put --wait prints the files that changed and how long it took', async () => {
    const { code, stdout, stderr } = await daemon.confetctl(
      'put',
      '--wait',
      '/services/web/c',
      '127.0.0.1:8003',
    );
    expect([code, withoutNotes(stderr)]).toEqual([0, '']);
    expect(stderr.match(notes(NOT_RUNNING))).toHaveLength(2);
    expect(stdout).toMatch(/out\/nginx\.conf\s+rev 5\s+[\d.]+ m?s/);
    expect(stdout).toMatch(/out\/haproxy\.cfg\s+rev 5\s+[\d.]+ m?s/);
    // No polling is needed after --wait.
    expect(readFileSync(nginx, 'utf8')).toContain('server 127.0.0.1:8003; # c');
    const elsewhere = await daemon.confetctl('put', '--wait', '/elsewhere', 'x');
    expect(elsewhere.stdout).toContain('no file changed');
  });

  test('an invalid registration is skipped with an error that names its key, and the others are still rendered', async () => {
    const warning = `skipped "/services/web/d": ${BAD_VALUE} IP:PORT`;
    const status = async (): Promise<string> =>
      (await daemon.confetctl('status', '--local', '-w', 'fields')).stdout;
    const bad = await daemon.confetctl(
      'put',
      '--wait',
      '--check=false',
      '/services/web/d',
      '1.2.3.4:1;\nevil on;',
    );
    expect(bad.code).toBe(1);
    expect(bad.stderr).toContain(`nginx.conf: ${warning}`);
    expect(bad.stderr).toContain('haproxy.cfg, ');
    expect((await daemon.confetctl('put', '--wait', '/services/web/c', '127.0.0.1:8004')).code).toBe(0);
    const files = [nginx, haproxy].map((path) => readFileSync(path, 'utf8'));
    for (const text of files) expect(text).toContain('127.0.0.1:8004');
    expect(await status()).toContain('/services/web/d');
    expect([...files, bad.stderr, await status(), daemon.process.output].join()).not.toContain('evil');
    // Once for each file, although both were rendered twice.
    await eventually(() => expect(daemon.process.output.match(new RegExp(BAD_VALUE, 'g'))).toHaveLength(2));

    const again = await daemon.confetctl('put', '--wait', '/services/web/d', '127.0.0.1:8005');
    expect([again.code, withoutNotes(again.stderr)]).toEqual([0, '']);
    expect(await status()).not.toContain('/services/web/d');
    expect((await daemon.confetctl('del', '--wait', '/services/web/d')).code).toBe(0);
  });

  test.for([
    ['nginx', 'nginx.conf.hbs', /nginx\.conf:\d+: unknown directive "bogus"\n +\d+ \| bogus on;/],
    ['haproxy', 'haproxy.cfg.hbs', /haproxy\.cfg.*unknown keyword 'bogus'/s],
  ] as const)('if %s rejects the new file, the old one is kept', async ([program, name, error], { skip }) => {
    skip(peer(program) === undefined);
    const dest = program === 'nginx' ? nginx : haproxy;
    const template = join(directory, 'templates', name);
    const [source, old] = [readFileSync(template, 'utf8'), readFileSync(dest, 'utf8')];
    writeFileSync(template, `${source}bogus on;\n`);
    await eventually(async () => {
      const { code, stderr } = await daemon.confetctl('put', '--wait', '/services/web/c', '127.0.0.1:8004');
      expect([code, stderr]).toEqual([1, expect.stringMatching(error)]);
    });
    expect(readFileSync(dest, 'utf8')).toBe(old);
    writeFileSync(template, source);
    await eventually(async () => expect((await daemon.confetctl('wait', '--local')).code).toBe(0));
  });

  test('status shows the files as up to date, and a restart writes nothing', async () => {
    const expectUpToDate = async (): Promise<void> => {
      const { stdout } = await daemon.confetctl('status', '--local', '-w', 'json');
      const upToDate = { state: 'up_to_date' };
      expect(JSON.parse(stdout)).toMatchObject({ resources: [upToDate, upToDate], hooks: [upToDate] });
    };
    await expectUpToDate();
    expect((await daemon.stop()).code).toBe(0);
    const written = statSync(nginx).mtimeMs;
    await daemon.restart();
    await eventually(expectUpToDate, { what: () => daemon.process.output });
    expect(daemon.process.output).not.toContain('has been updated');
    expect(statSync(nginx).mtimeMs).toBe(written);
  });

  test('both files are still valid after all keys are deleted', async () => {
    expect((await daemon.confetctl('del', '--prefix', '/services')).stdout).toBe('4\n');
    await waitForFile(nginx, (text) => !text.includes('upstream'));
    await waitForFile(haproxy, (text) => !text.includes('backend web'));
    await accepted();
    expect(existsSync(join(directory, 'data/member/wal'))).toBe(true);
  });

  test("confetctl names the endpoint if it can't reach the daemon", async () => {
    const { code, stderr } = await runConfetctl([
      '--endpoints',
      '127.0.0.1:1',
      '--dial-timeout',
      '1s',
      'get',
      'x',
    ]);
    expect(code).not.toBe(0);
    expect(stderr).toContain('127.0.0.1:1');
  });
});
