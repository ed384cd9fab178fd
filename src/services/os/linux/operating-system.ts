import { existsSync } from 'node:fs';
import type { Clock, SendHttp } from '../../../lib/io/index.ts';
import { findAccount, findGroup, findUser } from '../../../lib/linux/index.ts';
import { importHttp } from '../../../lib/net/index.ts';
import { commandRunner } from '../../../lib/subprocess/index.ts';
import type { OperatingSystem, OsAccounts } from '../operating-system.ts';
import { linuxFiles } from './files.ts';
import { launcher } from './launch.ts';
import { linuxProcesses } from './processes.ts';
import { linuxSockets } from './sockets.ts';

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
    hasSystemd: async () => existsSync('/run/systemd/system'),
  };
}

/** Accounts as the host's name service knows them. */
const linuxAccounts: OsAccounts = {
  ownUid: process.geteuid?.() ?? -1,

  async user(name) {
    const uid = /^\d+$/.test(name) ? Number(name) : await findUser(name);
    if (uid === undefined || process.platform !== 'linux') return undefined;
    const account = await findAccount(uid);
    return account && { ...account, uid };
  },

  group: async (name) => (/^\d+$/.test(name) ? Number(name) : findGroup(name)),
};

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
