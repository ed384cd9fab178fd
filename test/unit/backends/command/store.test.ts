import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { openSource, type SourceDeps } from '../../../../src/backends/registry.ts';
import type { SourceTiming } from '../../../../src/backends/source.ts';
import { eventually, removeScratch, scratch, waitForFile } from '../../../support/daemon.ts';
import { deps } from '../deps.ts';
import { Recorder } from '../recorder.ts';

afterEach(removeScratch);

async function open(
  command: string,
  timing: SourceTiming = {},
  more: Partial<SourceDeps> = { quotesCommands: true },
) {
  const source = await openSource(
    { type: 'command', command, intervalMs: 10, watch: true, timing },
    { ...deps, ...more },
  );
  onTestFinished(() => source.close());
  return source;
}

async function load(command: string, signal = new AbortController().signal) {
  const { pairs } = await (await open(command)).load(['/a'], signal);
  return pairs.map(({ key, value }) => `${key}=${value}`);
}

test.each([
  `echo '{"a": {"b": 1}, "c": 2}'`,
  `printf 'a:\\n  b: 1\\n'; echo 'a warning' >&2`,
  `echo '[{"key": "/a/b", "value": "1"}]'`,
])('reads the keys from standard output: %s', async (command) => {
  expect(await load(command)).toEqual(['/a/b=1']);
});

test.each([
  [`echo 'a: 1'; echo 'no credentials' >&2; exit 3`, /^command \(echo\): exit 3: no credentials$/],
  ['no-such-program --token hunter2', /^command \(no-such-program\): exit 127: .*not found$/],
  ['TOKEN=hunter2 false', /^command \(sh\): exit 1$/],
  [`printf '{"a": {"b": "hunter2'`, /its output:1:\d+: not valid JSON/],
  ['false | cat', /has no values/],
  [`echo '{"a": null}'`, /has no values/],
  ['echo hunter2', /its output: expected/],
  [`printf 'a: \\377'`, /not UTF-8/],
  ['yes', /more than 16 MiB/],
])('fails, and quotes neither arguments nor keys: %s', async (command, message) => {
  const error = await load(command).catch((thrown: Error) => thrown.message);
  expect(error).toMatch(message);
  expect(error).not.toContain('hunter2');
});

test('kills a command that hangs, with its children', async () => {
  const pidFile = join(scratch(), 'pid');
  const abort = new AbortController();
  const loading = load(`sleep 60 & echo $! > ${pidFile}; wait`, abort.signal);
  const pid = Number(await waitForFile(pidFile, (text) => text.endsWith('\n')));
  abort.abort(new Error('no response'));
  await expect(loading).rejects.toThrow('killed: no response');
  const state = (): string => {
    try {
      return readFileSync(`/proc/${pid}/stat`, 'utf8');
    } catch {
      return 'gone';
    }
  };
  await eventually(() => expect(state()).toMatch(/^gone$|\) Z /));
});

test('runs again at each interval, and keeps the keys while it fails', async () => {
  const path = join(scratch(), 'keys.json');
  writeFileSync(path, '{"a": 1}');
  const recorder = new Recorder();
  (await open(`cat ${path}`, { initialRetryMs: 10 })).subscribe([''], recorder);
  await recorder.until(() => recorder.state.has('/a'));
  writeFileSync(path, '{"a": 2, ');
  await recorder.until(() => recorder.disconnections.length > 0);
  expect(recorder.state.get('/a')).toBe('1');
  writeFileSync(path, '{"a": 3}');
  await recorder.until(() => recorder.state.get('/a') === '3');
});

test("a daemon logs a command's complaint once, and keeps it out of the error that others see", async () => {
  const logged: string[] = [];
  const log = { ...deps.log, warn: (_fields: object, message: string) => void logged.push(message) };
  const source = await open('echo bad token hunter2 >&2; exit 3', {}, { log });
  const fail = () => source.load([''], new AbortController().signal).catch((error: Error) => error.message);
  const message = "command (echo): exit 3: see this host's log for its message";
  expect([await fail(), await fail()]).toEqual([message, message]);
  expect(logged).toEqual(['command (echo): exit 3: bad token hunter2']);
});
