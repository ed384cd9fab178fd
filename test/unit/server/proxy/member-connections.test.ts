import { EventEmitter } from 'node:events';
import type { ClientHttp2Session } from 'node:http2';
import { expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.js';
import { MemberConnection } from '../../../../src/server/proxy/member-connections.js';

test.each([
  ['http://a:2379', '', undefined],
  ['http://a:2379', 'secret', 'secret'],
  ['https://a:2379', '', ''],
  ['unixs://a:2379', '', ''],
])('an empty token is sent only where the proxy may have a certificate: %s %j', (url, token, sent) => {
  const request = vi.fn((_headers: { token?: string }) => new EventEmitter());
  const session = Object.assign(new EventEmitter(), { request }) as unknown as ClientHttp2Session;
  new MemberConnection(url, session, new NodeClock(), () => {}).call({ token }).emit('close');
  expect(request.mock.calls.map(([headers]) => headers.token)).toEqual([sent]);
});
