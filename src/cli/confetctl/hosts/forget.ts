import type { Client } from '../../../client/index.js';
import { ALIVE_PREFIX, forgetFollowed, hostKeys, readFollowed } from '../../../fleet/index.js';
import { printableLine, truncatedList } from '../../../lib/text/index.js';
import { Compare, Compare_CompareTarget } from '../../../proto/generated/etcd_rpc.js';
import { deleteOp } from '../../../proto/index.js';
import { failure } from '../../exit-error.js';
import { utf8 } from '../arguments.js';
import { badArguments, command } from '../command.js';
import { readHosts } from './reports.js';

const MAX_NAMES = 10;

export const forget = command({
  synopsis: 'HOST|/PREFIX...',
  description:
    'Use forget after you have shut a host down for good, so that no command waits for it. Otherwise, a stopped or offline host stays in the list until its `--report-ttl` has passed. forget also removes a record that `status` reports as ignored.\n\n' +
    'An argument that begins with a slash is the prefix of a follower that has died. Its keys stay, and are no longer reported as stale.',
  examples: [
    ['confetctl forget web4', 'remove the host web4'],
    ['confetctl forget /web/', 'stop expecting a follower for /web/'],
  ],
  async run(invocation) {
    const args = [...new Set(invocation.args)];
    if (args.length === 0)
      throw badArguments('forget takes the names of hosts, or the prefixes of followers');
    const prefixes = args.filter((argument) => argument.startsWith('/'));
    const names = args.filter((argument) => !prefixes.includes(argument));
    const client = await invocation.client();
    const { hosts, ignored } = await readHosts(client);
    const presence = new Map(hosts.map((host) => [host.name, host.presence]));
    const ignoredKeys = new Set(ignored.map(({ key }) => key));
    for (const name of names) {
      if (presence.get(name) === 'running') throw stillRunning(name);
      if (presence.has(name) || hostKeys(name).some((key) => ignoredKeys.has(key))) continue;
      throw failure(
        printableLine(`no host ${name}; there are: ${truncatedList([...presence.keys()], MAX_NAMES)}`),
      );
    }
    for (const prefix of prefixes) await requireDeadFollower(client, prefix);
    for (const prefix of prefixes) {
      await forgetFollowed(client, prefix);
      await invocation.print(`the follower of ${printableLine(prefix)} is forgotten; its keys stay\n`);
    }
    for (const name of names) {
      // The host may have come back meanwhile. A key that doesn't exist has no lease either.
      const hasNoLease = Compare.fromPartial({
        key: utf8(ALIVE_PREFIX + name),
        target: Compare_CompareTarget.Lease,
        targetUnion: { $case: 'lease', value: 0n },
      });
      const success = hostKeys(name).map((key) => deleteOp({ key: utf8(key) }));
      if (!(await client.txn({ compare: [hasNoLease], success })).succeeded) throw stillRunning(name);
      await invocation.print(`${printableLine(name)} removed\n`);
    }
  },
});

async function requireDeadFollower(client: Client, prefix: string): Promise<void> {
  const followed = await readFollowed(client, prefix);
  const name = printableLine(prefix);
  if (followed === undefined)
    throw failure(`${name} has no follower: give the prefix as the status names it`);
  const [running] = followed.running;
  if (running !== undefined)
    throw failure(
      `the follower of ${name}, ${running.by}, is running and would report again: stop it, or if it has just died, try again in 10 s`,
    );
}

function stillRunning(name: string): Error {
  return failure(`${printableLine(name)} is running and would report again: stop its confetd first`);
}
