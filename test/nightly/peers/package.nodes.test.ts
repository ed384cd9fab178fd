import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { fencesOf } from '../../e2e/docs/resource-page.ts';
import { Child, type Result, run } from '../../support/child.ts';
import { claimPort, eventually, scratch, writeFiles } from '../../support/daemon.ts';
import { NPM_PATH } from '../../support/programs.ts';

const ROOT = resolve(import.meta.dirname, '../../..');
/** Absent from a clean checkout. Packing must build whatever it needs. */
const GENERATED = ['.git', 'node_modules', 'dist', 'out'];

/** CI adds the oldest version that confetd supports. */
const NODES = [process.execPath, process.env.TEST_OLDEST_NODE ?? []].flat();

async function npm(args: readonly string[], cwd: string): Promise<Result> {
  const env = { PATH: NPM_PATH, NODE_EXTRA_CA_CERTS: process.env.TEST_CA_CERTS ?? '' };
  const result = await run('npm', args, { cwd, env, timeoutMs: 300_000 });
  if (result.code !== 0) throw new Error(`npm ${args.join(' ')}:\n${result.stdout}${result.stderr}`);
  return result;
}

function cleanCheckout(): string {
  const checkout = join(scratch(), 'confetd');
  cpSync(ROOT, checkout, { recursive: true, filter: (path) => !GENERATED.includes(basename(path)) });
  return checkout;
}

/** Starts the daemon of the package in `installed`, and follows a put to its file. */
async function expectPutToRender(node: string, installed: string): Promise<void> {
  const directory = scratch();
  writeFiles(directory, {
    'conf.d/web.toml': '[template]\nsrc = "web.hbs"\ndest = "web.conf"\nkeys = ["/web"]\n',
    'templates/web.hbs': 'address {{getv "/web/address" "none"}}\n',
  });
  const [client, peer] = [await claimPort(), await claimPort()].map((port) => `http://127.0.0.1:${port}`);
  const daemon = new Child(
    node,
    [
      ...[join(installed, 'bin/confetd.cjs'), '--confdir', '.', '--data-dir', 'data'],
      ...['--listen-client-urls', `${client}`, '--advertise-client-urls', `${client}`],
      ...['--listen-peer-urls', `${peer}`, '--initial-advertise-peer-urls', `${peer}`],
      ...['--initial-cluster', `default=${peer}`],
    ],
    { cwd: directory },
  );
  await eventually(
    async () => {
      if (!(await fetch(`${client}/health`)).ok) throw new Error('not healthy');
    },
    { timeoutMs: 30_000, what: () => daemon.output },
  );
  const confetctl = join(installed, 'bin/confetctl.cjs');
  const put = [confetctl, '--endpoints', `${client}`, 'put', '--wait', '/web/address', '127.0.0.1:8001'];
  const { code, stdout, stderr } = await run(node, put);
  expect([code, stderr]).toEqual([0, '']);
  expect(stdout).toContain('web.conf');
  expect(readFileSync(join(directory, 'web.conf'), 'utf8')).toBe('address 127.0.0.1:8001\n');
  expect((await daemon.end('SIGTERM')).code).toBe(0);
}

