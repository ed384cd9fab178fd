import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { isOpenForWriting } from '../../../../src/lib/linux/open-for-writing.ts';
import { directoryWith, removeScratch } from '../../../support/daemon.ts';

afterEach(removeScratch);

test.runIf(process.platform === 'linux')(
  'a writer that arrives during the lease neither fails nor ends this process',
  async () => {
    const path = join(directoryWith({ file: '' }), 'file');
    const file = openSync(path, 'r');
    onTestFinished(() => closeSync(file));
    const script = 'i=0; while [ $i -lt 20000 ]; do : >>"$0" || exit 1; i=$((i + 1)); done';
    const writer = spawn('sh', ['-c', script, path]);
    const exit = once(writer, 'exit');
    while (writer.exitCode === null && writer.signalCode === null) {
      for (let probe = 0; probe < 1000; probe++) isOpenForWriting(file);
      await setImmediate();
    }
    expect([await exit, isOpenForWriting(file)]).toEqual([[0, null], false]);
  },
);
