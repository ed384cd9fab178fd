import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Runs before the program, and emits a warning after it. `emitWarning` would defer it to a tick that never comes. */
const WARN_AT_EXIT = `data:text/javascript,${encodeURIComponent(
  `process.on('exit', () => process.emit('warning', Object.assign(new Error('marker'), { name: 'DeprecationWarning' })))`,
)}`;

test.each(['confetd', 'confetctl'])('%s does not hide deprecation warnings', async (program) => {
  const args = ['--import', WARN_AT_EXIT, `bin/${program}.cjs`, '--help'];
  const { stderr } = await promisify(execFile)(process.execPath, args);
  expect(stderr).toContain('DeprecationWarning: marker');
});
