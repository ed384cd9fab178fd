import { expect, test } from 'vitest';
import { RunningCommand } from '../../support/confetctl.ts';
import { Daemon } from '../../support/daemon.ts';

test('a second signal ends the wait of --stop-delay, and cancels its timer', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  const register = new RunningCommand([
    '--endpoints',
    daemon.url,
    'register',
    '/a',
    'b',
    '--stop-delay',
    '1h',
  ]);
  await register.printedOnStderr('registered');
  register.signal('SIGINT');
  await register.printedOnStderr('removed');
  register.signal('SIGTERM');
  expect(await register.result).toMatchObject({ exitCode: 0 });
});
