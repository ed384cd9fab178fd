import { fieldsOf, parseJson } from '../../lib/text/index.js';
import type { V2Client } from './client.js';
import { RequestError } from './errors.js';
import type { HttpResponse } from './http.js';

export interface Member {
  readonly id: string;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly clientURLs: readonly string[];
}

/** Reads the members. Rejects with a {@link RequestError}. */
export async function membersOf(client: V2Client): Promise<readonly Member[]> {
  const { members } = bodyOf(await client.send({ method: 'GET', path: '/v2/members' }), 200);
  return Array.isArray(members) ? members.map(memberOf) : [];
}

export async function leaderOf(client: V2Client): Promise<Member> {
  return memberOf(bodyOf(await client.send({ method: 'GET', path: '/v2/members/leader' }), 200));
}

/** Returns the body of a response with the expected status. Otherwise throws the reason that the server gave. */
export function bodyOf(response: HttpResponse, status: number): Readonly<Record<string, unknown>> {
  const body = fieldsOf(parseJson(response.body));
  if (response.status === status) return body;
  throw new RequestError(
    typeof body.message === 'string' ? body.message : `unexpected status code ${response.status}`,
  );
}

export function memberOf(value: unknown): Member {
  const fields = fieldsOf(value);
  const text = (name: string): string => {
    const given = fields[name];
    return typeof given === 'string' ? given : '';
  };
  const list = (name: string): string[] => {
    const values = fields[name];
    return Array.isArray(values) ? values.map(String) : [];
  };
  return { id: text('id'), name: text('name'), peerURLs: list('peerURLs'), clientURLs: list('clientURLs') };
}
