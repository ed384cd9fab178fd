import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { build } from 'rolldown';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { lockDirectory } from '../../../../src/lib/fs/directory-lock.ts';
import { DIRECTORY_LOCKED } from '../../../support/messages.ts';

/** What a contender says once it knows: `locked`, or the error. It ends, releasing, when its input does. */
const CONTENDER = `
import { lockDirectory } from './directory-lock.js';
try {
  const lock = await lockDirectory(process.argv[2]);
  console.log('locked');
  process.stdin.resume().once('end', async () => { await lock.release(); process.exit(0); });
} catch (error) {
  console.log(error.code + ' ' + error.message);
}
`;

let program: string;
let directory: string;
const children: ChildProcess[] = [];

beforeAll(async () => {
  program = await mkdtemp(join(tmpdir(), 'confetd-lock-'));
  await build({
    input: 'src/lib/fs/directory-lock.ts',
    platform: 'node',
    output: { dir: program },
  });
  await symlink(resolve('node_modules'), join(program, 'node_modules'));
  await writeFile(join(program, 'package.json'), '{ "type": "module" }');
  await writeFile(join(program, 'contender.js'), CONTENDER);
});
afterAll(() => rm(program, { recursive: true }));
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'confetd-data-'));
});
afterEach(async () => {
  for (const child of children.splice(0)) {
    if (child.exitCode !== null || child.signalCode !== null) continue;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }
  await rm(directory, { recursive: true });
});

/** Starts a process that wants the directory; resolves with what it says. */
async function contend(): Promise<{ child: ChildProcess; said: string }> {
  const child = spawn(process.execPath, [join(program, 'contender.js'), directory], {
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  children.push(child);
  for await (const said of createInterface({ input: child.stdout as NodeJS.ReadableStream }))
    return { child, said };
  throw new Error('a contender ended without a word');
}

async function kill(child: ChildProcess): Promise<void> {
  child.kill('SIGKILL');
  await once(child, 'exit');
}

describe('the lock of a data directory', () => {
  test('is held by one process; another is told which one', async () => {
    const holder = await contend();
    expect(holder.said).toBe('locked');
    const other = await contend();
    expect(other.said).toBe(
      `data_dir_in_use data directory ${directory} ${DIRECTORY_LOCKED} (pid ${holder.child.pid}): stop it, or set ` +
        '--data-dir to another directory',
    );
    await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'data_dir_in_use' });
  });

  test('ends with its process: after kill -9 the next one takes over, again and again', async () => {
    for (let round = 0; round < 3; round++) {
      const { child, said } = await contend();
      expect(said).toBe('locked');
      await kill(child);
    }
    // What ended processes leave doesn't add up.
    expect((await readdir(directory)).length).toBe(0);
  });

  test('ends with release, in the same process too', async () => {
    for (let round = 0; round < 3; round++) {
      const lock = await lockDirectory(directory);
      await expect(lockDirectory(directory)).rejects.toMatchObject({ code: 'data_dir_in_use' });
      await lock.release();
    }
  });

  for (const inTheWay of ['nothing', 'the lock of a killed process']) {
    test(`of 20 processes that race with ${inTheWay} in the way, exactly one wins`, async () => {
      if (inTheWay !== 'nothing') await kill((await contend()).child);
      const all = await Promise.all(Array.from({ length: 20 }, contend));
      const winners = all.filter(({ said }) => said === 'locked');
      expect(winners).toHaveLength(1);
      for (const { said } of all)
        expect(said).toMatch(new RegExp(`^(locked$|data_dir_in_use .* ${DIRECTORY_LOCKED})`));
    });
  }

  test('of 20 that race in one process over a dead lock, exactly one wins', async () => {
    for (let round = 0; round < 20; round++) {
      const all = await Promise.allSettled(Array.from({ length: 20 }, () => lockDirectory(directory)));
      const winners = all.filter((each) => each.status === 'fulfilled');
      expect(winners).toHaveLength(1);
      await winners[0]?.value.release();
    }
  });

  test('a directory that is missing is a sentence', async () => {
    await expect(lockDirectory(join(directory, 'none'))).rejects.toMatchObject({
      code: 'data_dir',
      message: expect.stringContaining('ENOENT'),
    });
  });
});
