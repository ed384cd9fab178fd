import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { CompactionRequest, KVService } from '../../../src/proto/generated/etcd_rpc.ts';
import { Rpc } from './rpc.ts';
import { type Server, startServer } from './servers.ts';
import { type Group, readRecording, replay } from './v2-recording.ts';

let server: Server & { stop(): Promise<void> };
beforeAll(async () => {
  server = await startServer('confetd', '--cors=*');
});
afterAll(() => server?.stop());

const keys = (path: string, init?: RequestInit) => fetch(`http://${server.endpoint}/v2/keys${path}`, init);
const set = async (path: string, value: string): Promise<number> => {
  const response = await keys(path, { method: 'PUT', body: new URLSearchParams({ value }) });
  const { node } = (await response.json()) as { readonly node: { readonly modifiedIndex: number } };
  return node.modifiedIndex;
};

const groups = readRecording();
/** The top-level keys of the recording. They are deleted by name, because a listing omits hidden keys. */
const topLevelKeys = new Set(
  groups.flatMap(({ steps }) => steps.map(({ p }) => /^\/v2\/keys\/+([^/?]+)/.exec(p ?? '')?.[1] ?? '')),
);

beforeEach(async () => {
  for (const name of topLevelKeys)
    if (!/^(\.|%2F)?$/.test(name)) await keys(`/${name}?recursive=true`, { method: 'DELETE' });
  expect(await (await keys('/')).json()).toEqual({ action: 'get', node: { dir: true } });
});

/** etcd keeps only the last 1,000 events; confetd keeps events until they are compacted. */
const expectsClearedEvent = (step: Group['steps'][number]) =>
  JSON.stringify(step.want?.body ?? '').includes('"errorCode":401');

test('the recording is complete', () => {
  expect(groups.flatMap(({ steps }) => steps.filter(({ want }) => want !== undefined))).toHaveLength(221);
  expect(groups.flatMap(({ steps }) => steps.filter(expectsClearedEvent))).toHaveLength(1);
});

for (const { group, steps } of groups) {
  test(`responds like etcd 3.4: ${group}`, async () => {
    const kept = steps.filter((step) => !expectsClearedEvent(step));
    const compared = await replay(server.endpoint, { group, steps: kept });
    expect(compared).not.toEqual([]);
    for (const { request, want, got } of compared) expect(got, request).toEqual(want);
  });
}

test('an event can be waited for until it is compacted', async () => {
  const first = await set('/a', '1');
  const second = await set('/a', '2');
  const third = await set('/b', '3');
  const wait = (index: number) => keys(`/a?wait=true&waitIndex=${index}`);
  expect(await (await wait(first)).json()).toMatchObject({ node: { value: '1', modifiedIndex: first } });

  const rpc = new Rpc(server.endpoint);
  const compacted = await rpc.outcome(KVService.compact, CompactionRequest.fromPartial({ revision: second }));
  expect(compacted).toHaveProperty('response');
  const rejected = await wait(first);
  expect([rejected.status, rejected.headers.get('x-etcd-index')]).toEqual([400, String(third)]);
  expect(await rejected.json()).toEqual({
    errorCode: 401,
    message: 'The event in requested index is outdated and cleared',
    cause: `the requested history has been cleared [${second}/${first}]`,
    index: third,
  });
  expect(await (await wait(second)).json()).toMatchObject({ node: { value: '2', modifiedIndex: second } });
  rpc.close();
});
