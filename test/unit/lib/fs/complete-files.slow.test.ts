import { appendFileSync, closeSync, openSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { CompleteFiles } from '../../../../src/lib/fs/complete-files.ts';
import * as lease from '../../../../src/lib/linux/open-for-writing.ts';
import { directoryWith, removeScratch } from '../../../support/daemon.ts';
import { STILL_BEING_WRITTEN } from '../../../support/messages.ts';

afterEach(removeScratch);

function setUp(waitMs = 60_000) {
  const directory = directoryWith({ a: 'old', b: 'old' });
  const files = new CompleteFiles(waitMs);
  const read = (path: string) => files.read(path, async () => readFileSync(path, 'utf8'));
  return { files, read, a: join(directory, 'a'), b: join(directory, 'b') };
}

/** Starts to write a file, and returns the function that finishes it. */
function beginWriting(path: string): () => void {
  const file = openSync(path, 'w');
  writeSync(file, 'first');
  return () => {
    writeSync(file, ' second');
    closeSync(file);
  };
}

describe.runIf(process.platform === 'linux')('reading only complete files', () => {
  test('waits for a writer, but not for a reader or for the writer of another file', async () => {
    const { read, a, b } = setUp();
    const reader = openSync(b, 'r');
    onTestFinished(() => closeSync(reader));
    const finish = beginWriting(a);
    const reading = read(a);
    expect(await read(b)).toBe('old');
    finish();
    expect(await reading).toBe('first second');
  });

  test('reads a file again that has changed meanwhile, even if the first read has failed', async () => {
    const { files, a } = setUp();
    const read = async (): Promise<string> => {
      const text = readFileSync(a, 'utf8');
      if (text !== 'old') return text;
      appendFileSync(a, ' and new');
      throw new Error('incomplete');
    };
    expect(await files.read(a, read)).toBe('old and new');
  });

  test('gives up after the wait, and reports when the file has been closed', async () => {
    const { files, read, a } = setUp(1);
    const finish = beginWriting(a);
    await expect(read(a)).rejects.toThrow(STILL_BEING_WRITTEN);
    const closed = new Promise<void>((resolve) => onTestFinished(files.onComplete(resolve)));
    finish();
    await closed;
    expect(await read(a)).toBe('first second');
  });

  test('leaves the error for a missing file to the reader', async () => {
    const { read, a } = setUp();
    await expect(read(`${a}.missing`)).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test("follows the events of a file that can't be leased, once it has been read", async () => {
    const refusal = vi.spyOn(lease, 'isOpenForWriting').mockReturnValue(undefined);
    onTestFinished(() => refusal.mockRestore());
    const { files, read, a } = setUp();
    onTestFinished(files.onComplete(() => {}));
    expect(await read(a)).toBe('old');
    const finish = beginWriting(a);
    expect(files.isBeingWritten(a)).toBe(true);
    finish();
    expect(files.isBeingWritten(a)).toBe(false);
  });
});
