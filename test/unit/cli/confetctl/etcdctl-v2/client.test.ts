import { expect, test } from 'vitest';
import { confetctl } from '../../../../support/confetctl.ts';
import { event, serveV2 } from './fake-server.ts';

const UNREACHABLE = 'http://127.0.0.1:1';
const REFUSED = 'dial tcp 127.0.0.1:1: connect: connection refused\n';
const UNAVAILABLE = 'Error:  client: etcd cluster is unavailable or misconfigured; ';
const serveValue = () => serveV2((_request, response) => response.end(event('set', { value: 'v' })));

test('the endpoints are tried in order', async () => {
  const server = await serveValue();
  expect(await confetctl(['set', 'k', 'v', '--endpoints', `${UNREACHABLE},${server.url}`])).toMatchObject({
    exitCode: 0,
    stdout: 'v\n',
  });
});

test('a request that is not safe to repeat goes to one endpoint only', async () => {
  const broken = await serveV2((_request, response) => response.destroy());
  const server = await serveValue();
  const argv = ['--no-sync', '--endpoints', `${broken.url},${server.url}`];
  expect((await confetctl(['rm', 'k', ...argv])).exitCode).toBe(4);
  expect((await confetctl(['mk', 'k', 'v', ...argv])).exitCode).toBe(4);
  expect(server.requests).toEqual([]);
  expect((await confetctl(['set', 'k', 'v', ...argv])).stdout).toBe('v\n');
});

test('endpoints that the members publish take over when the given one fails', async () => {
  const other = await serveValue();
  const first = await serveV2((_request, response) => response.destroy(), {
    members: [{ id: '1', clientURLs: [other.url] }],
  });
  expect((await confetctl(['set', 'k', 'v', '-C', first.url])).stdout).toBe('v\n');
  expect((await confetctl(['set', 'k', 'v', '-C', first.url, '--no-sync'])).exitCode).toBe(4);
});

test('if no endpoint is reachable, the exit code is 2, or 4 without the list of members', async () => {
  const stderr = `${UNAVAILABLE}error #0: ${REFUSED}\nerror #0: ${REFUSED}\n`;
  expect(await confetctl(['ls', '-C', UNREACHABLE])).toEqual({ exitCode: 2, stdout: '', stderr });
  expect(await confetctl(['ls', '-C', UNREACHABLE, '--no-sync'])).toEqual({
    exitCode: 4,
    stdout: '',
    stderr,
  });
  expect(await confetctl(['ls', '-C', 'ftp://h'])).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('"ftp://h"'),
  });
});

test('an endpoint that does not respond times out', async () => {
  const hung = await serveV2((request, response) => {
    if (request.includes('half')) response.write('{"action"');
  });
  const argv = ['ls', '--no-sync', '-C', hung.url];
  expect((await confetctl([...argv, '--timeout=10ms'])).stderr).toContain(
    `error #0: client: endpoint ${hung.url} exceeded header timeout\n`,
  );
  for (const directory of ['/', '/half']) {
    const { stderr } = await confetctl([...argv, directory, '--timeout=0', '--total-timeout=50ms']);
    expect(stderr).toBe('Error:  context deadline exceeded\n');
  }
});

test('redirects are followed, but not forever', async () => {
  const target = await serveValue();
  const server = await serveV2((request, response) => {
    const location = request.includes('loop') ? '/v2/keys/loop' : `${target.url}/v2/keys/k`;
    response.writeHead(307, { location }).end();
  });
  expect((await confetctl(['set', 'k', 'v', '-C', server.url])).stdout).toBe('v\n');
  expect(target.requests).toEqual(['PUT /v2/keys/k value=v']);
  expect((await confetctl(['ls', 'loop', '-C', server.url])).stderr).toContain('too many redirects');
});

test('a password follows a redirect only to an endpoint that the user has named', async () => {
  const logins: unknown[] = [];
  const target = await serveV2((_request, response, { headers }) => {
    logins.push(headers.authorization);
    response.end(event('set', { value: 'v' }));
  });
  const server = await serveV2(
    (_request, response) => response.writeHead(307, { location: `${target.url}/v2/keys/k` }).end(),
    { members: [{ id: '1', clientURLs: [target.url] }] },
  );
  const argv = ['set', 'k', 'v', '-u', 'a:b', '-C'];
  expect(await confetctl([...argv, server.url])).toMatchObject({
    exitCode: 4,
    stderr: expect.stringContaining(`redirects to ${target.url}`),
  });
  expect(logins).toEqual([]);
  expect((await confetctl([...argv, `${server.url},${target.url}`])).stdout).toBe('v\n');
  expect(logins).toEqual(['Basic YTpi']);
});

test('malformed responses and error responses are reported', async () => {
  const replies: [number, string, string][] = [
    [200, 'hello', 'response is invalid json'],
    [200, '[]', 'response is invalid json'],
    [200, '{"action":"get"}', 'response is invalid json'],
    [404, '404 page not found\n', 'response is invalid json'],
    [421, 'list it in --host-whitelist\n', 'status code 421: list it in --host-whitelist'],
    [403, '{"message":"only the group admins","code":7}', 'only the group admins'],
    [400, 'not TLS\u001b[2J', 'status code 400: not TLS\n'],
    [200, '', 'response body is empty'],
    [503, '', 'has no leader'],
    [502, '', 'returns server error [502]'],
    [
      404,
      '{"errorCode":100,"message":"Key not found","cause":"/k","index":3}',
      '100: Key not found (/k) [3]',
    ],
  ];
  let reply = replies[0];
  const server = await serveV2((_request, response) => response.writeHead(reply?.[0] ?? 0).end(reply?.[1]));
  for (reply of replies) {
    const { exitCode, stderr } = await confetctl(['ls', '-C', server.url]);
    expect([exitCode, stderr]).toEqual([4, expect.stringContaining(reply[2])]);
  }
});

test('sends basic authentication, and --debug prints the requests as curl commands', async () => {
  let authorization: string | undefined;
  const server = await serveV2((_request, response, { headers }) => {
    authorization = headers.authorization;
    response.end(event('set', { value: 'v' }));
  });
  const argv = ['set', 'k', 'v', '--debug', '-u', 'me:secret', '-C', server.url];
  const { stderr } = await confetctl(argv);
  expect(authorization).toBe(`Basic ${Buffer.from('me:secret').toString('base64')}`);
  expect(stderr).toBe(
    [
      `start to sync cluster using endpoints(${server.url})`,
      `cURL Command: curl -X GET ${server.url}/v2/members`,
      `got endpoints(${server.url}) after sync`,
      `Cluster-Endpoints: ${server.url}`,
      `cURL Command: curl -X PUT ${server.url}/v2/keys/k -d "value=v"`,
      '',
    ].join('\n'),
  );
});

test('an endpoint without a scheme uses no TLS if there are no certificates', async () => {
  const server = await serveValue();
  expect((await confetctl(['set', 'k', 'v', '-C', new URL(server.url).host])).stdout).toBe('v\n');
});
