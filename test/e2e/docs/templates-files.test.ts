import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { keys, type Language } from '../../../docs/generator/examples.ts';
import { syntaxOfTemplate } from '../../../src/render/confdir/index.ts';
import { BUILT_IN_DEFAULTS } from '../../../src/render/confdir/reloading.ts';
import { LOOKUP_TIMEOUT_MS } from '../../../src/render/desired/file/file-renderer.ts';
import { peer } from '../../support/peers.ts';
import { files, fixture, markdown, render, renderSetup } from './template-page-render.ts';

/** Returns the value in a row of the table of limits. */
function limit(what: string): string {
  return new RegExp(`^\\| ${what} \\| ([^|]+) \\|`, 'm').exec(markdown)?.[1] ?? '';
}

test('the documented render limits match the code', () => {
  expect(limit('Output of one template')).toBe(`${BUILT_IN_DEFAULTS.maxOutputBytes / (1024 * 1024)} MiB`);
  expect(limit('Time for one render')).toBe(`${BUILT_IN_DEFAULTS.renderTimeoutMs / 1000} s`);
  expect(limit('Time for one lookup of a host name or a file')).toBe(`${LOOKUP_TIMEOUT_MS / 1000} s`);
});

describe('a template at a documented limit renders, and one just above it is rejected', () => {
  const numbers = (what: string): number[] => (limit(what).match(/[0-9]+/g) ?? []).map(Number);
  const [partials = 0, depth = 0] = numbers('Handlebars: nested partials; nested blocks and calls');
  const [, includes = 0] = numbers('Go: nested template calls; nested includes');
  const [fileCount = 0] = numbers('Files that make up one template, including all partials and includes');
  const [mebibytes = 0] = numbers('Size of a template or an included file');
  const times = (count: number, text: string): string => text.repeat(count);
  /** f0 includes f1, and so on; the last includes nothing. */
  const chain = (count: number, line: (next: number) => string): Record<string, string> =>
    Object.fromEntries(
      Array.from({ length: count }, (_, at) => [`templates/f${at}`, at === count - 1 ? 'x' : line(at + 1)]),
    );

  test.each<[string, Language, (over: number) => { source: string; others?: Record<string, string> }]>([
    [
      'blocks',
      'hbs',
      (over) => ({ source: `${times(depth + over, '{{#if true}}')}x${times(depth + over, '{{/if}}')}` }),
    ],
    [
      'calls',
      'hbs',
      (over) => ({ source: `{{#if ${times(depth + over, '(not ')}1${times(depth + over, ')')}}}{{/if}}x` }),
    ],
    [
      'partials',
      'hbs',
      (over) => {
        const named = Object.entries(chain(partials + over, (next) => `{{> f${next}}}`));
        return {
          source: '{{> f0}}',
          others: Object.fromEntries(named.map(([name, text]) => [`${name}.hbs`, text])),
        };
      },
    ],
    [
      'includes',
      'go',
      (over) => ({
        source: '{{include "f0"}}',
        others: chain(includes + over, (next) => `{{include "f${next}"}}`),
      }),
    ],
    [
      'files',
      'go',
      (over) => {
        const names = Array.from({ length: fileCount + over }, (_, at) => `f${at}`);
        return {
          source: names.map((name) => `{{include "${name}"}}`).join(''),
          others: Object.fromEntries(names.map((name) => [`templates/${name}`, 'x'])),
        };
      },
    ],
    ['bytes', 'go', (over) => ({ source: times(mebibytes * 1024 * 1024 + over, 'x') })],
    ['bytes', 'hbs', (over) => ({ source: times(mebibytes * 1024 * 1024 + over, 'x') })],
  ])('%s, in %s', async (_, language, build) => {
    const rendered = (over: number): Promise<string> => {
      const { source, others = {} } = build(over);
      return render(language, source, { keys: {}, maxBytes: 1 << 26 }, others);
    };
    expect(await rendered(0)).toContain('x');
    await expect(rendered(1)).rejects.toMatchObject({ code: 'template' });
  });
});

