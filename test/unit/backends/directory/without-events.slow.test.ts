import { linkSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { openSource } from '../../../../src/backends/registry.ts';
import { QuickClock } from '../../../support/clocks.ts';
import { directoryWith, removeScratch, writeFiles } from '../../../support/daemon.ts';
import { failWatches } from '../../../support/failing-watches.ts';
import { deps } from '../deps.ts';
import { Recorder } from '../recorder.ts';

afterEach(removeScratch);

async function follow(path: string): Promise<Recorder> {
  const spec = { type: 'directory', path, intervalMs: 0, watch: true } as const;
  const source = await openSource(spec, { ...deps, clock: new QuickClock(10) });
  onTestFinished(() => source.close());
  const recorder = new Recorder();
  source.subscribe([''], recorder);
  await recorder.until(() => recorder.snapshots.length + recorder.disconnections.length > 0);
  return recorder;
}

test('a write through a hard link, and a switched link, are noticed', async () => {
  const root = directoryWith({ 'keys/a': '1', 'r1/b': '1', 'r2/b': '2' });
  const at = (name: string): string => join(root, name);
  linkSync(at('keys/a'), at('other-name'));
  symlinkSync('r1', at('current'));
  symlinkSync('../current/b', at('keys/b'));
  const recorder = await follow(at('keys'));
  writeFileSync(at('other-name'), '2');
  await recorder.until(() => recorder.state.get('/a') === '2');
  symlinkSync('r2', at('next'));
  renameSync(at('next'), at('current'));
  await recorder.until(() => recorder.state.get('/b') === '2');
  expect(recorder.disconnections).toEqual([]);
});

test('changes are noticed without a free inotify watch', async () => {
  failWatches();
  const directory = directoryWith({ 'deep/a': '1' });
  const recorder = await follow(directory);
  expect(recorder.disconnections).toEqual([]);
  for (const name of ['deep/a', 'deep/b', 'c']) {
    writeFiles(directory, { [name]: '2' });
    await recorder.until(() => recorder.state.get(`/${name}`) === '2');
  }
});
