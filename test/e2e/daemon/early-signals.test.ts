import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Child } from '../../support/child.ts';
import { claimPort, Daemon, scratch, withArguments, writeFiles } from '../../support/daemon.ts';
import { NPM_CONFETD } from '../../support/programs.ts';

/** Makes the daemon send itself a signal just before its largest module is loaded. */
function signalWhileLoading(signal: NodeJS.Signals): Readonly<Record<string, string>> {
  const directory = scratch();
  writeFiles(directory, {
    'hook.cjs': `
      const Module = require('node:module');
      const load = Module._load;
      Module._load = function (name, ...more) {
        if (name.endsWith('/daemon.cjs')) process.kill(process.pid, '${signal}');
        return load.call(this, name, ...more);
      };`,
  });
  return { NODE_OPTIONS: `--require ${join(directory, 'hook.cjs')}` };
}

test.each(['SIGTERM', 'SIGINT'] as const)(
  '%s while the daemon is loading makes it exit with 0',
  async (signal) => {
    const urls = ['client', 'peer'].map(
      async (kind) => `--listen-${kind}-urls=http://127.0.0.1:${await claimPort()}`,
    );
    const args = ['--no-render', '--advertise-client-urls=http://127.0.0.1:1', ...(await Promise.all(urls))];
    const child = new Child(...withArguments(NPM_CONFETD, args), {
      cwd: scratch(),
      env: signalWhileLoading(signal),
    });
    expect(await child.exited).toEqual({ code: 0, signal: null });
  },
);

test('SIGHUP while the daemon is loading does not terminate it', async () => {
  const daemon = await Daemon.start({
    program: NPM_CONFETD,
    args: ['--no-render'],
    env: signalWhileLoading('SIGHUP'),
  });
  expect(await daemon.stop()).toEqual({ code: 0, signal: null });
});
