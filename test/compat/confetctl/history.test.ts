import { userInfo } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { deleteOp, putOp } from '../../../src/proto/operations.ts';
import { Daemon, scratch } from '../../support/daemon.ts';
import { eachStore, type Store } from '../../support/stores.ts';

interface Listed {
  readonly changes?: readonly Record<string, string | number | undefined>[];
  readonly next?: object;
}

const decoded = (text: string | number | undefined) => (text === undefined ? '-' : atob(String(text)));

/** Such as `3 /h/a 1 2`: the revision, the key, and the old and new value. */
const lines = ({ changes = [] }: Listed): string[] =>
  changes.map(({ revision, key, value, prev_value, previous_value }) =>
    [revision, ...[key, prev_value ?? previous_value, value].map(decoded)].join(' '),
  );

/** More revisions than the first search of etcd covers. */
const OTHERS = 1_100;
const LAST = 7 + OTHERS;
const ALL = [
  `${LAST} /h/a 4 5`,
  '6 /h/a - 4',
  '5 /h/a 2 -',
  '4 /h/d - 1',
  '4 /h/b 1 -',
  '4 /h/a 1 2',
  '3 /h/b - 1',
  '2 /h/a - 1',
];

describe.each(eachStore({ cheap: true }))('the history on $name', ({ start, isEtcd }) => {
  let store: Store;
  let proxy: Daemon;
  const history = async (...args: readonly string[]) =>
    lines(JSON.parse((await store.confetctl('history', '-w', 'json', ...args)).stdout));

  beforeAll(async () => {
    store = await start();
    proxy = await Daemon.start({
      args: [...store.backendFlags, '--proxy', 'on', '--report=false', '--confdir', scratch()],
    });
    const client = new Client({
      endpoints: [store.endpoint],
      clock: new NodeClock(),
      random: new NodeRandom(),
      requestTimeoutMs: 60_000,
    });
    const pair = (key: string, value = '') => ({ key: Buffer.from(key), value: Buffer.from(value) });
    await client.put(pair('/h/a', '1'));
    await client.put(pair('/h/b', '1'));
    await client.txn({
      success: [putOp(pair('/h/a', '2')), deleteOp(pair('/h/b')), putOp(pair('/h/d', '1'))],
    });
    await client.deleteRange(pair('/h/a'));
    await client.put(pair('/h/a', '4'));
    await Promise.all(Array.from({ length: OTHERS }, (_, at) => client.put(pair('/other', `${at}`))));
    await client.put(pair('/h/a', '5'));
    client.close();
  }, 60_000);
  afterAll(async () => {
    await proxy?.stop();
    await store?.stop();
  });

  test('has the changes of a prefix and of a key, also from before its deletion', async () => {
    expect(await history('--prefix', '/h/')).toEqual(ALL);
    expect(await history('/h/a')).toEqual(ALL.filter((line) => line.includes('/h/a')));
    expect(await history('/h/b')).toEqual(['4 /h/b 1 -', '3 /h/b - 1']);
    expect(await history('--prefix', '/h/', '--rev', '4', '--limit', '2')).toEqual(ALL.slice(3, 5));
    expect((await store.confetctl('history', '/none')).stdout).toBe(
      'no changes\nTo include the keys below this one, add --prefix\n',
    );
    const author = isEtcd ? 'unknown time  unknown author' : `  ${userInfo().username} `;
    expect((await store.confetctl('history', '/h/d')).stdout).toContain(author);
  });

  test('is read in several pages without gaps', async () => {
    const revisions = (await history('--prefix', '/other', '--limit', '0')).map((line) => parseInt(line, 10));
    expect(revisions).toEqual(Array.from({ length: OTHERS }, (_, at) => LAST - 1 - at));
  });

  async function pages(request: object): Promise<readonly string[]> {
    const found: string[] = [];
    let next: object | undefined;
    do {
      const body = JSON.stringify({ ...request, limit: 2, next });
      const response = await fetch(`${proxy.url}/v3/history/changes`, { method: 'POST', body });
      const page = (await response.json()) as Listed;
      found.push(...lines(page));
      next = page.next;
    } while (next !== undefined);
    return found;
  }

  test('is served to the web page by a proxy, in pages that may end within a revision', async () => {
    expect(await pages({ key: btoa('/h/'), range_end: btoa('/h0') })).toEqual(ALL);
  });

  test.each([3, 4, 5, 6, LAST])('has only the changes after revision %d, on request', async (since) => {
    for (const [key, end] of [
      ['/h/', '/h0'],
      ['/h/a', ''],
      ['/h/b', ''],
    ] as const)
      expect(await pages({ key: btoa(key), range_end: btoa(end), since }), key).toEqual(
        ALL.filter((line) => line.includes(key) && parseInt(line, 10) > since),
      );
  });

  test('ends at the compaction, to which keys can still be rolled back', async () => {
    await store.confetctl('compact', '4');
    expect(await history('--prefix', '/h/')).toEqual(ALL.slice(0, 3));
    expect(await history('/h/a')).toEqual(ALL.slice(0, 3));
    expect((await store.confetctl('history', '/h/d')).stdout).toBe(
      'older changes were compacted at revision 4\nTo include the keys below this one, add --prefix\n',
    );
    expect((await store.confetctl('rollback', '/h/', '--revision', '3')).stderr).toContain('compacted');
    expect((await store.confetctl('rollback', '/h/', '--revision', '4')).stdout).toContain(
      '1 put, 0 deleted',
    );
    expect((await store.confetctl('get', '/h/a')).stdout).toBe('/h/a\n2\n');
  });

  test("without a key, lists the latest changes except for confetd's own", async () => {
    await store.confetctl('put', 'latest', '1');
    await store.confetctl('put', '/_confetd/other', '1');
    const latest = await history();
    expect(latest).toHaveLength(20);
    expect(latest[0]).toContain(' latest - 1');
  });

  test('rollback without a revision prints the command for the last change that it can undo', async () => {
    await store.confetctl('del', '--prefix', '/h/');
    await store.confetctl('put', '/h/server', 'up', '--ttl=600');
    await store.confetctl('put', '/h-other', '1');
    const { stdout, exitCode } = await store.confetctl('rollback', '/h', '--wait');
    expect(exitCode).toBe(128);
    expect(stdout).toMatch(
      /^\d+ .* \/h\/a +deleted: .*\n.* \/h\/d +deleted: .*\nLater changes .*\nNothing was written/,
    );
    const command = stdout.split('  confetctl ')[1]?.trim().split(' ') ?? [];
    expect((await store.confetctl(...command)).stdout).toContain('2 put, 0 deleted');
  });

  test('a rollback to the revision of the last change suggests the one before', async () => {
    const revision = parseInt((await store.confetctl('rollback', '/h/a')).stdout, 10);
    const { stderr } = await store.confetctl('rollback', '/h/a', `--revision=${revision}`);
    expect(stderr).toContain(`rollback /h/a --revision ${revision - 1}`);
  });

  test.skipIf(isEtcd)("doesn't name the account of a proxy as the author", async () => {
    await proxy.confetctl('put', '/proxied', '1');
    await fetch(`${proxy.url}/v3/kv/put`, {
      method: 'POST',
      body: JSON.stringify({ key: btoa('/proxied') }),
    });
    expect((await store.confetctl('history', '/proxied')).stdout.match(/anonymous/g)).toHaveLength(2);
  });
});
