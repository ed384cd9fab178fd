import type { Member, MemberAddResponse } from '../proto/generated/etcd_rpc.ts';
import { failure } from './exit-error.ts';

/** Splits a comma-separated list of peer URLs and validates them before they are sent, as etcdctl does. */
export function parsePeerUrls(text: string): string[] {
  const urls = text.split(',').map((url) => url.trim());
  for (const url of urls) {
    const error = validatePeerUrl(url);
    if (error !== undefined) throw failure(`${error}: ${url}`);
  }
  return urls;
}

/** Returns etcdctl's error message if the URL is invalid. */
function validatePeerUrl(url: string): string | undefined {
  const [, scheme, rest = ''] = /^(\w+):\/\/(.*)$/.exec(url) ?? [];
  if (scheme === 'unix' || scheme === 'unixs') return undefined;
  if (scheme !== 'http' && scheme !== 'https') return 'URL scheme must be http, https, unix, or unixs';
  const [host = '', ...path] = rest.split(/(?=\/)/);
  if (!/:\d*$/.test(host)) return 'URL address does not have the form "host:port"';
  return path.length > 0 ? 'URL must not contain a path' : undefined;
}

/** The NAME=PEER-URL entries of --initial-cluster. Members that haven't started yet have no name, so they are left out. */
export function memberEntries(members: readonly Pick<Member, 'name' | 'peerURLs'>[]): string[] {
  return members.flatMap(({ name, peerURLs }) =>
    name === '' ? [] : peerURLs.map((url) => `${name}=${url}`),
  );
}

/** The --initial-cluster of the member that was added under this name. */
export function joinList({ member, members }: MemberAddResponse, name: string): string {
  return memberEntries(members.map((peer) => (peer.ID === member?.ID ? { ...peer, name } : peer))).join();
}
