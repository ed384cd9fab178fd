import { expect, test } from 'vitest';
import { Daemon, spawnConfetctl } from '../../support/daemon.ts';

/** By default, SIGUSR1 makes Node.js open its inspector on port 9229, which runs any code that it is sent. */
test('SIGUSR1 opens no debugger port, in the daemon or in confetctl', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  const watch = spawnConfetctl(['--endpoints', daemon.endpoint, 'watch', 'a', '--rev', '1']);
  await daemon.confetctl('put', 'a', '1');
  await watch.printed('1');
  for (const child of [daemon.process, watch]) child.signal('SIGUSR1');
  // Once both processes have handled later events, they have handled the signal too.
  for (let round = 0; round < 3; round++) await daemon.confetctl('put', 'a', '2');
  await watch.printed('2');
  await watch.end('SIGTERM');
  expect(await daemon.stop()).toEqual({ code: 0, signal: null });
  expect(daemon.process.output + watch.output).not.toMatch(/debugger|inspector/i);
});
