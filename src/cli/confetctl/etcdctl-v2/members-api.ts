// The members API of etcd v2. Its functions reject with a RequestError.

import * as v from 'valibot';
import type { HttpResponse } from '../../../lib/io/index.ts';
import { fieldsOf, parseJson } from '../../../lib/text/index.ts';
import type { V2Client } from './client.ts';
import { RequestError } from './errors.ts';

const Text = v.fallback(v.string(), '');
const Urls = v.fallback(v.array(v.pipe(v.unknown(), v.transform(String))), []);

/** As in Go, a missing field is empty. A member has no name until it has started. */
const V2Member = v.pipe(
  v.unknown(),
  v.transform(fieldsOf),
  v.object({ id: Text, name: Text, peerURLs: Urls, clientURLs: Urls }),
);
export type V2Member = v.InferOutput<typeof V2Member>;

const MemberList = v.object({ members: v.fallback(v.array(V2Member), []) });

export async function listMembers(client: V2Client): Promise<readonly V2Member[]> {
  const response = await client.send({ method: 'GET', path: '/v2/members' });
  return v.parse(MemberList, expectStatus(response, 200)).members;
}

export async function getLeader(client: V2Client): Promise<V2Member> {
  const response = await client.send({ method: 'GET', path: '/v2/members/leader' });
  return v.parse(V2Member, expectStatus(response, 200));
}

export async function addMember(client: V2Client, peerURLs: readonly string[]): Promise<V2Member> {
  const response = await client.send({
    method: 'POST',
    path: '/v2/members',
    json: { peerURLs },
    atMostOnce: true,
  });
  return v.parse(V2Member, expectStatus(response, 201));
}

export async function updateMember(client: V2Client, id: string, peerURLs: readonly string[]): Promise<void> {
  expectStatus(await client.send({ method: 'PUT', path: `/v2/members/${id}`, json: { peerURLs } }), 204);
}

/** Returns the parsed body of a response with the expected status. Otherwise throws the server's message. */
function expectStatus(response: HttpResponse, status: number): Readonly<Record<string, unknown>> {
  const body = fieldsOf(parseJson(response.text));
  if (response.status === status) return body;
  throw new RequestError(
    typeof body.message === 'string' ? body.message : `unexpected status code ${response.status}`,
  );
}
