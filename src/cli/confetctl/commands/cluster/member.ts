import type { Method } from '../../../../client/index.ts';
import { isHostOf } from '../../../../fleet/index.ts';
import { flag } from '../../../../lib/flags/index.ts';
import { isLoopback } from '../../../../lib/index.ts';
import { printableLines, shellQuote } from '../../../../lib/text/index.ts';
import {
  ClusterService,
  type MemberAddResponse,
  type MemberListResponse,
} from '../../../../proto/generated/etcd_rpc.ts';
import { failure } from '../../../exit-error.ts';
import { hexId } from '../../../output/columns.ts';
import { joinList, parsePeerUrls } from '../../../peer-urls.ts';
import { readStoredHosts } from '../../hosts/reports.ts';
import { CONSISTENCY_FLAG, isLinearizable, onlyArgument } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { forgetCommand, storeConnection } from '../../invocation/suggestions.ts';
import { resolveMemberId } from './member-id.ts';

const PEER_URLS_FLAG = {
  'peer-urls': flag.string('peer URLs that the member advertises, comma-separated'),
};

export const memberList = command({
  description: '-w table shows the names of the values.',
  flags: CONSISTENCY_FLAG,
  async run(invocation, flags) {
    const linearizable = isLinearizable(flags.consistency);
    const client = await invocation.client();
    const response = await client.memberList(linearizable);
    await invocation.print((await invocation.printer()).memberList(response));
  },
});

export const memberAdd = command({
  synopsis: 'NAME --peer-urls=URL[,URL] [--auto-promote | --learner]',
  description:
    'Prints, in the simple format, the variables with which to start the new member, in an empty data directory. Without --auto-promote or --learner, the member counts for the quorum before it runs, so a wrong address can stop the store.',
  flags: {
    ...PEER_URLS_FLAG,
    'auto-promote': flag.boolean(
      'add a non-voting member that gets its vote once it has caught up (recommended)',
    ),
    learner: flag.boolean("add a non-voting member, which can't affect the quorum until `member promote`"),
  },
  async run(invocation, flags) {
    const [name, ...more] = invocation.args;
    if (name === undefined) throw badArguments('member name not provided');
    if (more.length > 0) throw badArguments('too many arguments');
    const peerURLs = requirePeerUrls(flags['peer-urls']);
    await rejectUnreachableMembers(invocation, name, peerURLs);
    const autoPromote = flags['auto-promote'];
    const request = {
      peerURLs,
      isLearner: flags.learner || autoPromote,
      ...(autoPromote && { autoPromote }),
    };
    const response = await invocation.call(ClusterService.memberAdd, request, 'write');
    await invocation.print((await invocation.printer()).memberAdd(response, name));
    if (!autoPromote) return;
    if (!response.autoPromote) {
      throw failure(
        `${name} was added as a learner, but this store doesn't support --auto-promote: when ${name} has caught up, run \`confetctl member promote ${name}\``,
      );
    }
    if (invocation.globals['write-out'] === 'simple') await invocation.print(nextSteps(response, name));
  },
});

/** Refuses a member on another host if an existing member can be reached only from its own host. */
async function rejectUnreachableMembers(
  invocation: Invocation,
  name: string,
  peerUrls: readonly string[],
): Promise<void> {
  if (peerUrls.some(isLocalUrl)) return;
  const { members } = await (await invocation.client()).memberList(false);
  const local = members.find((member) => member.name !== '' && member.peerURLs.every(isLocalUrl));
  if (local === undefined) return;
  throw failure(
    `nothing was added, because ${name} could not reach the member ${local.name} at ${local.peerURLs.join()}. Give that member a network address first.\n` +
      'With the Debian package, run `confetctl certs init NAME=ADDRESS` for its host, and `confetd-setup certs/NAME` there.\n' +
      `Otherwise, restart it with that address in --listen-peer-urls and --initial-advertise-peer-urls, and run \`confetctl member update ${hexId(local.ID)} --peer-urls=URL\`.`,
  );
}

