import { ConfetdError } from '../../../lib/index.js';
import { isPeerUrl } from '../peer-urls.js';

/** A member as it is registered under a discovery token. */
export interface RegisteredMember {
  /** Name of its entry: the member ID in hexadecimal. */
  readonly id: string;
  readonly name: string;
  readonly peerUrls: readonly string[];
}

/** The value of a member's entry: `NAME=URL`, or `NAME=URL1,NAME=URL2`. */
export function formatRegistration({ name, peerUrls }: Omit<RegisteredMember, 'id'>): string {
  return peerUrls
    .map((url) => `${name}=${url}`)
    .sort()
    .join();
}

/** Parses the value of an entry; undefined if it isn't the entry of one member. */
export function parseEntry(id: string, value: string): RegisteredMember | undefined {
  const pairs = value.split(',').map((pair) => {
    const at = pair.indexOf('=');
    return { name: pair.slice(0, Math.max(0, at)).trim(), url: pair.slice(at + 1).trim() };
  });
  const [{ name } = { name: '' }] = pairs;
  if (name === '' || pairs.some((pair) => pair.name !== name || !isPeerUrl(pair.url))) return undefined;
  return { id, name, peerUrls: pairs.map(({ url }) => url) };
}

/** Fails with `usage` if two members have the same name or URL: they can't form a cluster. */
export function refuseConflict(members: readonly RegisteredMember[], entries: string): void {
  for (const [at, member] of members.entries()) {
    const other = members
      .slice(0, at)
      .find(
        ({ name, peerUrls }) => name === member.name || peerUrls.some((url) => member.peerUrls.includes(url)),
      );
    if (other === undefined) continue;
    const [flag, shared] =
      other.name === member.name
        ? ['--name', `the name ${member.name}`]
        : ['--initial-advertise-peer-urls', `the URL ${member.peerUrls.join(', ')}`];
    throw new ConfetdError(
      'usage',
      `discovery: two members have ${shared}: ${formatRegistration(other)} and ${formatRegistration(member)}; give each its own ${flag}, and delete the entry of a member that was started by mistake: curl -X DELETE ${entries}/${other.id}`,
    );
  }
}
