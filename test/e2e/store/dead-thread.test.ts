import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Daemon, directoryWith } from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

/** A script for `node --require`, with which a signal that confetd doesn't use ends the process's worker threads. */
const END_THREADS = `process.on('worker', (worker) => process.on('SIGWINCH', () => worker.terminate()));`;

test('a member whose writing thread dies halts with a message, and loses no write', async () => {
  const script = join(directoryWith({ 'end-threads.cjs': END_THREADS }), 'end-threads.cjs');
  const env = { NODE_OPTIONS: `--require ${script}` };
  const daemon = await Daemon.start({ program: NPM_CONFETD, args: ['--no-render'], env });
  expect(await daemon.confetctl('put', 'key', 'value')).toMatchObject({ code: 0 });
  daemon.process.signal('SIGWINCH');
  expect(await daemon.process.exited).toEqual({ code: 1, signal: null });
  expect(daemon.process.stderr).toMatch(/^confetd: .*the thread that writes it has ended.*start again$/m);

  await daemon.restart();
  expect(await daemon.confetctl('get', 'key')).toMatchObject({ stdout: 'key\nvalue\n' });
});
