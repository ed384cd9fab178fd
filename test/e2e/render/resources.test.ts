import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type Result, run } from '../../support/child.ts';
import { Daemon, eventually, runConfetd, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NOT_REGULAR, SRC_OUTSIDE, UNKNOWN_TARGET } from '../../support/messages.ts';
import { CONFETD } from '../../support/programs.ts';
import { ANY, pausedBy, reasonPattern } from '../../support/reasons.ts';

const isRoot = process.getuid?.() === 0;

function template(lines: readonly string[]): string {
  return ['[template]', ...lines, ''].join('\n');
}

/** The arguments for a one-shot render of a directory from its keys.yaml. */
const onceArgs = (directory: string): readonly string[] => [
  '--onetime',
  '--backend=file',
  `--file=${directory}/keys.yaml`,
  `--confdir=${directory}`,
];

function once(
  directory: string,
  args: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<Result> {
  return runConfetd([...onceArgs(directory), ...args], { cwd: directory, env });
}

describe('a one-shot with resources of every kind', () => {
  test('an unknown owner is a warning, and an error with --strict', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'keys.yaml': 'a: "1"\n',
      'templates/a.tmpl': '{{getv "/a"}}\n',
      'conf.d/a.toml': template([
        'src = "a.tmpl"',
        `dest = "${directory}/a.out"`,
        'owner = "no-such-user"',
        'keys = ["/a"]',
      ]),
    });
    const strict = await once(directory, ['--strict']);
    expect(strict.code).toBe(1);
    expect(strict.stderr).toContain('a.toml:1: this host has no owner "no-such-user": name an account');
    expect(existsSync(join(directory, 'a.out'))).toBe(false);
    const lenient = await once(directory);
    expect([lenient.code, readFileSync(join(directory, 'a.out'), 'utf8')]).toEqual([0, '1\n']);
    expect(lenient.stderr).toContain('this host has no owner "no-such-user"');
  });

  test('invalid destinations and templates are reported with their files, and everything else is rendered', async () => {
    const directory = scratch();
    mkdirSync(join(directory, 'a-directory'));
    mkdirSync(join(directory, 'real'));
    symlinkSync('real/linked.out', join(directory, 'linked.out'));
    symlinkSync('loop', join(directory, 'loop'));
    execFileSync('mkfifo', [join(directory, 'a-pipe')]);
    const bad: Record<string, readonly [dest: string, src: string, expected: RegExp]> = {
      directory: [
        `${directory}/a-directory`,
        'good.hbs',
        new RegExp(String.raw`directory\.toml:1: dest \S+a-directory is ${NOT_REGULAR} but a directory`),
      ],
      device: [
        '/dev/null',
        'good.hbs',
        new RegExp(String.raw`device\.toml:1: dest /dev/null is ${NOT_REGULAR}`),
      ],
      pipe: [
        `${directory}/a-pipe`,
        'good.hbs',
        new RegExp(String.raw`pipe\.toml:1: dest \S+a-pipe is ${NOT_REGULAR}`),
      ],
      loop: [`${directory}/loop`, 'good.hbs', /loop\.toml:1: dest \S+loop: ELOOP/],
      twice: [
        `${directory}/good.out`,
        'good.hbs',
        /twice\.toml:1:1: dest \S+ is claimed by \S+good2?\.toml:1 too/,
      ],
      outside: [
        `${directory}/outside.out`,
        '../keys.yaml',
        new RegExp(String.raw`outside\.toml:2:7: src = "\.\./keys\.yaml" ${SRC_OUTSIDE}`),
      ],
      cycle: [`${directory}/cycle.out`, 'one.hbs', /one\.hbs:\d+:\d+: .*(?:itself|nested partials)/],
      missing: [`${directory}/missing.out`, 'missing.hbs', /Missing template: \S+missing\.hbs/],
    };
    writeFiles(directory, {
      'keys.yaml': 'a: "1"\n',
      'templates/good.hbs': '{{getv "/a"}}',
      'templates/one.hbs': '{{> two}}',
      'templates/two.hbs': '{{> one}}',
      ...Object.fromEntries(
        Object.entries(bad).map(([name, [dest, src]]) => [
          `conf.d/${name}.toml`,
          template([`src = "${src}"`, `dest = "${dest}"`]),
        ]),
      ),
      'conf.d/good2.toml': template(['src = "good.hbs"', `dest = "${directory}/good.out"`]),
      'conf.d/binary.toml': template(['src = "binary.hbs"', `dest = "${directory}/binary.out"`]),
      'conf.d/fine.toml': template(['src = "good.hbs"', `dest = "${directory}/fine.out"`]),
      'conf.d/linked.toml': template(['src = "good.hbs"', `dest = "${directory}/linked.out"`]),
    });
    writeFileSync(join(directory, 'templates/binary.hbs'), Buffer.from([0x61, 0xff, 0xfe]));
    const { code, stderr } = await once(directory);
    expect(code).toBe(1);
    for (const [name, [, , expected]] of Object.entries(bad)) expect(stderr, name).toMatch(expected);
    for (const name of ['fine', 'linked'])
      expect(readFileSync(join(directory, `${name}.out`), 'utf8')).toBe('1');
    expect([...readFileSync(join(directory, 'binary.out'))]).toEqual([0x61, 0xff, 0xfe]);
    expect(lstatSync(join(directory, 'linked.out')).isSymbolicLink()).toBe(true);
    expect(existsSync(join(directory, 'good.out'))).toBe(false);
    expect(statSync('/dev/null').isCharacterDevice()).toBe(true);
  });

  test('expands environment variables in dest, and joins prefixes', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'keys.yaml': 'prod: {app: {a: joined}}\napp: {a: replaced}\n',
      'templates/a.tmpl': '{{getv "/a"}}',
      'conf.d/a.toml': template([
        'src = "a.tmpl"',
        `dest = "${directory}/\${APP_FILE}.out"`,
        'prefix = "/app"',
      ]),
    });
    const joined = await once(directory, ['--prefix', '/prod', '--prefix-mode', 'join'], { APP_FILE: 'x' });
    expect([joined.code, readFileSync(join(directory, 'x.out'), 'utf8')]).toEqual([0, 'joined']);
    const unset = await once(directory);
    expect(unset.stderr).toMatch(/a\.toml:3:8: dest: the environment variable APP_FILE isn't set/);
  });

  test.skipIf(!isRoot)('writes in place to a bind-mounted file', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'keys.yaml': 'a: "a longer text than before"\n',
      'templates/a.tmpl': '{{getv "/a"}}\n',
      'conf.d/a.toml': template(['src = "a.tmpl"', `dest = "${directory}/a.out"`]),
      source: 'old\n',
      'a.out': '',
    });
    const inode = statSync(join(directory, 'source')).ino;
    // Use a separate mount namespace, as a container does.
    const script = `mount --bind "${directory}/source" "${directory}/a.out" && exec "$@"`;
    const command = ['sh', '-c', script, 'sh', ...CONFETD, ...onceArgs(directory)];
    const result = await run('unshare', ['-m', ...command], { cwd: directory });
    expect(result).toMatchObject({ code: 0 });
    expect(readFileSync(join(directory, 'source'), 'utf8')).toBe('a longer text than before\n');
    expect(statSync(join(directory, 'source')).ino).toBe(inode);
    expect(readdirSync(directory).filter((name) => name.startsWith('.a.out'))).toEqual([]);
  });
});

