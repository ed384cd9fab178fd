import type { Client } from '../../../client/index.ts';
import {
  ALIVE_PREFIX,
  DETAILS_PREFIX,
  forgetFollowed,
  type Host,
  hostKeys,
  isHostOf,
  privateKey,
  readFollowed,
  removedMembers,
  withPresence,
} from '../../../fleet/index.ts';
import { printableLine, truncatedList } from '../../../lib/text/index.ts';
import type { MemberState } from '../../../proto/generated/cluster_view.ts';
import { Compare, Compare_CompareTarget } from '../../../proto/generated/etcd_rpc.ts';
import { deleteOp, downMembers } from '../../../proto/index.ts';
import { failure } from '../../exit-error.ts';
import { readHosts } from '../hosts/reports.ts';
import { utf8 } from '../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../invocation/command.ts';
import { readClusterView } from '../invocation/majority.ts';
import { storeConnection, suggest } from '../invocation/suggestions.ts';

const MAX_NAMES = 10;

export const forget = command({
  synopsis: 'HOST|/PREFIX...',
  description:
    'Use forget after you have shut a host down for good, so that no command waits for it. A member is still reported as down until `member remove`. forget also removes a record that `status` reports as ignored.\n\n' +
    'An argument that begins with a slash is the prefix of a list sync that has died. Its keys stay, and are no longer reported as stale.',
  async run(invocation) {
    const args = [...new Set(invocation.args)];
    if (args.length === 0)
      throw badArguments('forget takes the names of hosts, or the prefixes of list syncs');
    const prefixes = args.filter((argument) => argument.startsWith('/'));
    const names = args.filter((argument) => !prefixes.includes(argument));
    const client = await invocation.client();
    const { hosts, ignored } = await readHosts(client);
    const view = await readClusterView(invocation);
    const down = downMembers(view);
    const removed = removedMembers(hosts, view?.members ?? []);
    // The lease of a member that has crashed, or has been removed, takes a while to expire.
    const hasLeft = (host: Host): boolean =>
      withPresence(host, down) !== host || removed.some((id) => id === host.member);
    const left = new Set(hosts.filter(hasLeft).map(({ name }) => name));
    const presence = new Map(hosts.map((host) => [host.name, host.presence]));
    const memberOf = (name: string) =>
      down.find(
        (member) =>
          member.name === name || hosts.some((host) => host.name === name && isHostOf(member, host)),
      );
    const ignoredKeys = new Set(ignored.map(({ key }) => key));
    for (const name of names) {
      if (presence.get(name) === 'running' && !left.has(name)) throw stillRunning(name);
      if (presence.has(name) || hostKeys(name).some((key) => ignoredKeys.has(key))) continue;
      const member = memberOf(name);
      if (member !== undefined)
        throw failure(`no host ${printableLine(name)}; ${stillMember(invocation, member)}`);
      throw failure(
        printableLine(`no host ${name}; there are: ${truncatedList([...presence.keys()], MAX_NAMES)}`),
      );
    }
    for (const prefix of prefixes) await requireDeadListSync(client, prefix);
    for (const prefix of prefixes) {
      await forgetFollowed(client, prefix);
      await invocation.print(`the list sync of ${printableLine(prefix)} is forgotten; its keys stay\n`);
    }
    for (const name of names) {
      // The host may have come back meanwhile. A key that doesn't exist has no lease either.
      const hasNoLease = Compare.fromPartial({
        key: utf8(ALIVE_PREFIX + name),
        target: Compare_CompareTarget.Lease,
        targetUnion: { $case: 'lease', value: 0n },
      });
      const success = hostKeys(name).map((key) => deleteOp({ key: utf8(key) }));
      if (!(await client.txn({ compare: left.has(name) ? [] : [hasNoLease], success })).succeeded)
        throw stillRunning(name);
      // If this user may not delete them, the host's private texts expire with their lease.
      await client.deleteRange({ key: utf8(privateKey(DETAILS_PREFIX + name)) }).catch(() => undefined);
      await invocation.print(`${printableLine(name)} removed\n`);
      const member = memberOf(name);
      if (member !== undefined) await invocation.deps.stderr(`${stillMember(invocation, member)}\n`);
    }
  },
});

async function requireDeadListSync(client: Client, prefix: string): Promise<void> {
  const followed = await readFollowed(client, prefix);
  const name = printableLine(prefix);
  if (followed === undefined)
    throw failure(`${name} has no list sync: give the prefix as the status names it`);
  const [running] = followed.running;
  if (running !== undefined)
    throw failure(
      `the list sync of ${name}, ${running.by}, is running and would report again: stop it, or if it has just died, try again in 10 s`,
    );
}

function stillRunning(name: string): Error {
  return failure(`${printableLine(name)} is running and would report again: stop its confetd first`);
}

function stillMember(invocation: Invocation, { ID, name }: MemberState): string {
  const remove = suggest(storeConnection(invocation), 'member', 'remove', ID.toString(16));
  return printableLine(`${name} is still a member, and is down. If it is gone for good, run: ${remove}`);
}