describe('the complete example files', () => {
  /** The templates whose output is in the fixture too, under the template's name without its extension. */
  const complete = fixture.fences
    .map(({ info }) => info.split(' ')[1] ?? '')
    .filter((name) => /\.(hbs|tmpl)$/.test(name))
    .map((name) => ({
      name,
      output: fixture.fences.find(({ info }) => info.split(' ')[1] === name.replace(/\.\w+$/, '')),
    }))
    .flatMap(({ name, output }) =>
      output === undefined ? [] : [[name, `${output.lines.join('\n')}\n`] as const],
    );
  const source = (name: string): string => files[`templates/${name}`] ?? '';
  const languageOf = (name: string): Language => (name.endsWith('.hbs') ? 'hbs' : 'go');
  const run = promisify(execFile);
  const nginx = peer('nginx') ?? '';
  const haproxy = peer('haproxy') ?? '';
  let directory = '';
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'confetd-docs-'));
  });
  afterAll(() => rm(directory, { recursive: true, force: true }));

  test('at least three exist, each in both languages', () => {
    const bare = complete.map(([name]) => name.replace(/\.\w+$/, ''));
    expect(new Set(bare).size).toBeGreaterThanOrEqual(3);
    for (const name of bare) {
      expect(complete.map(([other]) => other)).toEqual(
        expect.arrayContaining([`${name}.hbs`, `${name}.tmpl`]),
      );
    }
  });

  test.each(complete)('%s renders as expected', async (name, expected) => {
    const setup = { ...renderSetup(''), syntax: syntaxOfTemplate(name) ?? ('lines' as const) };
    expect(await render(languageOf(name), source(name), setup)).toBe(expected);
  });

  test.each(complete.map(([name]) => name).filter((name) => name.endsWith('.hbs')))(
    '%s and its Go template agree on an empty store',
    async (name) => {
      const empty = { keys: {} };
      const go = source(name.replace(/hbs$/, 'tmpl'));
      expect(await render('hbs', source(name), empty)).toBe(await render('go', go, empty));
    },
  );

  test.skipIf(!existsSync('/bin/sh'))(
    'a shell that sources app.env gets the values in the store',
    async () => {
      const path = join(directory, 'app.env');
      await writeFile(path, await render('hbs', source('app.env.hbs'), { keys, syntax: 'shell' }));
      const names = Object.keys(keys).filter((key) => key.startsWith('/app/'));
      const script = names.map((key) => `printf '%s\\0' "$APP_${key.slice(5).toUpperCase()}"`).join(';');
      const { stdout } = await run('/bin/sh', ['-c', `. ${path}; ${script}`], { env: {} });
      expect(stdout.split('\0').slice(0, -1)).toEqual(names.map((key) => keys[key]));
    },
  );

  const stores = [
    ["the fixture's", keys],
    ['an empty', {}],
  ] as const;
  test.skipIf(nginx === '').each(stores)('nginx accepts services.conf from %s store', async (_, store) => {
    const part = join(directory, 'services.conf');
    await writeFile(part, await render('hbs', source('services.conf.hbs'), { keys: store }));
    const main = join(directory, 'nginx.conf');
    const temp = ['client_body', 'proxy'].map((kind) => `${kind}_temp_path ${directory}/${kind};`).join(' ');
    await writeFile(
      main,
      `pid ${directory}/pid; error_log stderr;\nevents {}\nhttp { access_log off; ${temp} include ${part}; }\n`,
    );
    const { stderr } = await run(nginx, ['-t', '-c', main]);
    expect(stderr).toContain('test is successful');
  });

  test.skipIf(haproxy === '').each(stores)('haproxy accepts haproxy.cfg from %s store', async (_, store) => {
    const path = join(directory, 'haproxy.cfg');
    await writeFile(path, await render('hbs', source('haproxy.cfg.hbs'), { keys: store }));
    await run(haproxy, ['-c', '-f', path]);
  });
});
