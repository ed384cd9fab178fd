import { ConfetdError } from '../../lib/index.ts';
import { MemberChange_Kind } from '../../proto/generated/member.ts';
import { ConfChange, type Entry, EntryType } from '../../proto/generated/raft.ts';
import { clusterId, memberId } from './identity.ts';
import { toConfChange } from './member-change.ts';
import { isPeerUrl, samePeerUrls } from './peer-urls.ts';

/** A name in --initial-cluster with all its URLs. */
export interface InitialMember {
  readonly id: bigint;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

export interface InitialCluster {
  readonly clusterId: bigint;
  readonly self: InitialMember;
  /** Sorted by ID, so that every member writes the same first entries. */
  readonly members: readonly InitialMember[];
}

/**
 * Parses --initial-cluster (`name=url,name=url`; a member with two URLs is listed twice) and derives the IDs that etcd
 * would use. These IDs are valid only in a new cluster: a joining member gets its IDs from its peers.
 *
 * @throws `usage` if the text is malformed, assigns one URL to two members, or doesn't contain this member with its
 * advertised peer URLs.
 */
export function parseInitialCluster(options: {
  initialCluster: string;
  token: string;
  name: string;
  advertisePeerUrls: readonly string[];
}): InitialCluster {
  const { initialCluster, token, name, advertisePeerUrls } = options;
  const urlsByName = parseMembers(initialCluster);
  const members = [...urlsByName]
    .map(([member, peerUrls]) => ({ id: memberId(peerUrls, token), name: member, peerUrls }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const self = members.find((member) => member.name === name);
  if (self === undefined) {
    throw new ConfetdError(
      'usage',
      `--initial-cluster names ${[...urlsByName.keys()].join(', ')}, but this member is --name ${name}: add ${name}=${advertisePeerUrls[0] ?? 'URL'} to it`,
    );
  }
  if (!samePeerUrls(self.peerUrls, advertisePeerUrls)) {
    throw new ConfetdError(
      'usage',
      `--initial-cluster gives ${name} the URLs ${self.peerUrls.join(', ')}, --initial-advertise-peer-urls ${advertisePeerUrls.join(', ')}: make them equal`,
    );
  }
  return { clusterId: clusterId(members.map((member) => member.id)), self, members };
}

/**
 * Returns the URLs of each name in --initial-cluster.
 *
 * @throws `usage` if the text is malformed or contains a URL twice.
 */
export function parseMembers(initialCluster: string): ReadonlyMap<string, readonly string[]> {
  const urlsByName = new Map<string, string[]>();
  for (const part of initialCluster.split(',')) {
    const at = part.indexOf('=');
    const url = part.slice(at + 1).trim();
    if (at <= 0 || !isPeerUrl(url)) {
      throw new ConfetdError(
        'usage',
        `--initial-cluster: "${part}" is not of the form name=http://host:port`,
      );
    }
    const member = part.slice(0, at).trim();
    rejectDuplicateUrl(urlsByName, member, url);
    urlsByName.set(member, [...(urlsByName.get(member) ?? []), url]);
  }
  return urlsByName;
}

function rejectDuplicateUrl(
  urlsByName: ReadonlyMap<string, readonly string[]>,
  name: string,
  url: string,
): void {
  for (const [other, urls] of urlsByName) {
    if (!urls.includes(url)) continue;
    const owners = other === name ? `${name} twice` : `both ${other} and ${name}`;
    throw new ConfetdError(
      'usage',
      `--initial-cluster has a duplicate URL: it gives ${url} to ${owners}; give each member its own`,
    );
  }
}

/**
 * The first entries of a new cluster's log, identical on every member: one configuration change per member, so that
 * membership comes from the log alone. They count as committed.
 */
export function bootstrapEntries(cluster: InitialCluster): Entry[] {
  return cluster.members.map(({ id, peerUrls }, position) => {
    const member = { id, name: '', peerUrls: [...peerUrls], clientUrls: [], isLearner: false };
    const change = toConfChange({ id: undefined, requester: undefined, kind: MemberChange_Kind.ADD, member });
    const data = ConfChange.encode(change).finish();
    return { type: EntryType.CONF_CHANGE, term: 1, index: position + 1, data };
  });
}
