import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SETTINGS } from '../../../docs/generator/conf.d/settings.ts';
import { formatProblem, load } from '../../../src/render/confdir/load.ts';
import type { ConfigProblem } from '../../../src/render/confdir/problem.ts';
import type { Configuration, Resource } from '../../../src/render/confdir/types.ts';
import { runConfetd, scratch, writeFiles } from '../../support/daemon.ts';
import { parseValid } from '../../support/definitions.ts';
import { EXPECTED_DURATION, EXPECTED_STRINGS, EXPECTED_TABLES } from '../../support/messages.ts';
import { type Fence, fencesOf } from './resource-page.ts';

const markdown = readFileSync('docs/reference/conf.d.md', 'utf8');
const fixture = readFileSync('test/support/fixtures/conf.d-examples.md', 'utf8');
const fences = [...fencesOf(markdown), ...fencesOf(fixture)];

/** The directory that the pages use for `--confdir`; the tests use a temporary one. */
const HERE = '/srv';
/** The three lines that the short examples omit. */
const HEAD = '[template]\nsrc = "app.tmpl"\ndest = "/srv/out/app.conf"\n';

function completeToml({ info, text }: Fence): string {
  return info.startsWith('[template]') ? HEAD + text : text;
}

async function loadToml(
  toml: string,
): Promise<{ readonly configuration: Configuration; readonly directory: string }> {
  const directory = scratch();
  writeFiles(directory, { 'conf.d/app.toml': toml.replaceAll(HERE, directory), 'templates/.keep': '' });
  mkdirSync(join(directory, 'out'));
  return { configuration: await load(directory, { env: {}, cwd: directory }), directory };
}

/** Formats problems as the log does, with the paths that the page uses. */
function formatProblems(problems: readonly ConfigProblem[], directory: string): string {
  const level = { error: 'ERROR', warning: 'WARNING' } as const;
  return problems
    .map((problem) => `${level[problem.severity]} ${formatProblem(problem)}\n`)
    .join('')
    .replaceAll(directory, HERE);
}

/** Returns the code blocks of one kind, each with its line number. */
const found = (language: string, kind: RegExp): readonly (readonly [number, Fence])[] =>
  fences
    .filter((fence) => fence.language === language && kind.test(fence.info))
    .map((fence) => [fence.line, fence]);

/** Returns the next code block. */
function next(fence: Fence): Fence {
  const after = fences[fences.indexOf(fence) + 1];
  if (after === undefined) throw new Error(`nothing follows the block of line ${fence.line}`);
  return after;
}

describe('examples', () => {
  test.each(found('toml', /^(\[template\])?$/))('line %i loads without problems', async (_, fence) => {
    const { configuration, directory } = await loadToml(completeToml(fence));
    expect(formatProblems(configuration.problems, directory)).toBe('');
    expect(configuration.resources.length + configuration.hooks.length).toBeGreaterThan(0);
  });

  test.each(found('toml', /\bwrong$/))(
    'line %i: the loader reports the documented problems',
    async (_, fence) => {
      const { configuration, directory } = await loadToml(completeToml(fence));
      expect(next(fence)).toMatchObject({ language: 'text', info: '' });
      // The examples shorten the list of known keys, so that a new setting doesn't change them.
      const shortened = formatProblems(configuration.problems, directory).replace(
        /(known keys are \w+, \w+, ).*/,
        '$1…',
      );
      expect(shortened).toBe(next(fence).text);
      expect(configuration.problems.length).toBeGreaterThan(0);
    },
  );

  test.each(found('toml', /\bfails\b/))('line %i: confetd fails as documented', async (_, fence) => {
    const directory = scratch();
    const files: Record<string, string> = {};
    let after = next(fence);
    for (; after.language !== 'text'; after = next(after)) files[after.info] = after.text;
    const expected = after;
    writeFiles(directory, {
      'keys.yaml': 'app: {port: "8080"}\n',
      'templates/app.tmpl': 'port {{getv "/app/port"}}\n',
      'out/app.conf': 'before\n',
      'conf.d/app.toml': completeToml(fence).replaceAll(HERE, directory),
      ...files,
    });
    const strict = fence.info.endsWith('--strict') ? ['--strict'] : [];
    const args = ['--onetime', '--backend', 'file', '--file', join(directory, 'keys.yaml'), ...strict];
    const { code, stderr } = await runConfetd([...args, '--confdir', directory], { cwd: directory });
    const messages = extractMessages(stderr).replaceAll(directory, HERE);
    const untouched = readFileSync(join(directory, 'out/app.conf'), 'utf8') === 'before\n';
    // Messages about different files may come in any order.
    const sorted = (text: string): string => text.split('\n').toSorted().join('\n').trim();
    expect(`exit ${code}, ${untouched ? 'untouched' : 'replaced'}\n${sorted(messages)}`).toBe(
      `${expected.info}\n${sorted(expected.text)}`,
    );
  });

  test('every code block is an example of one of these kinds, or part of one', () => {
    const kinds =
      /^(toml( \[template\])?( wrong| fails( --strict)?)?|text.*|(tmpl|handlebars) templates\/\S+|sh)$/;
    for (const { language, info, line } of fences)
      expect([line, `${language} ${info}`.trim()]).toEqual([line, expect.stringMatching(kinds)]);
    expect(found('toml', /\bwrong$/).length).toBeGreaterThan(40);
    expect(found('toml', /\bfails\b/).length).toBeGreaterThan(20);
  });
});

