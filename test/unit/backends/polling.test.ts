import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FileSource, type WatchPaths } from '../../../src/backends/file/source.ts';
import { withPolling } from '../../../src/backends/polling.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { Recorder } from './recorder.ts';

const ports = { clock: new NodeClock(), random: new NodeRandom() };
const unwatched: WatchPaths = () => Promise.reject(new Error('nobody watches a polled source'));

test('a polled source is read at every interval, delivers only new revisions, and recovers from errors', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'polled-'));
  const path = join(directory, 'keys.json');
  await writeFile(path, '{"a": 1}');
  const source = withPolling(new FileSource({ paths: [path] }, unwatched), 20, ports);
  const recorder = new Recorder();
  const subscription = source.subscribe([''], recorder);
  await recorder.until(() => recorder.state.get('/a') === '1');
  expect(recorder.connections).toEqual(['file, read every 0.02 s']);
  await writeFile(path, '{"a": 2}');
  await recorder.until(() => recorder.state.get('/a') === '2');
  expect(recorder.snapshots).toHaveLength(2);
  await writeFile(path, '{');
  await recorder.until(() => recorder.disconnections.length === 1);
  expect(recorder.disconnections[0]).toContain('keys.json');
  expect(recorder.state.get('/a')).toBe('2');
  await writeFile(path, '{"a": 3}');
  await recorder.until(() => recorder.state.get('/a') === '3');
  expect([recorder.disconnections.length, recorder.connections.length]).toEqual([1, 2]);
  await subscription.close();
  await source.close();
  await rm(directory, { recursive: true });
});