function isLocalUrl(url: string): boolean {
  if (url.startsWith('unix')) return true;
  const host = URL.canParse(url) ? new URL(url).hostname : '';
  return host === 'localhost' || host === '[::1]' || isLoopback(host);
}

/** Says how to start the added learner, and lists earlier additions that may have been mistakes. */
function nextSteps(response: MemberAddResponse, name: string): string {
  const { member, members } = response;
  const unstarted = members.filter((other) => other.name === '' && other.ID !== member?.ID);
  return [
    `\n${name} gets its vote once it has caught up. Start it with these settings, or with the Debian package and its certificates:\n`,
    // The host's directory lists only the hosts that existed when it was made.
    `  confetd-setup --join ./${name} --initial-cluster ${shellQuote(joinList(response, name))}\n`,
    `If ${name} has been set up for a cluster before, first stop it and move /var/lib/confetd/member away.\n`,
    ...unstarted.map(
      ({ ID, peerURLs }) =>
        `\nThe member at ${peerURLs.join()} hasn't started yet. If that address is wrong:\n  confetctl member remove ${hexId(ID)}\n`,
    ),
  ].join('');
}

export const memberRemove = command({
  synopsis: 'NAME|ID',
  description:
    "The member stops, and its data directory can't be used to rejoin the cluster. If its host has managed files, drains and strict waits wait for it until you run `forget`.",
  async run(invocation) {
    const ID = await memberIdArgument(invocation);
    // Read first, because the endpoint may be the member that is removed. The removal doesn't depend on it.
    const name = await requiredHostOf(invocation, ID).catch(() => undefined);
    await changeMember(invocation, ClusterService.memberRemove, { ID }, 'removed from');
    if (name === undefined) return;
    const lines = [
      `Drains and strict waits still wait for ${name}, because its load balancer may still run.`,
      'If no new member takes its name, run this once it gets no more requests:',
      `  ${forgetCommand(storeConnection(invocation), [name])}`,
    ];
    await invocation.deps.stderr(printableLines(lines));
  },
});

/** The name of a member's host, if that has managed files. */
async function requiredHostOf(invocation: Invocation, id: bigint): Promise<string | undefined> {
  const client = await invocation.client();
  const [{ members }, { hosts }] = await Promise.all([client.memberList(false), readStoredHosts(client)]);
  const member = members.find(({ ID }) => ID === id);
  return hosts.find((host) => host.isRequired && member && isHostOf(member, host))?.name;
}

export const memberUpdate = command({
  synopsis: 'NAME|ID --peer-urls=URL[,URL]',
  flags: PEER_URLS_FLAG,
  async run(invocation, flags) {
    const request = { ID: await memberIdArgument(invocation), peerURLs: requirePeerUrls(flags['peer-urls']) };
    return changeMember(invocation, ClusterService.memberUpdate, request, 'updated in');
  },
});

export const memberPromote = command({
  synopsis: 'NAME|ID',
  run: async (invocation) =>
    changeMember(
      invocation,
      ClusterService.memberPromote,
      { ID: await memberIdArgument(invocation) },
      'promoted in',
    ),
});

/** Changes one member, and prints the response. */
async function changeMember<Request extends { readonly ID: bigint }>(
  invocation: Invocation,
  method: Method<Request, MemberListResponse>,
  request: Request,
  change: string,
): Promise<void> {
  const response = await invocation.call(method, request, 'write');
  await invocation.print((await invocation.printer()).memberChange(response, request.ID, change));
}

function memberIdArgument(invocation: Invocation): Promise<bigint> {
  const text = onlyArgument(invocation, 'member ID is not provided');
  return resolveMemberId(invocation, text, (reason) =>
    badArguments(`bad member ID arg (${reason}), expecting ID in Hex`),
  );
}

function requirePeerUrls(text: string): string[] {
  if (text === '') throw badArguments('member peer urls not provided');
  return parsePeerUrls(text);
}
