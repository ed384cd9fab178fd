import { EventEmitter } from 'node:events';
import type { ClientHttp2Session } from 'node:http2';
import { expect, test, vi } from 'vitest';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import { MemberConnection } from '../../../../src/server/proxy/member-connections.ts';

test.each([
  [false, '', undefined],
  [false, 'secret', 'secret'],
  [true, '', ''],
])('an empty token is sent only with a certificate: %s %j', (hasCertificate, token, sent) => {
  const request = vi.fn((_headers: { token?: string }) => new EventEmitter());
  const session = Object.assign(new EventEmitter(), { request }) as unknown as ClientHttp2Session;
  new MemberConnection('https://a:2379', session, hasCertificate, new NodeClock(), () => {})
    .call({ token })
    .emit('close');
  expect(request.mock.calls.map(([headers]) => headers.token)).toEqual([sent]);
});
