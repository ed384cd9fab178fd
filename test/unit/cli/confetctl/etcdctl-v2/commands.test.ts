import { expect, test } from 'vitest';
import { confetctl, RunningCommand } from '../../../../support/confetctl.ts';
import { event, serveV2 } from './fake-server.ts';

const API_2 = { ETCDCTL_API: '2' };
const ok = { exitCode: 0, stderr: '' };

test.each([
  [['set', 'k', 'v'], 'PUT /v2/keys/k value=v'],
  [
    ['set', 'a b/ü?#%', 'x&y=é', '--ttl', '5'],
    'PUT /v2/keys/a%20b/%C3%BC%3F%23%25 ttl=5&value=x%26y%3D%C3%A9',
  ],
  [['set', '//a/./b/../../../c/', ''], 'PUT /v2/keys/c/ value='],
  [['set', 'k', '--ttl=-1', '--', '-v'], 'PUT /v2/keys/k value=-v'],
  [
    ['set', 'k', 'v', '--swap-with-value', 'old', '--swap-with-index=3'],
    'PUT /v2/keys/k?prevIndex=3&prevValue=old value=v',
  ],
  [['mk', 'k', 'v', '--ttl=9'], 'PUT /v2/keys/k?prevExist=false ttl=9&value=v'],
  [['mk', '--in-order', 'q', 'v'], 'POST /v2/keys/q value=v'],
  [['update', 'k', 'v'], 'PUT /v2/keys/k?prevExist=true value=v'],
  [['mkdir', 'd'], 'PUT /v2/keys/d?dir=true&prevExist=false'],
  [['setdir', 'd', '--ttl', '3'], 'PUT /v2/keys/d?dir=true ttl=3'],
  [['updatedir', 'd'], 'PUT /v2/keys/d?dir=true&prevExist=true'],
  [['rm', 'k'], 'DELETE /v2/keys/k'],
  [
    ['rm', '--dir', 'k', '--with-value=v', '--with-index=2'],
    'DELETE /v2/keys/k?dir=true&prevIndex=2&prevValue=v',
  ],
  [['rm', '-r', 'k'], 'DELETE /v2/keys/k?recursive=true'],
  [['rmdir', 'd'], 'DELETE /v2/keys/d?dir=true'],
  [['ls'], 'GET /v2/keys/?quorum=false&recursive=false&sorted=false'],
  [['ls', '-p', '/d', '--recursive', '--sort'], 'GET /v2/keys/d?quorum=false&recursive=true&sorted=true'],
  [['get', 'k', '--quorum'], 'GET /v2/keys/k?quorum=true&recursive=false&sorted=false'],
])('%j sends %s', async (argv, request) => {
  const server = await serveV2((_request, response) => response.end(event('set', { value: 'v' })));
  expect(await confetctl(['--endpoints', server.url, ...argv], '', API_2)).toMatchObject(ok);
  expect(server.requests).toEqual([request]);
});

test('a value can come from standard input', async () => {
  const server = await serveV2((_request, response) => response.end(event('set', { value: 'piped\n' })));
  const env = { ETCDCTL_PEERS: server.url };
  expect(await confetctl(['set', 'k'], 'piped\n', env)).toEqual({ ...ok, stdout: 'piped\n\n' });
  await confetctl(['set', 'k'], Buffer.from([0, 32, 255]), env);
  expect(server.requests).toEqual(['PUT /v2/keys/k value=piped%0A', 'PUT /v2/keys/k value=%00+%FF']);
  expect(await confetctl(['set', 'k'], '', env)).toEqual({
    exitCode: 1,
    stdout: '',
    stderr: 'Error:  value required\n',
  });
});

