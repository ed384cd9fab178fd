import { access } from 'node:fs/promises';
import type { Clock, SendHttp } from '../../../../lib/io/index.js';
import { importHttp } from '../../../../lib/net/index.js';
import { commandRunner } from '../../../../lib/subprocess/index.js';
import type { OperatingSystem } from '../operating-system.js';
import { linuxAccounts } from './accounts.js';
import { linuxFiles } from './files.js';
import { launcher } from './launch.js';
import { linuxProcesses } from './processes.js';
import { linuxSockets } from './sockets.js';

/** The real {@link OperatingSystem}, based on /proc. */
export function linuxOs(clock: Clock): OperatingSystem {
  return {
    clock,
    run: commandRunner(clock),
    launch: launcher(clock),
    http: probeClient(),
    processes: linuxProcesses,
    sockets: linuxSockets,
    files: linuxFiles,
    accounts: linuxAccounts,
    hasSystemd: () =>
      access('/run/systemd/system').then(
        () => true,
        () => false,
      ),
  };
}

/** Loaded by the first request, because Node's modules for HTTP and TLS take more than a megabyte in each thread. */
function probeClient(): SendHttp {
  let send: SendHttp | undefined;
  return async (request, signal) => {
    const { httpClient } = await importHttp();
    // A probe only tests liveness, and a service's certificate is rarely issued for the probed address.
    send ??= httpClient(undefined, () => Promise.resolve({ rejectUnauthorized: false }));
    return await send(request, signal);
  };
}
