import type { Method } from '../../../client/index.js';
import { flag } from '../../../lib/flags/index.js';
import { ClusterService, type MemberListResponse } from '../../../proto/generated/etcd_rpc.js';
import { parsePeerUrls } from '../../peer-urls.js';
import { CONSISTENCY_FLAG, isLinearizable } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';
import { resolveMemberId } from './member-id.js';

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
  synopsis: 'NAME --peer-urls=URL[,URL] [--learner]',
  description:
    'Prints, in the simple format, the variables with which to start the new member, in an empty data directory.',
  flags: {
    ...PEER_URLS_FLAG,
    learner: flag.boolean('add a non-voting member, which can’t affect the quorum until `member promote`'),
  },
  async run(invocation, flags) {
    const [name, ...more] = invocation.args;
    if (name === undefined) throw badArguments('member name not provided');
    if (more.length > 0) throw badArguments('too many arguments');
    const peerURLs = requirePeerUrls(flags['peer-urls']);
    const request = { peerURLs, isLearner: flags.learner };
    const response = await invocation.call(ClusterService.memberAdd, request, 'write');
    await invocation.print((await invocation.printer()).memberAdd(response, name));
  },
});

export const memberRemove = command({
  synopsis: 'NAME|ID',
  description:
    'The member stops, and its data directory can’t be used to rejoin the cluster. --wait no longer waits for its host. --drain does, because its load balancer may still run, until `forget` removes the host.',
  run: async (invocation) =>
    changeMember(
      invocation,
      ClusterService.memberRemove,
      { ID: await memberIdArgument(invocation) },
      'removed from',
    ),
});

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
  const [text, ...more] = invocation.args;
  if (text === undefined || more.length > 0) throw badArguments('member ID is not provided');
  return resolveMemberId(invocation, text, (reason) =>
    badArguments(`bad member ID arg (${reason}), expecting ID in Hex`),
  );
}

function requirePeerUrls(text: string): string[] {
  if (text === '') throw badArguments('member peer urls not provided');
  return parsePeerUrls(text);
}
