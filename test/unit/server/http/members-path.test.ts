import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { PATH_FORMATTERS, pathRoutes } from '../../../../src/server/http/path-routes.ts';
import { httpRouter } from '../../../../src/server/http/router.ts';
import { peerPaths } from '../../../../src/server/methods/http-paths.ts';
import { FakeMember } from '../fake-member.ts';

const member = new FakeMember();
const paths = peerPaths({ server: '3.4.23', cluster: '3.4.0' }, () => member);
const server = createServer(
  httpRouter(pathRoutes(paths, PATH_FORMATTERS), { maxBodyBytes: 1_024, log: silentLog }),
);
afterEach(() => {
  server.close();
});

test("/members has etcd's JSON: exact IDs, and no attributes that a member has not published yet", async () => {
  member.members.push({
    ID: 18032887552143772429n,
    name: '',
    peerURLs: ['http://127.0.0.1:23811'],
    clientURLs: [],
    isLearner: true,
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const response = await fetch(`http://127.0.0.1:${port}/members`);
  expect(response.headers.get('x-etcd-cluster-id')).toBe('cdf818194e3a8c32');
  expect(response.headers.get('content-type')).toBe('application/json');
  expect(await response.text()).toBe(
    '[{"id":10276657743932975437,"peerURLs":["http://localhost:2380"],"name":"default","clientURLs":["http://localhost:2379"]},' +
      '{"id":0,"peerURLs":["http://127.0.0.1:23811"],"isLearner":true}]\n',
  );
});
