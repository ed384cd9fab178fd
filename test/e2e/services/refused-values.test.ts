// A value that nginx would take for syntax is refused before it is stored, and somebody else's refuses no change.
import { describe, expect, test } from 'vitest';
import { confetctl } from '../../support/confetctl.ts';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { serviceOf, site, startSites } from './nginx-sites.ts';

const BAD = 'x"; } location /added { return 200 "hunter2';

async function start(settings = '') {
  const resource = (directory: string, name: string, dest: string, more: string): string =>
    `[[template]]\nsrc = "${name}.hbs"\ndest = "${directory}/${dest}"\nkeys = ["/${name}"]\n${serviceOf(directory)}\n${more}\n${settings}\n`;
  const sites = await startSites({
    files: (directory) => ({
      'conf.d/more.toml':
        resource(directory, 'list', 'list.site', '') +
        resource(directory, 'items', 'item-{{name}}.site', 'for_each = "/items/*"'),
      'templates/list.hbs': `# list\n{{#each (gets "/list/*")}}\n${site('{{base key}}', '{{value}}')}{{/each}}\n`,
      'templates/items.hbs': site('{{@name}}', '{{getv @item}}'),
    }),
  });
  const run = async (args: readonly string[], input = ''): Promise<string> => {
    const { exitCode, stdout, stderr } = await confetctl(
      ['--endpoints', sites.daemon.endpoint, ...args],
      input,
    );
    return `${stdout}${stderr}exit ${exitCode}`;
  };
  const get = async (key: string) =>
    (await sites.daemon.confetctl('get', '--print-value-only', key)).stdout.trim();
  /** Each command that refuses a change, as a function that writes one key. */
  const writers = [
    (key: string, value: string, ...flags: string[]) => run(['put', '--wait', ...flags, key, value]),
    (key: string, value: string, ...flags: string[]) =>
      run(['txn', '--wait', ...flags], `\nput ${JSON.stringify(key)} ${JSON.stringify(value)}\n\n\n`),
    (key: string, value: string, ...flags: string[]) =>
      run(['apply', ...flags, '-'], JSON.stringify({ [key]: value })),
  ];
  return { sites, run, get, writers };
}

describe.skipIf(peer('nginx') === undefined)('a value that would be syntax', () => {
  test('is not stored, unless --check is false', async () => {
    const { sites, run, get, writers } = await start();
    for (const write of writers)
      for (const [key, value] of [
        ['/list/new', BAD],
        ['/list/a;b', 'good'],
        ['/items/new', BAD],
      ] as const) {
        expect(await write(key, value)).toMatch(/the value has .* would be read as syntax.*exit 1$/s);
        expect(await get(key)).toBe('');
      }
    expect(await run(['put', '--drain=127.0.0.1:1', '/list/a', BAD])).toMatch(
      /nothing was stored: "\/list\/a" would be invalid/,
    );
    // Only the requests that would run count.
    const txn = (expected: string) =>
      run(
        ['txn', '--wait'],
        `val("/a") = "${expected}"\n\nput /list/a ${JSON.stringify(BAD)}\nput /b 2\n\nput /b 3\n\n`,
      );
    await sites.put('a', '1');
    expect(await txn('1')).toMatch(/nothing was stored: a value would be invalid\n.*"\/list\/a"/);
    expect(await txn('other')).toMatch(/exit 0$/);
    expect([await sites.serves('a'), await sites.serves('b')]).toEqual(['1', '3']);

    for (const [index, write] of writers.entries()) {
      await write(`/list/${index}`, BAD, '--check=false');
      expect(await get(`/list/${index}`)).toBe(BAD);
    }
    expect(sites.read('list')).toBe('# list\n');
  });

  test("of somebody else refuses no change, but doesn't hide a further one", async () => {
    const { sites, run, get, writers } = await start();
    for (const name of ['0', '1', '2', 'deleted', 'pruned', 'last'])
      await run(['put', `/list/${name}`, BAD + name]);
    for (const [index, write] of writers.entries()) {
      expect(await write('/list/more', BAD)).toMatch(/while processing "\/list\/more".*exit 1$/s);
      for (const key of [`/list/${index}`, `/list/new${index}`]) {
        await write(key, 'good');
        expect(await get(key)).toBe('good');
      }
    }
    await run(['txn', '--wait'], '\ndel /list/deleted\nput /list/0 better\n\n\n');
    await run(['apply', '--prefix', '/list/pruned', '--prune', '-'], '{"/list/pruned/a": "good"}');
    await run(['del', '--wait', '/list/pruned']);
    expect(await run(['put', '--wait', '/list/last', 'good'])).toMatch(/exit 0$/);
    await eventually(async () => expect(await sites.serves('0')).toBe('better'));
  });

  test('shows nothing of itself in a sensitive file', async () => {
    const { writers } = await start('mode = "0600"');
    for (const write of writers)
      for (const key of ['/list/new', '/items/new']) {
        const output = await write(key, BAD);
        expect(output).toMatch(/would be read as syntax.*exit 1$/s);
        expect(output).not.toMatch(/hunter2|'"'/);
      }
  });
});
