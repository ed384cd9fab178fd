import { failure } from '../../../exit-error.ts';
import { goQuote } from '../../../output/text.ts';
import { parsePeerUrls } from '../../../peer-urls.ts';
import { command } from '../command.ts';
import { addMember, getLeader, listMembers, updateMember, type V2Member } from '../members-api.ts';

export const memberList = command({
  async run(invocation) {
    if (invocation.args.length > 0) throw failure('No arguments accepted');
    const client = await invocation.client();
    const members = await listMembers(client);
    const leader = await getLeader(client);
    await invocation.deps.stdout(members.map((member) => `${formatMember(member, leader)}\n`).join(''));
  },
});

function formatMember({ id, name, peerURLs, clientURLs }: V2Member, leader: V2Member): string {
  // A member has no name until it has started.
  if (name === '') return `${id}[unstarted]: peerURLs=${peerURLs.join(',')}`;
  return `${id}: name=${name} peerURLs=${peerURLs.join(',')} clientURLs=${clientURLs.join(',')} isLeader=${id === leader.id}`;
}

export const memberAdd = command({
  synopsis: '<name> <peerURL>',
  description: 'Prints the variables with which to start the new member, in an empty data directory.',
  async run(invocation) {
    const [name, url, ...more] = invocation.args;
    if (name === undefined || url === undefined || more.length > 0)
      throw failure('Provide a name and a single member peerURL');
    const peerUrls = parsePeerUrls(url);
    const client = await invocation.client();
    const added = await addMember(client, peerUrls);
    const { deps } = invocation;
    await deps.stdout(`Added member named ${name} with ID ${added.id} to cluster\n`);
    const cluster = (await listMembers(client)).flatMap((member) =>
      member.peerURLs.map((peerUrl) => `${member.id === added.id ? name : member.name}=${peerUrl}`),
    );
    await deps.stdout(`\nETCD_NAME=${goQuote(name)}\n`);
    await deps.stdout(`ETCD_INITIAL_CLUSTER=${goQuote(cluster.join(','))}\n`);
    await deps.stdout('ETCD_INITIAL_CLUSTER_STATE="existing"\n');
  },
});

export const memberRemove = command({
  synopsis: '<memberID>',
  async run(invocation) {
    const [id, ...more] = invocation.args;
    if (id === undefined || more.length > 0) throw failure('Provide a single member ID');
    const client = await invocation.client();
    const members = await listMembers(client);
    for (const member of members.filter(({ name }) => name === id)) {
      await invocation.deps.stderr(
        `Found a member named ${id}; if this is correct, please use its ID, eg:\n` +
          `\t${invocation.deps.program} member remove ${member.id}\n\n`,
      );
    }
    if (!members.some((member) => member.id === id))
      throw failure(`Couldn't find a member in the cluster with an ID of ${id}.`);
    const { status } = await client.send({ method: 'DELETE', path: `/v2/members/${id}` });
    // 410 Gone means that the member was already removed.
    if (status !== 204 && status !== 410)
      throw failure(`Received an error trying to remove member ${id}: unexpected status code ${status}`);
    await invocation.deps.stdout(`Removed member ${id} from cluster\n`);
  },
});

export const memberUpdate = command({
  synopsis: '<memberID> <peerURLs>',
  description: 'Separate several URLs with commas.',
  async run(invocation) {
    const [id, urls, ...more] = invocation.args;
    if (id === undefined || urls === undefined || more.length > 0) {
      throw failure(
        'Provide an ID and a list of comma separated peerURL (0xabcd http://example.com,http://example1.com)',
      );
    }
    const peerUrls = parsePeerUrls(urls);
    const client = await invocation.client();
    await updateMember(client, id, peerUrls);
    await invocation.deps.stdout(`Updated member with ID ${id} in cluster\n`);
  },
});
