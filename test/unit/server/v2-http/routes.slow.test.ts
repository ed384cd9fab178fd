import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { etcdError } from '../../../../src/lib/etcd-errors.ts';
import type { V2Request } from '../../../../src/proto/generated/member.ts';
import { V2Error } from '../../../../src/store/v2/errors.ts';
import type { V2Event } from '../../../../src/store/v2/types.ts';
import { BODY_TOO_LONG } from '../../../support/messages.ts';
import { Harness } from '../harness.ts';

const JSON_TYPE = { 'Content-Type': 'application/json' };
const SELF = {
  id: '8e9e05c52164694d',
  name: 'default',
  peerURLs: ['http://localhost:2380'],
  clientURLs: ['http://localhost:2379'],
};

describe("etcd's v2 API", () => {
  let harness: Harness;
  beforeEach(async () => {
    harness = await Harness.start({ limits: { maxRequestBytes: 1_000 } });
  });
  afterEach(() => harness.stop());

  const request = async (path: string, init?: RequestInit) => {
    const response = await fetch(`${harness.url}/v2${path}`, init);
    const text = await response.text();
    return [response.status, text.startsWith('{') ? JSON.parse(text) : text];
  };
  const json = (method: string, body: string, headers: Record<string, string> = JSON_TYPE) => ({
    method,
    body,
    headers,
  });
  const setChange = (change: (request: V2Request) => Promise<V2Event>) =>
    Object.assign(harness.member.v2, { change });

  test('formats errors of the keys, of the cluster and of the request as etcd does', async () => {
    const put = { method: 'PUT', body: new URLSearchParams({ value: '1' }) };
    setChange(() => Promise.reject(new V2Error(105, '/a<', 7)));
    expect(await request('/keys/a', put)).toEqual([
      412,
      { errorCode: 105, message: 'Key already exists', cause: '/a<', index: 7 },
    ]);
    setChange(() => Promise.reject(etcdError('timedOut')));
    const internal = { errorCode: 300, message: 'Raft Internal Error', index: 0 };
    expect(await request('/keys/a', put)).toEqual([
      500,
      { ...internal, cause: 'etcdserver: request timed out' },
    ]);
    setChange(() => Promise.reject(new ConfetdError('unimplemented', 'upgrade b first')));
    expect(await request('/keys/a', put)).toEqual([409, { ...internal, cause: 'upgrade b first' }]);
    harness.member.isLearner = true;
    expect(await request('/keys/a', put)).toEqual([
      500,
      { ...internal, cause: 'etcdserver: rpc not supported for learner' },
    ]);
    harness.member.isLearner = false;
    const invalidField = { errorCode: 209, message: 'Invalid field', index: 0 };
    expect(
      await request('/keys/a', { method: 'PUT', body: new URLSearchParams({ value: 'x'.repeat(3_000) }) }),
    ).toEqual([400, { ...invalidField, cause: `${BODY_TOO_LONG} 3000 bytes` }]);
    expect(await request(`/keys/${'k'.repeat(2_000)}`, put)).toEqual([
      400,
      { ...invalidField, cause: expect.stringContaining('key is too long') },
    ]);
  });

  test('sends a large listing at the pace of the client', async () => {
    const nodes = Array.from({ length: 20_000 }, (_, number) => ({
      path: `/${number}`,
      isDirectory: false,
      value: Buffer.alloc(200, 'v'),
      createdIndex: 2,
      modifiedIndex: 2,
    }));
    const node = { path: '/', isDirectory: true, createdIndex: 0, modifiedIndex: 0, nodes };
    Object.assign(harness.member.v2, { get: async () => ({ action: 'get', node, index: 3 }) });
    const response = await fetch(`${harness.url}/v2/keys/`);
    expect(response.headers.get('x-etcd-index')).toBe('3');
    expect(((await response.json()) as { node: { nodes: unknown[] } }).node.nodes).toHaveLength(20_000);
    expect(await request('/keys/', { method: 'HEAD' })).toEqual([200, '']);
  });

  test('lists and changes members', async () => {
    expect(await request('/members')).toEqual([200, { members: [SELF] }]);
    expect(await request('/members/leader')).toEqual([200, SELF]);
    expect(await request('/members/other')).toEqual([404, { message: 'Not found' }]);
    expect(await request('/machines')).toEqual([200, 'http://localhost:2379']);

    const added = await request('/members', json('POST', '{"peerURLs":["http://10.0.0.1:2380"]}'));
    const id = (harness.member.identity.memberId + 1n).toString(16);
    expect(added).toEqual([201, { id, name: '', peerURLs: ['http://10.0.0.1:2380'], clientURLs: [] }]);
    expect(await request(`/members/${id}`, json('PUT', '{"peerURLs":["http://10.0.0.2:2380"]}'))).toEqual([
      204,
      '',
    ]);
    expect(harness.member.members[1]?.peerURLs).toEqual(['http://10.0.0.2:2380']);
    expect(await request(`/members/${id}`, { method: 'DELETE' })).toEqual([204, '']);
    expect(await request(`/members/${id}`, { method: 'DELETE' })).toEqual([
      410,
      { message: `Member permanently removed: ${id}` },
    ]);
    expect(await request('/members/77', { method: 'DELETE' })).toEqual([
      404,
      { message: 'No such member: 77' },
    ]);
    expect(await request('/members', { method: 'DELETE' })).toEqual([405, 'Method Not Allowed\n']);
    harness.member.leader = 0n;
    expect(await request('/members/leader')).toEqual([503, { message: 'During election' }]);
  });

  test.each([
    ['{}', 400, 'no valid URLs given'],
    ['null', 400, 'no valid URLs given'],
    ['{"peerURLs":["ftp://a:1"]}', 400, 'URL scheme must be http, https, unix, or unixs: ftp://a:1'],
    ['{"peerURLs":["http://a"]}', 400, 'URL address does not have the form "host:port": http://a'],
    ['{"peerURLs":["http://a:1/x"]}', 400, 'URL must not contain a path: http://a:1/x'],
    ['{"peerURLs":[1]}', 400, 'json: cannot unmarshal number into Go struct field .peerURLs of type string'],
    [
      '{"peerURLs":"x"}',
      400,
      'json: cannot unmarshal string into Go struct field .peerURLs of type []string',
    ],
    ['[', 400, 'unexpected end of JSON input'],
  ])('rejects the new member %s', async (body, status, message) => {
    expect(await request('/members', json('POST', body))).toEqual([status, { message }]);
  });

  test('requires JSON, and reports a conflict', async () => {
    expect(await request('/members', json('POST', '{}', { 'Content-Type': 'text/plain' }))).toEqual([
      415,
      { message: 'Bad Content-Type text/plain, accept application/json' },
    ]);
    harness.member.failures.set('memberAdd', etcdError('peerUrlExists'));
    expect(await request('/members', json('POST', '{"peerURLs":["http://a:1"]}'))).toEqual([
      409,
      { message: 'etcdserver: Peer URLs already exists' },
    ]);
  });

  test('has statistics', async () => {
    expect(await request('/stats/self')).toEqual([
      200,
      {
        name: 'default',
        id: SELF.id,
        state: 'StateLeader',
        startTime: '1970-01-01T00:00:00Z',
        leaderInfo: {
          leader: SELF.id,
          uptime: expect.stringMatching(/^\d+h\d+m[\d.]+s$/),
          startTime: '1970-01-01T00:00:00Z',
        },
        recvAppendRequestCnt: 0,
        sendAppendRequestCnt: 0,
      },
    ]);
    expect(await request('/stats/leader')).toEqual([200, { leader: SELF.id, followers: {} }]);
    expect(await request('/stats/store')).toMatchObject([
      200,
      { getsSuccess: 0, expireCount: 0, watchers: 0 },
    ]);
    harness.member.leader = 5n;
    expect(await request('/stats/leader')).toEqual([403, { message: 'not current leader' }]);
  });

  test.each([
    ['GET', '/auth/users'],
    ['PUT', '/auth/roles/web'],
    ['DELETE', '/auth/enable'],
  ])('rejects %s %s, and refers to the v3 commands', async (method, path) => {
    expect(await request(path, { method })).toEqual([
      410,
      { message: expect.stringContaining('ETCDCTL_API=3') },
    ]);
  });
});
