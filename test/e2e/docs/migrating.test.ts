import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CONFD_FLAGS } from '../../../src/config/confd-flags.ts';
import { readConfig } from '../../../src/config/config.ts';
import { readConfigFile } from '../../../src/config/config-file.ts';
import { DAEMON_FLAGS } from '../../../src/config/flags.ts';
import { UNSUPPORTED_BACKENDS } from '../../../src/config/unsupported-backends.ts';
import { Rpc } from '../../compat/etcd/rpc.ts';
import { KINDS, type Server, startServer } from '../../compat/etcd/servers.ts';
import { run } from '../../support/child.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { CONFETD, fileOf } from '../../support/programs.ts';
import { type Example, HERE, type Output, parseExamples, templateInput } from './migration-page.ts';
import { fencesOf } from './resource-page.ts';

const markdown = readFileSync('docs/reference/compatibility/confd.md', 'utf8');
const howTo = readFileSync('docs/how-to/migrate-from-confd.md', 'utf8');
const fixture = readFileSync('test/support/fixtures/confd-examples.md', 'utf8');
const directories = parseExamples(fixture);
const cases = directories.map((directory) => [directory.title, directory] as const);

/** Runs an example, with `confetd` substituted for `confd`. */
async function runExample(
  directory: Example,
  endpoint = '',
): Promise<{ readonly root: string; readonly code: number | null; readonly stderr: string }> {
  const root = scratch();
  const here = (text: string): string => text.replaceAll(HERE, root);
  writeFiles(
    root,
    Object.fromEntries(
      Object.entries(directory.files).map(([path, text]) => [path.slice(HERE.length), here(text)]),
    ),
  );
  mkdirSync(join(root, 'out'), { recursive: true });
  mkdirSync(join(root, 'bin'));
  symlinkSync(fileOf(CONFETD), join(root, 'bin/confetd'));
  const command = here(directory.command)
    .replace(/(^|\s)confd(?=\s)/, '$1confetd')
    .replace('127.0.0.1:2379', endpoint);
  const { code, stderr } = await run('/bin/sh', ['-c', `${command}`], {
    cwd: root,
    env: { PATH: `${join(root, 'bin')}:${process.env.PATH}` },
  });
  return { root, code, stderr };
}

async function expectOutputs(directory: Example, endpoint?: string): Promise<void> {
  const { root, code, stderr } = await runExample(directory, endpoint);
  expect(code, stderr).toBe(directory.exitCode);
  for (const { path, text, mode } of directory.outputs) {
    const file = join(root, path.slice(HERE.length));
    expect(readFileSync(file, 'utf8'), path).toBe(text.replaceAll(HERE, root));
    if (mode !== undefined) expect(statSync(file).mode & 0o7777).toBe(mode);
  }
  const names = directory.outputs.map(({ path }) => path.slice(`${HERE}/out/`.length));
  expect(readdirSync(join(root, 'out')).toSorted()).toEqual(names.toSorted());
}

describe('each example renders as in confd', () => {
  const stored = cases.filter(([, { keys }]) => keys.size > 0);
  test.each(cases.filter(([, { keys }]) => keys.size === 0))('%s', (_, directory) =>
    expectOutputs(directory),
  );

  describe.each(KINDS)('from %s', (kind) => {
    let server: Server & { stop(): Promise<void> };
    beforeAll(async () => {
      server = await startServer(kind);
    });
    afterAll(() => server?.stop());

    test.each(stored)('%s', async (_, directory) => {
      const rpc = new Rpc(server.endpoint);
      await rpc.del('\0', { rangeEnd: Buffer.from([0]) });
      for (const [key, value] of directory.keys) await rpc.put(key, value);
      rpc.close();
      await expectOutputs(directory, server.endpoint);
    });
  });

  test('the fixture has all the expected examples', () => {
    expect(cases.map(([title]) => title)).toEqual([
      'One resource with a check and a reload',
      'Several resources, with a prefix',
      'The env backend',
      'The file backend with JSON, from several files',
      'etcd, with a loop over services for nginx',
      'etcd, with a loop over services for HAProxy',
      'JSON values',
      'Keys with defaults',
      '`owner` and `mode`',
      '`-noop` and `-keep-stage-file`',
      'A missing key',
      'confd.toml',
    ]);
    for (const { title, outputs, command } of directories) {
      expect([title, outputs.length > 0]).toEqual([title, true]);
      expect(command).toMatch(/(^|\s)confd\s/);
    }
  });
});

const go = spawnSync('go', ['version']).status === 0;
if (!go) process.stderr.write('skipped: go is not installed (Debian: apt-get install golang-go)\n');

