import { access } from 'node:fs/promises';
import type { Clock } from '../../../lib/io/index.js';
import { httpClient } from '../../../lib/node/index.js';
import { commandRunner } from '../../../lib/subprocess/index.js';
import type { Host } from '../host.js';
import { hostFiles } from './files.js';
import { launcher } from './launch.js';
import { linuxProcesses } from './processes.js';
import { linuxSockets } from './sockets.js';

/** This host, as /proc shows it. */
export function linuxHost(clock: Clock): Host {
  return {
    clock,
    run: commandRunner(clock),
    launch: launcher(clock),
    // A probe asks whether a service answers. Its certificate is rarely made out to the address that is probed.
    http: httpClient(undefined, () => Promise.resolve({ rejectUnauthorized: false })),
    processes: linuxProcesses,
    sockets: linuxSockets,
    files: hostFiles,
    hasSystemd: () =>
      access('/run/systemd/system').then(
        () => true,
        () => false,
      ),
  };
}
