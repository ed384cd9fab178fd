import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { PACKAGE_ROOT } from '../../../../../src/lib/package.ts';
import { Prng } from '../../../../../src/store/raft/prng.ts';
import { run } from '../../../../support/child.ts';
import { type DiskOperation, FaultyDisk, hasCompiler } from '../../../../support/faulty-disk.ts';
import { repeats, SEED } from '../../../../support/nightly.ts';
import { ALL, inThisThread, openDatabase, PAGE_BYTES, temporaryDirectory } from './databases.ts';
import { batchOf, lastBatchIn } from './numbered-batches.ts';

/** The files that outlast a power loss. */
const FILES = ['state.db', 'state.db-wal', 'state.db-journal'];
const MAX_FILE_BYTES = 16 * 1024 * 1024;

/**
 * A file after a power loss that follows these operations on it; undefined if there is none. Of what was done since the
 * last sync, each truncation and each written part of a page reaches the disk only if `isKept` says so. A sync that fails
 * gives up such writes for good, as Linux does.
 */
function fileAfter(operations: readonly DiskOperation[], isKept: () => boolean): Buffer | undefined {
  const current = operations.slice(operations.findLastIndex(({ kind }) => kind === 'remove') + 1);
  if (current.length === 0) return undefined;
  const file = Buffer.alloc(MAX_FILE_BYTES);
  let length = 0;
  const syncs = current.flatMap(({ kind }, at) =>
    kind.endsWith('sync') ? [{ at, hasFailed: kind !== 'sync' }] : [],
  );
  for (const [index, { kind, offset, data }] of current.entries()) {
    const isSynced = syncs.find(({ at }) => at > index)?.hasFailed === false;
    if (kind === 'truncate' && (isSynced || isKept())) {
      if (offset < length) file.fill(0, offset, length);
      length = offset;
    }
    for (let at = offset, end = 0; at < offset + data.length; at = end) {
      end = Math.min(at - (at % PAGE_BYTES) + PAGE_BYTES, offset + data.length);
      if (!isSynced && !isKept()) continue;
      data.copy(file, at, at - offset, end - offset);
      length = Math.max(length, end);
    }
  }
  expect(length).toBeLessThan(MAX_FILE_BYTES);
  return file.subarray(0, length);
}

function rowsAfter(batches: number) {
  const rows = new Map<string, Buffer | undefined>();
  for (let batch = 1; batch <= batches; batch++)
    for (const { table, key, value } of batchOf(batch)) if (table === 'latest') rows.set(key, value);
  const keys = [...rows.keys()].sort();
  return keys.map((key) => ({ key, value: rows.get(key) })).filter(({ value }) => value !== undefined);
}

/** After a power loss that follows these operations, the database has whole batches, and all acknowledged ones. */
async function expectRecovery(
  directory: string,
  operations: readonly DiskOperation[],
  isKept: () => boolean,
) {
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory);
  for (const name of FILES) {
    const file = fileAfter(
      operations.filter(({ path }) => basename(path) === name),
      isKept,
    );
    if (file !== undefined) writeFileSync(join(directory, name), file);
  }
  const acknowledged = Number(operations.findLast(({ path }) => path.endsWith('.acknowledged'))?.data ?? 0);
  const place = `after ${operations.length} operations`;
  const recovered = await openDatabase(directory, { startThread: inThisThread });
  const batches = lastBatchIn(recovered);
  expect([acknowledged, acknowledged + 1], place).toContain(batches);
  expect(recovered.range('latest', ALL), place).toEqual(rowsAfter(batches));
  await recovered.write([{ table: 'meta', key: 'boot', value: Buffer.from('2') }]);
  // A copy verifies the whole database, with the pages that the lost batch has left behind.
  await (await recovered.copy()).close();
  await recovered.close();
}

describe.skipIf(!hasCompiler)('a power loss', () => {
  let bundle: string;
  beforeAll(async () => {
    // As deep as src/*/, because files of the package are found by a relative path.
    mkdirSync(join(PACKAGE_ROOT, 'out'), { recursive: true });
    bundle = mkdtempSync(join(PACKAGE_ROOT, 'out/write-batches-'));
    const input = join(import.meta.dirname, 'write-batches.ts');
    await build({ input, external: /^[^./]/, platform: 'node', logLevel: 'silent', output: { dir: bundle } });
  });
  afterAll(() => rmSync(bundle, { recursive: true }));

  async function createDisk() {
    const root = await temporaryDirectory();
    const disk = new FaultyDisk(root);
    disk.record();
    const program = [join(bundle, 'write-batches.js'), join(disk.directory, 'db')];
    const writeUpTo = (batch: number) =>
      run(process.execPath, [...program, `${batch}`], { env: disk.env, timeoutMs: 60_000 });
    return { disk, writeUpTo, image: join(root, 'image') };
  }

  test(`during a start, a commit, a checkpoint or a shutdown loses no acknowledged batch (seed ${SEED})`, {
    timeout: 600_000,
  }, async () => {
    const { disk, writeUpTo, image } = await createDisk();
    for (const batch of [6, 9]) expect(await writeUpTo(batch)).toMatchObject({ code: 0 });
    const operations = disk.recorded();
    // The most is at stake just before a sync, and just after an acknowledgement or a truncation.
    const moments = operations.flatMap(({ kind, path }, at) =>
      kind === 'sync' ? [at] : kind !== 'write' || path.endsWith('.acknowledged') ? [at + 1] : [],
    );
    const checkpoints = operations.filter(({ kind, path }) => kind === 'sync' && path.endsWith('state.db'));
    expect(checkpoints.length).toBeGreaterThanOrEqual(4);
    const random = new Prng(SEED);
    for (const moment of moments) await expectRecovery(image, operations.slice(0, moment), () => false);
    for (let round = 0; round < repeats(240); round++) {
      const moment =
        round % 3 === 0 ? random.below(operations.length) : moments[random.below(moments.length)];
      const share = [0.5, 0.9, 0.999, 1][random.below(4)] ?? 1;
      await expectRecovery(image, operations.slice(0, moment), () => random.chance(share));
    }
  });

  test.each([
    ['a commit', '*/state.db-wal'],
    ['a checkpoint', '*/state.db'],
  ])(
    'after the failed sync of %s and a restart loses nothing that the restart has found',
    async (_, file) => {
      const { disk, writeUpTo, image } = await createDisk();
      expect(await writeUpTo(3)).toMatchObject({ code: 0 });
      disk.begin('failed-sync', file);
      expect(await writeUpTo(4)).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('disk I/O error'),
      });
      disk.end('failed-sync');
      expect(await writeUpTo(5)).toMatchObject({ code: 0 });
      const operations = disk.recorded();
      const failure = operations.findIndex(({ kind }) => kind === 'failed-sync');
      expect(failure).toBeGreaterThan(0);
      for (const [at, { path }] of operations.entries())
        if (at > failure && path.endsWith('.acknowledged'))
          await expectRecovery(image, operations.slice(0, at + 1), () => false);
    },
  );
});
