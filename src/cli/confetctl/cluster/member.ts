import type { Method } from '../../../client/index.js';
import { flag } from '../../../lib/flags/index.js';
import { ClusterService, type MemberListResponse } from '../../../proto/generated/etcd_rpc.js';
import { parsePeerUrls } from '../../peer-urls.js';
import { CONSISTENCY, isLinearizable, memberIdOf } from '../arguments.js';
import { badArguments, command, type Invocation } from '../command.js';

const PEER_URLS = {
  'peer-urls': flag.string('peer URLs that the member advertises, comma-separated'),
};

export const memberList = command({
  description: 'In the simple format: ID, status, name, peer URLs, client URLs, is learner.',
  flags: CONSISTENCY,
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
    ...PEER_URLS,
    learner: flag.boolean('add a non-voting member, which can’t affect the quorum until `member promote`'),
  },
  async run(invocation, flags) {
    const [name, ...more] = invocation.args;
    if (name === undefined) throw badArguments('member name not provided');
    if (more.length > 0) throw badArguments('too many arguments');
    const peerURLs = givenPeerUrls(flags['peer-urls']);
    const request = { peerURLs, isLearner: flags.learner };
    const response = await invocation.call(ClusterService.memberAdd, request, 'write');
    await invocation.print((await invocation.printer()).memberAdd(response, name));
  },
});

export const memberRemove = command({
  synopsis: 'ID',
  description: 'The member stops, and its data directory can’t be used to rejoin the cluster.',
  run: (invocation) =>
    change(invocation, ClusterService.memberRemove, { ID: onlyId(invocation) }, 'removed from'),
});

export const memberUpdate = command({
  synopsis: 'ID --peer-urls=URL[,URL]',
  flags: PEER_URLS,
  run(invocation, flags) {
    const request = { ID: onlyId(invocation), peerURLs: givenPeerUrls(flags['peer-urls']) };
    return change(invocation, ClusterService.memberUpdate, request, 'updated in');
  },
});

export const memberPromote = command({
  synopsis: 'ID',
  run: (invocation) =>
    change(invocation, ClusterService.memberPromote, { ID: onlyId(invocation) }, 'promoted in'),
});

/** Changes one member, and prints the response. */
async function change<Request extends { readonly ID: bigint }>(
  invocation: Invocation,
  method: Method<Request, MemberListResponse>,
  request: Request,
  what: string,
): Promise<void> {
  const response = await invocation.call(method, request, 'write');
  await invocation.print((await invocation.printer()).memberChange(response, request.ID, what));
}

function onlyId({ args: [text, ...more] }: Invocation): bigint {
  if (text === undefined || more.length > 0) throw badArguments('member ID is not provided');
  return memberIdOf(text, (why) => badArguments(`bad member ID arg (${why}), expecting ID in Hex`));
}

function givenPeerUrls(text: string): string[] {
  if (text === '') throw badArguments('member peer urls not provided');
  return parsePeerUrls(text);
}