/** Extracts the warnings and errors from a log, without timestamps and process names. */
function extractMessages(log: string): string {
  let shown = false;
  return log
    .split('\n')
    .flatMap((line) => {
      const [, level, message] = /^\S+ \S+ confetd\[\d+\]: ([A-Z]+) (.*)$/.exec(line) ?? [];
      // Continuation lines belong to the previous message.
      if (level !== undefined) shown = level === 'WARNING' || level === 'ERROR';
      if (!shown || line === '') return [];
      return [level === undefined ? line : `${level} ${message}`];
    })
    .map((line) => `${line}\n`)
    .join('');
}

/** For each table: its header, its required keys, and any text that must follow it. */
const TABLES: Readonly<
  Record<string, { head: string; needs: Readonly<Record<string, string>>; tail: string }>
> = {
  root: { head: '', needs: {}, tail: '' },
  template: { head: '[template]\n', needs: { src: '"a.tmpl"', dest: '"/srv/out/a"' }, tail: '' },
  group: {
    head: '[[group]]\n',
    needs: { template: '[{ src = "a.tmpl", dest = "/srv/out/a" }]' },
    tail: '',
  },
  hook: { head: '[[hook]]\n', needs: { command: '"true"' }, tail: '' },
  wait: {
    head: '[template.wait]\n',
    needs: { min: '"1s"' },
    tail: '[template]\nsrc = "a.tmpl"\ndest = "/srv/out/a"\n',
  },
  rollout: {
    head: '[template.rollout]\n',
    needs: {},
    tail: '[template]\nsrc = "a.tmpl"\ndest = "/srv/out/a"\nservice = "nginx"\n',
  },
  probe: {
    head: '[template.probe]\n',
    needs: { tcp: '"a:1"' },
    tail: '[template]\nsrc = "a.tmpl"\ndest = "/srv/out/a"\nservice = "nginx"\n',
  },
};

/** The keys of `service` depend on its recipe, and are tested with the recipes. */
const entries = SETTINGS.filter(({ table }) => table !== 'service');

/** Returns a minimal valid file with one table, plus these keys. */
function fileWith(table: string, keys: Readonly<Record<string, string>> = {}): string {
  const { head = '', needs = {}, tail = '' } = TABLES[table] ?? {};
  const lines = Object.entries({ ...needs, ...keys }).map(([key, value]) => `${key} = ${value}\n`);
  return `${head}${lines.join('')}${tail}`;
}

async function loadProblems(table: string, keys: Readonly<Record<string, string>>): Promise<string> {
  const { configuration, directory } = await loadToml(fileWith(table, keys));
  return formatProblems(configuration.problems, directory);
}

/** Extracts the known keys of a table from the loader's error for an unknown one. */
async function knownKeys(table: string): Promise<readonly string[]> {
  const messages = await loadProblems(table, { nobody_has_this_key: '1' });
  const [, list = ''] = /unknown key nobody_has_this_key: known keys are (.*)$/m.exec(messages) ?? [];
  return list.split(', ');
}