test('prints the simple, extended and JSON formats', async () => {
  const previous = { key: '/k', value: 'old', createdIndex: 3, modifiedIndex: 5 };
  const server = await serveV2((request, response) => {
    response.setHeader('X-Etcd-Index', '9');
    if (request.startsWith('DELETE')) response.end(event('delete', { createdIndex: 3 }, previous));
    else response.end(event('set', { value: '<v>', ttl: 4, expiration: '2026-01-02T03:04:05.6Z' }, previous));
  });
  const out = async (...argv: string[]) => (await confetctl([...argv, '-C', server.url])).stdout;
  expect(await out('rm', 'k')).toBe('PrevNode.Value: old\n');
  expect(await out('rm', 'k', '-o', 'extended')).toBe(
    'Key: /k\nCreated-Index: 3\nModified-Index: 7\nPrevNode.Value: old\nTTL: 0\nIndex: 9\n',
  );
  expect(await out('set', 'k', 'v', '--output=extended')).toBe(
    'Key: /k\nCreated-Index: 7\nModified-Index: 7\nPrevNode.Value: old\nTTL: 4\nIndex: 9\n\n<v>\n',
  );
  expect(await out('set', 'k', 'v', '--output=json')).toBe(
    '{"action":"set","node":{"key":"/k","value":"\\u003cv\\u003e","nodes":null,"createdIndex":7,"modifiedIndex":7,' +
      '"expiration":"2026-01-02T03:04:05.6Z","ttl":4},' +
      '"prevNode":{"key":"/k","value":"old","nodes":null,"createdIndex":3,"modifiedIndex":5}}\n',
  );
  // A format that doesn't exist is rejected before anything is changed.
  const sent = server.requests.length;
  expect((await confetctl(['set', 'k', 'v', '-o', 'yaml', '-C', server.url])).exitCode).toBe(1);
  expect(server.requests).toHaveLength(sent);
});

test('ETCDCTL_API=2 selects the commands that both APIs have', async () => {
  const server = await serveV2((_request, response) => response.end(event('get', { value: 'two' })));
  const endpoints = { ETCDCTL_ENDPOINTS: server.url };
  expect((await confetctl(['get', 'k'], '', { ...endpoints, ...API_2 })).stdout).toBe('two\n');
  expect(await confetctl(['get', '--help'], '', endpoints)).toMatchObject({
    stdout: expect.stringContaining('--print-value-only'),
  });
  // Commands of only one API need no variable, and work in spite of it.
  expect((await confetctl(['--endpoint', server.url, 'update', 'k', 'v'])).stdout).toBe('two\n');
  expect((await confetctl(['put', '--help'], '', API_2)).stdout).toContain('--prev-kv');
  expect((await confetctl(['rollout'], '', API_2)).stdout).toContain('rollout status');
  expect((await confetctl([], '', API_2)).stdout).toContain('\n  updatedir ');
  expect((await confetctl(['--version'], '', { ...API_2, ETCDCTL_VERSION: 'v3.4.0' })).stdout).toMatch(
    /^confetctl version: \d.*\nAPI version: 2\n$/,
  );
  expect(await confetctl(['nonsense'], '', API_2)).toEqual({
    exitCode: 3,
    stdout: '',
    stderr: "No help topic for 'nonsense'\n",
  });
});

test('a flag that only API 2 has selects it, unless API 2 lacks the command or another flag', async () => {
  const server = await serveV2((_request, response) => response.end(event('get', { value: 'two' })));
  const env = { ETCDCTL_ENDPOINTS: server.url };
  for (const line of [
    'get k --quorum',
    `--peers ${server.url} get k`,
    '-o simple get k',
    'watch k --after-index=1',
  ])
    expect((await confetctl(line.split(' '), '', env)).stdout, line).toBe('two\n');
  expect((await confetctl(['watch', '-f', '--help'], '', { ETCDCTL_API: '3' })).stdout).toContain(
    '--forever',
  );
  expect((await confetctl(['watch', '--help', 'k', '--', 'ls', '-r'])).stdout).toContain('--prev-kv');
  for (const line of ['watch k --prefix --no-sync', 'put k v --no-sync', 'user list --no-sync'])
    expect((await confetctl(line.split(' '), '', env)).stderr, line).toContain('unknown flag: --no-sync');
});

test('commands that only etcd has name the alternative', async () => {
  expect(await confetctl(['backup', '--data-dir=x'], '', API_2)).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('snapshot save FILE'),
  });
  expect((await confetctl(['import'])).stderr).toContain('`apply FILE`');
});