/** The generator only models confd's functions, but uses Go's real template engine. */
describe.skipIf(!go)(
  "the outputs of the examples match those of Go's text/template for the same keys",
  () => {
    const program = join(scratch(), 'generator');
    beforeAll(() => {
      const built = spawnSync('go', ['build', '-o', program, '.'], {
        cwd: 'test/support/fixtures/gotemplate/generator',
        encoding: 'utf8',
      });
      if (built.status !== 0) throw new Error(built.stderr);
    }, 120_000);

    const renderedOutputs = directories.flatMap((directory) =>
      directory.outputs
        .filter(({ template }) => template !== undefined)
        .map((output) => [directory.title, output.path, directory, output] as const),
    );
    test.each(renderedOutputs)('%s: %s', (_title, _path, directory, output) => {
      expect(renderedByGo(directory, output)).toEqual({ out: output.text, err: null });
    });

    function renderedByGo(
      directory: Example,
      output: Output,
    ): { readonly out: unknown; readonly err: unknown } {
      const data = join(scratch(), 'data.json');
      writeFileSync(data, JSON.stringify(templateInput(directory, output)));
      const input = `${JSON.stringify(directory.files[`${HERE}/confd/templates/${output.template}`])}\n`;
      const { stdout, stderr } = spawnSync(program, [data], { input, encoding: 'utf8' });
      const response: unknown = JSON.parse(stdout || JSON.stringify({ err: stderr }));
      if (typeof response !== 'object' || response === null || !('out' in response) || !('err' in response))
        throw new Error(stderr);
      return { out: response.out, err: response.err };
    }
  },
);

describe('the description of the command line', () => {
  const rows = [
    ...(markdown + fixture).matchAll(/^\| `([\w-]+)` \| (?:`([\w-]+)`)? ?\| ([^|]+) \| ([^|]+) \|$/gm),
  ].map(([, flag = '', key = '', theirs = '', ours = '']) => ({ flag, key, theirs, ours }));
  /** Flags that confd doesn't have. */
  const own = [
    'prefix-mode',
    'diff',
    'reveal',
    'diff-context',
    'color',
    'render-timeout',
    'max-output-bytes',
    'template-set',
  ];

  test('lists exactly the flags of confd', () => {
    const flags = [...Object.keys(CONFD_FLAGS), 'log-level', 'table'].filter((flag) => !own.includes(flag));
    expect(rows.map(({ flag }) => flag).toSorted()).toEqual(flags.toSorted());
  });

  test.each(rows.map((row) => [row.flag, row] as const))(
    '--%s has the documented default and configuration key',
    (flag, row) => {
      const spec = Object.entries(DAEMON_FLAGS).find(([name]) => name === flag)?.[1];
      const documented = row.ours.startsWith('the same') ? row.theirs : row.ours;
      const shown = /^`(.*?)`/.exec(documented)?.[1] ?? '';
      if (documented.startsWith('by backend')) expect(spec?.default).toEqual([]);
      else if (spec?.kind === 'duration') expect(Number(shown) * 1000).toBe(spec.default);
      else expect(shown).toBe(String(spec?.default));
      const file = join(scratch(), 'confd.toml');
      const value = spec?.kind === 'boolean' ? 'true' : spec?.kind === 'duration' ? '7' : '"https"';
      if (row.key === '') return;
      writeFileSync(file, `${row.key} = ${value}\n`);
      const entries = readConfigFile(file, DAEMON_FLAGS);
      expect([entries?.warnings, Object.keys(entries?.entries ?? {})]).toEqual([[], [flag]]);
    },
  );

  test('has the defaults that differ on the page, not in the fixture', () => {
    const differing = rows.filter(({ theirs, ours }) => !ours.startsWith('the same') && ours !== theirs);
    expect(differing).not.toEqual([]);
    for (const { flag } of differing) expect(markdown).toContain(`\n| \`${flag}\` |`);
  });

  test('lists the unsupported backends', () => {
    const [, list = ''] = /^- Backends: (.*?)\. Consul/m.exec(markdown) ?? [];
    expect(
      list
        .match(/[a-z]\w+/g)
        ?.filter((word) => UNSUPPORTED_BACKENDS.includes(word))
        .toSorted(),
    ).toEqual(UNSUPPORTED_BACKENDS.toSorted());
  });

  test('has valid unit files and commands', async () => {
    const commands = fencesOf(howTo).flatMap(({ language, text }) =>
      language === 'ini'
        ? text.split('\n').flatMap((line) => /^ExecStart=\S+ (.*)$/.exec(line)?.[1] ?? [])
        : [],
    );
    expect(commands).toHaveLength(2);
    for (const command of commands)
      expect(readConfig([...command.split(' '), '-config-file', '/none'], {})?.flags).toMatchObject({
        layers: [{ backend: 'etcdv3' }],
        prefix: '/production',
        watch: true,
      });
    const invocations = [...howTo.matchAll(/confetd (render|validate) (--.*?)(?:; done)?$/gm)].filter(
      ([, , flags = '']) => flags.includes('--confdir'),
    );
    expect(invocations).toHaveLength(3);
    for (const [, word = '', flags = ''] of invocations) {
      const { stdout } = await runConfetd([word, '--help-all']);
      for (const [flag] of flags.matchAll(/--[\w-]+/g)) expect(stdout).toContain(`      ${flag}`);
    }
  });
});