describe('keys', () => {
  test.each(Object.keys(TABLES))('the page documents exactly the keys of %s', async (table) => {
    const documented = entries.filter((entry) => entry.table === table).map(({ key }) => key);
    expect(documented.toSorted()).toEqual([...(await knownKeys(table))].toSorted());
  });

  /** The loader's error for a value of the wrong type, by documented type. */
  const EXPECTED: Readonly<Record<string, RegExp>> = {
    text: /expected text in quotes/,
    'text or table': /expected text in quotes/,
    'list of texts': new RegExp(EXPECTED_STRINGS),
    command: /expected a command in quotes/,
    duration: new RegExp(EXPECTED_DURATION),
    number: /expected a whole number from/,
    boolean: /expected true or false/,
    'octal text': /must be octal text/,
    table: /expected a table such as/,
    tables: new RegExp(EXPECTED_TABLES),
    'table or tables': new RegExp(`expected a table such as|${EXPECTED_TABLES}`),
  };

  test.each(entries.map((entry) => [entry.table, entry.key, entry] as const))(
    '%s: %s has the documented type',
    async (table, key, { type }) => {
      const messages = await loadProblems(table, { [key]: '1979-05-27' });
      const choices = type.match(/`"[\w-]+"`/g)?.map((choice) => choice.slice(1, -1));
      if (choices === undefined) expect(messages).toMatch(EXPECTED[type] ?? /^$/);
      else expect(messages).toContain(`expected ${choices.join(' or ')}`);
    },
  );
});

async function onlyResource(toml: string): Promise<Resource> {
  const [resource] = (await loadToml(toml)).configuration.resources;
  if (resource === undefined) throw new Error('it makes no resource');
  return resource;
}

describe('defaults', () => {
  /** Other settings without which a key is an error or has no effect. */
  const NEEDS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
    prune: { for_each: '"/sites/*"', dest: '"/srv/out/{{name}}"' },
  };
  const optional = entries.filter(({ defaultValue }) => defaultValue.startsWith('`'));

  test.each(optional.map((entry) => [entry.table, entry.key, entry] as const))(
    '%s: to write the documented default of %s changes nothing',
    (table, key, { defaultValue }) => {
      const definitions = (keys: Readonly<Record<string, string>>) => {
        const { resources, hooks } = parseValid(fileWith(table, { ...NEEDS[key], ...keys }));
        return [...resources, ...hooks].map((definition) => ({ ...definition, position: undefined }));
      };
      expect(definitions({ [key]: defaultValue.slice(1, -1) })).toEqual(definitions({}));
    },
  );

  test('required keys are reported when they are missing', async () => {
    const required = entries.filter(({ defaultValue }) => defaultValue === 'required');
    expect(required.map(({ table, key }) => `${table}.${key}`)).toEqual([
      'template.src',
      'template.dest',
      'wait.min',
    ]);
    const { configuration, directory } = await loadToml('[template]\nwait = {}\n[[hook]]\n');
    const messages = formatProblems(configuration.problems, directory);
    for (const { key } of required) expect(messages).toMatch(`${key} is missing`);
  });

  test('defaults that depend on other settings', async () => {
    const { rollout } = await onlyResource(fileWith('rollout'));
    expect(rollout).toEqual({ name: 'nginx', parallel: 1, healthyForMs: 10_000 });
    const prefixed = { env: {}, prefix: '/global' };
    const directory = scratch();
    writeFiles(directory, {
      'conf.d/a.toml': fileWith('template', { prefix: '"/own"', wait: '{ min = "2s" }' }),
      'conf.d/b.toml': fileWith('hook', { prefix: '"/own"' }),
    });
    const { resources, hooks } = await load(directory, prefixed);
    expect(resources[0]).toMatchObject({ prefix: '/global', wait: { minMs: 2000, maxMs: 8000 } });
    expect(hooks[0]).toMatchObject({ prefix: '/global', timeoutMs: 60_000, once: 'host' });
    const [hook] = (await loadToml(fileWith('hook'))).configuration.hooks;
    expect(hook).toMatchObject({ prefix: '', subtrees: [''] });
    const each = await onlyResource(
      '[template]\nsrc = "a"\ndest = "/srv/out/{{name}}"\nfor_each = "/sites/*"\n',
    );
    expect(each).toMatchObject({ forEach: { prune: true }, minEntries: 1 });
    const grouped = await onlyResource(fileWith('group'));
    expect(grouped.groupName).toBe('app/1');
  });
});

/** Catches typos in the table names of entries. */
test('entries name only existing tables', () => {
  const tables = new Set(entries.map(({ table }) => table));
  expect([...tables].toSorted()).toEqual(Object.keys(TABLES).toSorted());
});
