import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Log } from '../../../../../src/lib/io/log.js';
import { NodeClock } from '../../../../../src/lib/node/clock.js';
import { NodeRenderFiles } from '../../../../../src/render/engine/disk/node-files.js';
import { StateDirectory } from '../../../../../src/render/engine/disk/state-directory.js';
import { newState } from '../../../../../src/render/engine/target/record.js';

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

describe('a state directory that is removed while confetd runs', () => {
  it('is created again, with one warning', async () => {
    const directory = join(parent, 'render');
    const states = new StateDirectory(files, directory, log, new NodeClock());
    await states.open();
    rmSync(directory, { recursive: true });
    await Promise.all([
      states.save({ ...newState('/a'), reload: 'pending' }),
      states.save({ ...newState('/b'), reload: 'pending' }),
    ]);
    expect([(await states.load('/a')).reload, (await states.load('/b')).reload]).toEqual([
      'pending',
      'pending',
    ]);
    expect(warnings).toEqual([expect.stringContaining(`${directory} was removed`)]);
  });

  it('is an error if what it lies in is gone too', async () => {
    const states = new StateDirectory(files, join(parent, 'data', 'render'), log, new NodeClock());
    await states.open();
    rmSync(join(parent, 'data'), { recursive: true });
    await expect(states.save(newState('/a'))).rejects.toThrow('ENOENT');
  });
});
