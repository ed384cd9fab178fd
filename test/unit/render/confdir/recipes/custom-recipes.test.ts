import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import {
  type LoadOptions,
  parseSavedCopies,
  readFiles,
  reservedDirectories,
} from '../../../../../src/render/confdir/load.ts';
import { resolveConfiguration } from '../../../../../src/render/confdir/resolve.ts';
import type { ConfdFile, Configuration } from '../../../../../src/render/confdir/types.ts';
import { Page } from '../../../../e2e/operations/lan.ts';
import { UNKNOWN_RECIPE } from '../../../../support/messages.ts';
import { root, template, useDirectory, write } from '../temporary-confdir.ts';

useDirectory();

const recipe = (name: string, ...lines: readonly string[]) =>
  write(`../services/${name}.toml`, lines.join('\n'));
const options: LoadOptions = {};
const PROGRAMS = 'programs = ["billingd"]';

async function read(previous: readonly ConfdFile[] = []): Promise<Configuration> {
  const reserved = reservedDirectories(root, options);
  return resolveConfiguration(await readFiles(root, options, { files: previous }), { reserved, previous });
}

/** Simulates a restart, which starts from copies of the files that were in effect. */
function restored({ files = [] }: Configuration): readonly ConfdFile[] {
  const copies = files.map(({ name, text, env }) => ({ name, text, env }));
  return parseSavedCopies(copies, root, options);
}

const reloads = ({ resources }: Configuration) => resources.map(({ service }) => service?.reload);
const messages = ({ problems }: Configuration) =>
  problems.map(({ file, line, message }) => `${file.slice(root.length + 1)}:${line}: ${message}`);

describe('a recipe in CONFDIR/services', () => {
  test('extends the recipe of the package, or adds one', async () => {
    await recipe('nginx', 'reload_cmd = "service nginx reload"');
    await recipe('billing', 'reload_signal = "SIGUSR1"', 'proof = { sockets = true }', PROGRAMS);
    await write('a.toml', template('service = "nginx"'));
    await write('b.toml', template('service = "billing"').replace('a.conf', 'b.conf'));
    const now = await read();
    expect(messages(now)).toEqual([]);
    expect(reloads(now)).toEqual([{ command: 'service nginx reload' }, { signal: 'SIGUSR1' }]);
    expect(now.resources[0]?.service).toMatchObject({ proof: { type: 'workers' }, unit: 'nginx.service' });
  });

  test.each(['billing', 'zones'])('can be the example %s of docs/reference/recipes.md', async (name) => {
    await recipe(name, new Page('reference/recipes.md').block(`services/${name}.toml`));
    await write('a.toml', template(`service = "${name}"`));
    const now = await read();
    expect(messages(now)).toEqual([]);
    expect(reloads(now)).toEqual([expect.anything()]);
  });

  test.each([
    ['nothing', '', false],
    ['a PID file', 'pid_file = "/run/billing.pid"', false],
    ['a PID file and a unit', 'pid_file = "/run/billing.pid"\nunit = "billing.service"', false],
    ['a unit', 'unit = "billing.service"', true],
  ])(
    'without programs, and with %s, is valid only if its service can be found',
    async (_name, settings, isValid) => {
      await recipe('billing', 'reload_cmd = "one"', 'proof = { exit = true }', '[settings]', settings);
      await write('a.toml', template('service = "nginx"'));
      expect(messages(await read())).toEqual(isValid ? [] : [expect.stringContaining('programs is missing')]);
    },
  );

  test('stays in use in its last valid version, also for new resources and after a restart', async () => {
    await recipe('billing', 'reload_cmd = "one"', 'proof = { exit = true }', PROGRAMS);
    await write('a.toml', template('service = "billing"'));
    const first = await read();
    await recipe('billing', 'reload_cmd = "two"', 'prof = { exit = true }', PROGRAMS);
    await write('b.toml', template('service = "billing"').replace('a.conf', 'b.conf'));
    const error = 'services/billing.toml:2: unknown key prof: did you mean proof?';
    for (const previous of [first.files, restored(first)]) {
      const now = await read(previous);
      expect(messages(now)).toContain(error);
      expect(reloads(now)).toEqual([{ command: 'one' }, { command: 'one' }]);
      expect(reloads(await read(restored(now)))).toEqual(reloads(now));
    }
    await recipe('billing', 'reload_cmd = "two"', 'proof = { exit = true }', PROGRAMS);
    const last = await read(first.files);
    expect([messages(last), reloads(last)]).toEqual([[], [{ command: 'two' }, { command: 'two' }]]);
  });

  test('without a valid version keeps the resources as they were, and says why', async () => {
    await write('a.toml', template('service = "nginx"'));
    const first = await read();
    await recipe('nginx', 'reload_signal = 1');
    const now = await read(first.files);
    expect(messages(now)).toEqual([
      expect.stringMatching(/^services\/nginx\.toml:1: reload_signal is 1: expected text/),
      'conf.d/a.toml:4: the recipe services/nginx.toml has an error: correct it first',
    ]);
    expect(reloads(now)).toEqual([{ signal: 'SIGHUP' }]);
  });

  test('is remembered while a previous version of a resource needs it, even if its file is removed', async () => {
    await recipe('billing', 'reload_cmd = "one"', 'proof = { exit = true }', PROGRAMS);
    await write('a.toml', template('service = "billing"'));
    const first = await read();
    await rename(join(root, 'services'), join(root, 'moved'));
    const second = await read(first.files);
    expect(messages(second)).toEqual([expect.stringContaining(`${UNKNOWN_RECIPE} "billing"`)]);
    expect(reloads(await read(restored(second)))).toEqual([{ command: 'one' }]);
    await rm(join(root, 'conf.d/a.toml'));
    await write('b.toml', '# nothing');
    expect((await read(second.files)).files?.map(({ name }) => name)).toEqual(['b.toml']);
  });
});
