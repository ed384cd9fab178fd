import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { Log } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { NodeRenderFiles } from '../../../../src/render/disk/node-files.ts';
import { Records } from '../../../../src/render/disk/records.ts';
import { nameOf, StateDirectory } from '../../../../src/render/disk/state-directory.ts';
import { OUTDATED } from '../../../../src/render/model/loaded.ts';

const warnings: string[] = [];
const quiet = (): void => {};
const log: Log = {
  debug: quiet,
  info: quiet,
  warn: (_fields, message) => void warnings.push(message),
  error: quiet,
};
const clock = new NodeClock();
const files = new NodeRenderFiles(clock, log);
let parent: string;

beforeEach(() => {
  warnings.length = 0;
  parent = mkdtempSync(join(tmpdir(), 'confetd-state-'));
});

afterEach(() => rmSync(parent, { recursive: true, force: true }));

async function open(path: string): Promise<Records> {
  const directory = new StateDirectory(files, path, log);
  await directory.open({ lockStateDirectory: async () => {} });
  return new Records({ directory, clock, log });
}

async function loaded(records: Records, dest: string) {
  const record = records.of(dest);
  await record.load();
  return record;
}

async function saveDue(records: Records, dest: string): Promise<void> {
  const record = await loaded(records, dest);
  record.set({ ...record.value, loaded: OUTDATED });
  await record.save();
}

describe('a state directory that is removed while confetd runs', () => {
  test('is created again, with one warning', async () => {
    const path = join(parent, 'render');
    const records = await open(path);
    rmSync(path, { recursive: true });
    await Promise.all([saveDue(records, '/a'), saveDue(records, '/b')]);
    const next = await open(path);
    for (const dest of ['/a', '/b']) expect((await loaded(next, dest)).value.loaded).toEqual(OUTDATED);
    expect(warnings).toEqual([expect.stringContaining(`${path} was removed`)]);
  });

  test('is an error if what it lies in is gone too', async () => {
    const records = await open(join(parent, 'data', 'render'));
    rmSync(join(parent, 'data'), { recursive: true });
    await expect(saveDue(records, '/a')).rejects.toThrow('ENOENT');
  });
});

describe("a record that can't be read", () => {
  const write = (text: string) => writeFileSync(join(parent, nameOf('/a', '.json')), text);

  test.each(['{"version":', '{"version":2}', '{"version":99}', '{"version":3,"dest":"/a","item":7}'])(
    'is reported by the search for items: %s',
    async (text) => {
      write(text);
      writeFileSync(join(parent, 'hooks.json'), '{}');
      const records = await open(parent);
      await saveDue(records, '/b');
      expect(await records.ofItems()).toEqual([]);
      expect(warnings).toEqual([expect.stringContaining(nameOf('/a', '.json'))]);
    },
  );

  test('is neither called damaged nor overwritten if a newer release wrote it', async () => {
    write('{"version":99}');
    const records = await open(parent);
    await records.ofItems();
    await expect(saveDue(records, '/a')).rejects.toThrow('was written by a newer confetd');
    expect(warnings).toEqual([expect.stringMatching(/: it was written by a newer confetd \(format 99/)]);
    expect(readFileSync(join(parent, nameOf('/a', '.json')), 'utf8')).toBe('{"version":99}');
  });

  test('in part is reported with the fields that are lost', async () => {
    const fields = { applied: { revision: 'x' }, rejection: {}, accepted: true, populated: 'x' };
    write(JSON.stringify({ version: 3, ...fields }));
    expect((await loaded(await open(parent), '/a')).value.accepted).toBe(true);
    expect(warnings).toEqual([expect.stringContaining('applied.revision, rejection, populated')]);
  });

  test("isn't assumed for the outage edit of version 3, which becomes a kept edit", async () => {
    write(JSON.stringify({ version: 3, hasOutageEdit: true }));
    expect((await loaded(await open(parent), '/a')).value.keptEdit).toEqual({});
    write(JSON.stringify({ version: 3, hasOutageEdit: false }));
    expect((await loaded(await open(parent), '/a')).value.keptEdit).toBeUndefined();
    expect(warnings).toEqual([]);
  });

  test("isn't assumed for a failure that ends with a restart", async () => {
    write(JSON.stringify({ version: 3, loaded: { ...OUTDATED, failure: { code: 'CheckFailed' } } }));
    await loaded(await open(parent), '/a');
    expect(warnings).toEqual([]);
  });
});