describe('the npm package built from a clean checkout', () => {
  let installed: string;
  beforeAll(async () => {
    const checkout = cleanCheckout();
    symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
    const { stdout } = await npm(['pack', '--silent'], checkout);
    const prefix = scratch();
    await npm(['install', '--global', '--prefix', prefix, join(checkout, stdout.trim())], prefix);
    installed = join(prefix, 'lib/node_modules/confetd');
    expect(readdirSync(join(prefix, 'bin')).sort()).toEqual(['confetctl', 'confetd']);
  }, 600_000);

  test('contains the program and its docs, but no tests, benchmarks or simulator', () => {
    const names = readdirSync(installed, { recursive: true, encoding: 'utf8' }).filter(
      (name) => !name.startsWith('node_modules'),
    );
    for (const name of ['main/confetd.cjs', 'sbom.cdx.json', 'THIRD-PARTY-NOTICES'])
      expect(names).toContain(`dist/${name}`);
    expect(names.filter((name) => /(^|\/)(\.[^/]+|test|bench|sim)(\/|$)|\.map$/.test(name))).toEqual([]);
    expect(names).toContain('docs/how-to/access.md');
    expect(names).not.toContain('docs/generator');
    expect(readdirSync(join(installed, 'src'))).toEqual(['assets']);
  });

  test('finds its service recipes', async () => {
    const { stdout } = await run(process.execPath, [join(installed, 'bin/confetctl.cjs'), 'service', 'list']);
    expect(stdout).toMatch(/^nginx /m);
  });

  test('contains the schema and the starter files', async () => {
    const directory = scratch();
    const { code } = await run(process.execPath, [
      join(installed, 'bin/confetd.cjs'),
      'init',
      'hook',
      directory,
    ]);
    expect([code, readdirSync(directory).sort()]).toEqual([
      0,
      ['conf.d', 'conf.d.schema.json', 'local.yaml', 'on-change.sh'],
    ]);
    const schemaIn = (path: string): string => readFileSync(join(path, 'conf.d.schema.json'), 'utf8');
    expect(schemaIn(join(installed, 'dist'))).toBe(schemaIn(directory));
  });

  /** Creates a project that depends on the package. */
  function project(files: Readonly<Record<string, string>>): string {
    const directory = scratch();
    writeFiles(directory, files);
    mkdirSync(join(directory, 'node_modules'));
    symlinkSync(installed, join(directory, 'node_modules/confetd'));
    return directory;
  }

  test('the library has types, for ES modules and for CommonJS', async () => {
    const source = `import { type Problem, render, TemplateError, validate } from 'confetd';
      export const text: Promise<string> = render({ text: '', keys: { a: [1, { b: true }] } });
      export const problems: Promise<Problem[]> = validate('.');
      export const line = (error: unknown): number => (error instanceof TemplateError ? error.line : 0);
      // @ts-expect-error: either a text or a file
      render({ text: '', file: '' });
      interface App { port: number; name?: string }
      export const typed = (app: App) => [render({ text: '', keys: app }), render({ text: '', keys: { app } })];`;
    const cwd = project({ 'a.mts': source, 'b.cts': source });
    const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--lib', 'es2023', 'a.mts', 'b.cts'];
    expect(await run(join(ROOT, 'node_modules/.bin/tsc'), flags, { cwd })).toMatchObject({
      code: 0,
      stdout: '',
    });
  });

  test.each(NODES)('the library prints nothing and leaves nothing behind on %s', async (node) => {
    const cwd = project({
      'conf.d/a.toml': '[template]\nsrc = "a.hbs"\n',
      'templates/a.hbs': '{{getv "/a"}} {{#each (lookupIP "127.0.0.1")}}{{this}}{{/each}}',
      'main.mjs': `import { createRequire } from 'node:module';
        const state = () => [process.eventNames(), process.getActiveResourcesInfo().filter((type) => type === 'Timeout')];
        const before = state();
        const { render, validate } = await import('confetd');
        const required = createRequire(import.meta.url)('confetd');
        const results = [
          Object.keys(required),
          await render({ file: 'templates/a.hbs', keys: { a: 1 } }),
          await required.render({ text: '{{getv "/a"}}', language: 'go', keys: { a: 2 } }),
          (await validate('.')).map(({ line }) => line),
        ];
        const after = state();
        console.log(JSON.stringify({ results, before, after }));`,
    });
    const { code, stdout, stderr } = await run(node, ['main.mjs'], { cwd });
    expect([code, stderr]).toEqual([0, '']);
    const { results, before, after } = JSON.parse(stdout);
    expect(results).toEqual([['TemplateError', 'render', 'validate'], '1 127.0.0.1', '2', [1]]);
    expect(after).toEqual(before);
  });

  test('the examples of docs/reference/library.md pass', async () => {
    const blocks = fencesOf(readFileSync(join(ROOT, 'docs/reference/library.md'), 'utf8')).filter(
      ({ info }) => info !== '',
    );
    const cwd = project(Object.fromEntries(blocks.map(({ info, text }) => [info, text])));
    const { code, stdout } = await run(process.execPath, ['--test-reporter=tap', 'templates.test.mjs'], {
      cwd,
    });
    expect([code, stdout]).toEqual([0, expect.stringContaining('# pass 3')]);
  });

  test.each(NODES)('starts, stores a key and renders a file on %s', (node) =>
    expectPutToRender(node, installed),
  );
});

test('a project that depends on the git repository gets the programs and the library', async () => {
  const repository = cleanCheckout();
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  for (const args of [['init'], ['add', '.'], ['commit', '--message', 'All files']])
    expect(await run('git', [...identity, ...args], { cwd: repository })).toMatchObject({ code: 0 });
  const cwd = scratch();
  writeFiles(cwd, { 'package.json': '{}' });
  await npm(['install', `git+file://${repository}`], cwd);
  await expectPutToRender(process.execPath, join(cwd, 'node_modules/confetd'));
  const script = `require('confetd').render({ text: '{{a}}', keys: { a: 1 } }).then(console.log)`;
  expect(await run(process.execPath, ['--eval', script], { cwd })).toMatchObject({ code: 0, stdout: '1\n' });
}, 600_000);
