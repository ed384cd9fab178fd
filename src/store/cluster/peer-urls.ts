import { parseUnixUrl } from '../../lib/index.ts';

/** etcd's rules for peer URLs, other than those of Unix sockets: a scheme, a host, a port, and nothing after it. */
const PEER_URL = /^https?:\/\/[^/?#@\s]+:\d{1,5}$/;

/** Whether the text is a valid peer URL. */
export function isPeerUrl(text: string): boolean {
  return (PEER_URL.test(text) || parseUnixUrl(text) !== undefined) && URL.canParse(text);
}

/** Whether both lists contain the same URLs, in any order. */
export function samePeerUrls(a: readonly string[], b: readonly string[]): boolean {
  return [...a].sort().join() === [...b].sort().join();
}

/** The command that messages suggest for adding a member, because it never costs the quorum. */
export function memberAddCommand(name: string, peerUrls: readonly string[]): string {
  return `confetctl member add ${name} --peer-urls=${peerUrls.join()} --auto-promote`;
}
