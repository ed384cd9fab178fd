import { access } from 'node:fs/promises';
import type { Clock } from '../../../lib/io/index.js';
import { httpClient } from '../../../lib/node/index.js';
import { commandRunner } from '../../../lib/subprocess/index.js';
import type { Host } from '../host.js';
import { linuxAccounts } from './accounts.js';
import { hostFiles } from './files.js';
import { launcher } from './launch.js';
import { linuxProcesses } from './processes.js';
import { linuxSockets } from './sockets.js';

/** The real {@link Host}, based on /proc. */
export function linuxHost(clock: Clock): Host {
  return {
    clock,
    run: commandRunner(clock),
    launch: launcher(clock),
    // A probe only tests liveness, and a service's certificate is rarely issued for the probed address.
    http: httpClient(undefined, () => Promise.resolve({ rejectUnauthorized: false })),
    processes: linuxProcesses,
    sockets: linuxSockets,
    files: hostFiles,
    accounts: linuxAccounts,
    hasSystemd: () =>
      access('/run/systemd/system').then(
        () => true,
        () => false,
      ),
  };
}
