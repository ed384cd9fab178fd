import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { HttpRequest } from '../../../../src/lib/io/http.ts';
import { burstClient } from '../../../../src/lib/net/http.ts';
import type { Hook, Webhook } from '../../../../src/render/confdir/types.ts';
import { BAD_HEADER } from '../../../support/messages.ts';
import { HistorySource, Host, hook } from './rig.ts';

const TARGET: Webhook = {
  url: 'https://ann:password1@example.com/path-token?t=query-token',
  headers: [['authorization', 'Bearer header-token']],
  headersFile: undefined,
};
const HOOK = hook('a', ['/a'], { target: TARGET, batch: false });

/** The receiver answers with the status that ends a key, until it is repaired, and quotes the request. */
async function setup(one: Hook = HOOK) {
  const source = new HistorySource();
  const disk = new Map<string, string>();
  const receiver = { requests: [] as HttpRequest[], isRepaired: false };
  const start = (host: Host) => {
    host.send = async (request) => {
      receiver.requests.push(request);
      const status = receiver.isRepaired ? 200 : Number(/\/(\d{3})"/.exec(request.body ?? '')?.[1] ?? 200);
      return { status, headers: {}, text: `${request.url.href} ${JSON.stringify(request.headers)}` };
    };
    return host.set(one);
  };
  const bodies = () => receiver.requests.map(({ body = '' }) => JSON.parse(body));
  return {
    source,
    clock: source.clock,
    disk,
    receiver,
    bodies,
    start,
    host: await start(new Host(source, disk)),
  };
}

test.each([408, 409, 429, 500, 503])(
  'status %i is retried with the same id, also after a restart',
  async (status) => {
    const { source, clock, host, receiver, bodies, start } = await setup();
    await source.put(`/a/${status}`);
    await clock.advance(1_500);
    expect(host.state).toBe('Failed');
    receiver.isRepaired = true;
    await start(host.crash());
    await source.put(`/a/${status}`, 'w');
    const [{ id }] = bodies();
    expect(bodies().map((body) => body.id === id)).toEqual([true, true, true, false]);
    expect(bodies()[0]).toMatchObject({ hook: 'a', type: 'put', key: `/a/${status}`, value: 'v' });
    expect(receiver.requests[0]?.headers).toMatchObject({ 'idempotency-key': id });
  },
);

test.each([302, 400, 404, 413])(
  'status %i blocks the hook until it is retried or skipped',
  async (status) => {
    const { source, clock, host, bodies } = await setup();
    const refused = `/a/${status}`;
    await source.putAll(['/a/x', refused, '/a/y']);
    const waited = host.hooks.wait(
      await source.put('/a/z'),
      { keys: ['/a/z'] },
      new AbortController().signal,
    );
    await clock.advance(3_600_000);
    expect(await waited).toMatchObject([{ outcome: 'failed', report: { state: { is: 'Refused' } } }]);
    expect(JSON.stringify(host.runs)).not.toMatch(/-token|password1/);
    host.hooks.retry('a');
    await clock.advance(10);
    await host.hooks.skip('a');
    await clock.advance(10);
    expect(bodies().map(({ key }) => key)).toEqual(['/a/x', refused, refused, '/a/y', '/a/z']);
    expect(host.state).toBe('Idle');
  },
);

test('stores with the same cluster ID give different changes of one revision different ids', async () => {
  const ids = new Set<string>();
  for (const value of ['1.0', '2.0']) {
    const { source, bodies } = await setup();
    await source.put('/a/x', value);
    await source.put('/a/x', null);
    for (const { id } of bodies()) ids.add(id);
  }
  expect(ids.size).toBe(4);
});

test('the gaps of hooks with different keys have different ids', async () => {
  const ids = new Set<string>();
  for (const subtree of ['/a', '/b']) {
    const { source, host, bodies, start } = await setup({ ...HOOK, subtrees: [subtree] });
    const restarted = host.crash();
    await source.put('/other');
    source.compact();
    await start(restarted);
    ids.add(bodies()[0].id);
  }
  expect(ids.size).toBe(2);
});

test('a batch is one array', async () => {
  const { source, bodies } = await setup({ ...HOOK, batch: true });
  await source.putAll(['/a/x', '/a/y']);
  expect(bodies()).toMatchObject([[{ key: '/a/x' }, { key: '/a/y' }]]);
});

test('headers_file is read for each request, and its errors quote nothing of it', async () => {
  const { source, clock, disk, host, receiver } = await setup({
    ...HOOK,
    target: { ...TARGET, headersFile: '/h' },
  });
  disk.set('/h', '\nhunter2\n');
  await source.put('/a/x');
  expect(host.runs[0]?.result.outcome).toMatch(
    new RegExp(`^can't post to https://example.com: /h:2 ${BAD_HEADER}`),
  );
  disk.set('/h', 'X-Token: hunter2\r\n');
  await clock.advance(2_000);
  expect(receiver.requests).toMatchObject([{ headers: { 'x-token': 'hunter2' } }]);
  expect(JSON.stringify(host.runs)).not.toContain('hunter2');
});

test('a timeout, and a failure of all addresses, name the proxy without its password', async () => {
  const { source, clock, host } = await setup();
  Object.assign(host.env, { https_proxy: 'bob:hunter2@proxy:3128' });
  host.send = async () => undefined;
  await source.put('/a/x');
  host.send = () => Promise.reject(new AggregateError([new Error('refused'), new Error('unreachable')]));
  await clock.advance(2_000);
  const route = 'https://example.com through the proxy http://proxy:3128';
  expect(host.runs[0]?.result.outcome).toContain(`no response from ${route} within`);
  expect(host.runs[1]?.result.outcome).toBe(`can't post to ${route}: refused, unreachable`);
});

describe('the real client', () => {
  async function post(listener: RequestListener, timeoutMs = 60_000) {
    const server = createServer(listener).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    const request = { method: 'POST', url, body: '{}', timeoutMs, excerptBytes: 4 } as const;
    return await burstClient()(request, new AbortController().signal);
  }

  test('follows no redirect', async () => {
    const response = await post((_, answer) => answer.writeHead(307, { location: '/' }).end());
    expect(response).toMatchObject({ status: 307 });
  });

  test('reads only the beginning of a response that never ends', async () => {
    expect(await post((_, answer) => answer.write('endless'))).toMatchObject({ status: 200, text: 'endl' });
  });

  test('gives up on a receiver that hangs', async () => {
    expect(await post(() => {}, 50)).toBeUndefined();
  });
});