describe('a daemon', () => {
  const advertise = { client: 'http://127.0.0.1:1', peer: 'http://127.0.0.1:2' };

  test('renders one file per item, and prunes the files of deleted items, also after a restart', async () => {
    const directory = scratch();
    mkdirSync(join(directory, 'sites'));
    writeFiles(directory, {
      'templates/site.tmpl':
        'server {{getenv "CONFETD_NAME"}} {{getv (printf "%s/host" (getenv "CONFETD_ITEM"))}}\n',
      'templates/site.hbs': 'name {{@name}} of {{@item}}\n',
      'conf.d/sites.toml': `[[template]]
src = "site.tmpl"
dest = "${directory}/sites/{{name}}.conf"
for_each = "/sites/*"
reload_cmd = "ls ${directory}/sites | tr '\\\\n' ' ' >> ${directory}/reloads; echo >> ${directory}/reloads"

[[template]]
src = "site.hbs"
dest = "${directory}/sites/{{name}}.name"
for_each = "/sites/*"
`,
    });
    const daemon = await Daemon.start({ cwd: directory, advertise, args: ['--confdir', directory] });
    for (const name of ['a', 'b'])
      await daemon.confetctl('put', '--wait', `/sites/${name}/host`, `${name}.example`);
    expect(readFileSync(join(directory, 'sites/a.conf'), 'utf8')).toBe('server a a.example\n');
    expect(readFileSync(join(directory, 'sites/b.name'), 'utf8')).toBe('name b of /sites/b\n');
    writeFiles(directory, { 'sites/mine.conf': 'by hand' });
    await daemon.confetctl('del', '/sites/b/host');
    await eventually(() =>
      expect(readdirSync(join(directory, 'sites'))).toEqual(['a.conf', 'a.name', 'mine.conf']),
    );
    await waitForFile(join(directory, 'reloads'), (text) =>
      text.trimEnd().endsWith('a.conf a.name mine.conf'),
    );
    await daemon.confetctl('put', '--wait', '/sites/c/host', 'c.example');
    await daemon.stop();
    expect(readdirSync(join(directory, 'sites'))).toContain('c.conf');
    // Delete the key while the renderer isn't running, so that it misses the event.
    const store = await Daemon.start({
      cwd: directory,
      advertise,
      dataDir: daemon.dataDir,
      args: ['--no-render'],
    });
    await store.confetctl('del', '/sites/c/host');
    await store.stop();
    await daemon.restart();
    await eventually(() =>
      expect(readdirSync(join(directory, 'sites'))).toEqual(['a.conf', 'a.name', 'mine.conf']),
    );
    await daemon.stop();
  });

  test('leaves a paused file alone across a restart, catches up on resume, and follows a rollback', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/a.tmpl': '{{getv "/app/a" "none"}}\n',
      'conf.d/a.toml': template(['src = "a.tmpl"', `dest = "${directory}/a.out"`]),
    });
    const out = join(directory, 'a.out');
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    const put = await daemon.confetctl('put', '--wait', '/app/a', 'first', '-w', 'json');
    expect(put.code).toBe(0);
    const paused = await daemon.confetctl('pause', out);
    expect(paused).toMatchObject({ code: 0, stdout: expect.stringMatching(`paused:\\s+${out}\n`) });
    await daemon.stop();
    await daemon.restart();
    const blocked = await daemon.confetctl('put', '--wait', '/app/a', 'second');
    expect(blocked.stderr).toContain(`confetctl resume ${out} `);
    expect(blocked.stderr).toMatch(new RegExp(String.raw`${pausedBy('account')} \S+ at`));
    expect(readFileSync(out, 'utf8')).toBe('first\n');
    await daemon.confetctl('resume');
    await waitForFile(out, (text) => text === 'second\n');
    const past = /"ModRevision" : (\d+)/.exec(
      (await daemon.confetctl('get', '/app/a', '-w', 'fields')).stdout,
    )?.[1];
    const back = await daemon.confetctl('rollback', '/app/', '--revision', String(Number(past) - 1));
    expect(back.stdout).toMatch(/^revision \d+: 1 put, 0 deleted\n$/);
    await waitForFile(out, (text) => text === 'first\n');
    const unknown = await daemon.confetctl('accept', '/no/such');
    expect(unknown.code).not.toBe(0);
    expect(unknown.stderr).toContain(`${UNKNOWN_TARGET} /no/such;`);
    const metrics = await (await fetch(`${daemon.url}/metrics`)).text();
    expect(metrics).toContain(`confetd_render_resource_ready{resource="a",dest="${out}"} 1`);
    await daemon.stop();
  });

  test("swaps a group atomically: a file that can't be rendered blocks the others, and a failed verify rolls all back", async () => {
    const directory = scratch();
    writeFiles(directory, {
      'templates/a.tmpl': '{{getv "/a"}}\n',
      'templates/b.tmpl': '{{getv "/b"}}\n',
      'verify.sh': `! grep -q bad "${directory}/a.out"\n`,
      'conf.d/lb.toml': `[[group]]
name = "lb"
verify_cmd = ["sh", "${directory}/verify.sh"]
reload_cmd = "cat ${directory}/a.out ${directory}/b.out >> ${directory}/reloads"
[[group.template]]
src = "a.tmpl"
dest = "${directory}/a.out"
[[group.template]]
src = "b.tmpl"
dest = "${directory}/b.out"
`,
    });
    const daemon = await Daemon.start({ cwd: directory, args: ['--confdir', directory] });
    await daemon.confetctl('put', '--wait', '/a', '1');
    expect(existsSync(join(directory, 'a.out'))).toBe(false);
    await daemon.confetctl('put', '--wait', '/b', '1');
    const both = (): string =>
      readFileSync(join(directory, 'a.out'), 'utf8') + readFileSync(join(directory, 'b.out'), 'utf8');
    expect(both()).toBe('1\n1\n');
    await daemon.confetctl('del', '/b');
    const blocked = await daemon.confetctl('put', '--wait', '/a', '2');
    expect(blocked.stderr).toMatch(
      reasonPattern({ code: 'GroupBlocked', by: ANY, cause: { code: 'TemplateFailed', detail: ANY } }),
    );
    expect(both()).toBe('1\n1\n');
    const accepted = await daemon.confetctl('put', '--wait', '/b', '2');
    expect(accepted.code).toBe(0);
    await daemon.confetctl('put', '--wait', '--check=false', '/a', 'bad');
    expect(both()).toBe('2\n2\n');
    expect(readFileSync(join(directory, 'reloads'), 'utf8')).toBe('1\n1\n2\n2\n');
    await daemon.stop();
  });
});