test.each(['user add bob:b', 'role grant --path /a --read web', 'auth enable'])(
  '%s refers to API 3',
  async (line) => {
    const argv = line.split(' ');
    expect(await confetctl(argv, '', API_2)).toEqual({
      exitCode: 1,
      stdout: '',
      stderr: expect.stringContaining(`CONFETCTL_API=3 confetctl ${argv[0]} --help`),
    });
    const advised = await confetctl([argv[0] ?? '', '--help'], '', { ...API_2, CONFETCTL_API: '3' });
    expect(advised).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining(`Commands:\n  ${argv[0]} `),
    });
  },
);

test('watch prints the first change to a key, or all until it is interrupted', async () => {
  const changes = [
    event('set', { dir: true, modifiedIndex: 11 }),
    // A proxy that ends a request which takes too long.
    '',
    event('set', { value: 'one', modifiedIndex: 12 }),
    event('delete', { modifiedIndex: 15 }, { value: 'one' }),
  ];
  let next = 0;
  const server = await serveV2((_request, response) => {
    const change = changes[next++];
    if (change !== undefined) response.end(change);
  });
  const watch = ['watch', 'k', '--after-index', '9', '--recursive', '--endpoints', server.url];
  expect(await confetctl(watch, '', API_2)).toEqual({ ...ok, stdout: '[set] /k\none\n' });
  const wait = (index: number) => `GET /v2/keys/k?recursive=true&wait=true&waitIndex=${index}`;
  expect(server.requests).toEqual([wait(10), wait(12), wait(12)]);

  next = 2;
  const running = new RunningCommand(['watch', 'k', '--forever', '--endpoints', server.url], API_2);
  await running.printed('one\nPrevNode.Value: one\n');
  running.interrupt();
  expect(await running.result).toMatchObject(ok);
});

test('exec-watch runs a command for each change', async () => {
  const changes = [
    event('set', { dir: true }),
    event('set', { value: 'a "b"', modifiedIndex: 12 }),
    event('expire', { modifiedIndex: 13 }),
  ];
  const server = await serveV2((_request, response) => {
    const change = changes.shift();
    if (change !== undefined) response.end(change);
  });
  const script = 'echo "$ETCD_WATCH_ACTION $ETCD_WATCH_KEY $ETCD_WATCH_VALUE $ETCD_WATCH_MODIFIED_INDEX"';
  const running = new RunningCommand(['exec-watch', 'k', '-C', server.url, '--', 'sh', '-c', script], API_2);
  await running.printed('set /k a "b" 12\n');
  await running.printed('expire /k  13\n');
  running.interrupt();
  expect(await running.result).toMatchObject({ exitCode: 0, stderr: 'Ignored dir /k change\n' });
});

test("exec-watch exits if its command can't be started", async () => {
  const changes = [event('set')];
  const server = await serveV2((_request, response) => {
    const change = changes.shift();
    if (change !== undefined) response.end(change);
  });
  const missing = await confetctl(['exec-watch', 'k', '-C', server.url, '--', './missing'], '', API_2);
  expect(missing).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('ENOENT') });
});

test('cluster-health checks each member, and its exit code shows whether all are healthy', async () => {
  const unhealthy = await serveV2((_request, response) => response.writeHead(503).end('{"health":"false"}'));
  const members: { id: string; clientURLs: string[] }[] = [];
  const healthy = await serveV2((_request, response) => response.end('{"health":"true"}'), { members });
  members.push({ id: 'a', clientURLs: ['http://127.0.0.1:1', healthy.url] });
  const health = () => confetctl(['cluster-health', '--endpoints', healthy.url]);
  const first =
    'failed to check the health of member a on http://127.0.0.1:1: Get "http://127.0.0.1:1/health": ' +
    `dial tcp 127.0.0.1:1: connect: connection refused\nmember a is healthy: got healthy result from ${healthy.url}\n`;
  expect(await health()).toEqual({ ...ok, stdout: `${first}cluster is healthy\n` });
  members.push({ id: 'b', clientURLs: [unhealthy.url] }, { id: 'c', clientURLs: [] });
  expect(await health()).toEqual({
    exitCode: 5,
    stderr: '',
    stdout:
      `${first}member b is unhealthy: got unhealthy result from ${unhealthy.url}\n` +
      'member c is unreachable: no available published client urls\ncluster is degraded\n',
  });
});
