import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { maskDurations } from '../../support/durations.ts';
import { etcdVersion, peer } from '../../support/peers.ts';
import { CLUSTER_ID, etcdctl, KINDS, MEMBER_ID, output, type Server, startServer } from '../etcd/servers.ts';

const MEMBER = '8e9e05c52164694d';

describe.skipIf(peer('etcdctl') === undefined).each(KINDS)(
  'etcdctl on %s: members, status, health',
  (kind) => {
    let server: Server & { stop(): Promise<void> };
    /** confetd reports the version of etcd whose API it implements. */
    const version = kind === 'etcd' ? (etcdVersion() ?? '') : '3.6.17';
    const ctl = (...args: readonly string[]) => output(server, ...args);
    beforeAll(async () => {
      server = await startServer(kind);
    });
    afterAll(() => server?.stop());

    test('member list: the default identity, in each format', async () => {
      expect(await ctl('member', 'list')).toBe(
        `${MEMBER}, started, default, http://localhost:2380, http://localhost:2379, false\n`,
      );
      expect(await ctl('member', 'list', '-w', 'json')).toBe(
        `{"header":{"cluster_id":${CLUSTER_ID},"member_id":${MEMBER_ID},"raft_term":2},"members":[{"ID":${MEMBER_ID},"name":"default","peerURLs":["http://localhost:2380"],"clientURLs":["http://localhost:2379"]}]}\n`,
      );
      const table = await ctl('member', 'list', '-w', 'table');
      expect(table).toContain(
        `| ${MEMBER} | started | default | http://localhost:2380 | http://localhost:2379 |      false |`,
      );
    });

    test('endpoint status: the member is the leader, and its Raft index is applied and grows with a put', async () => {
      const status = async () => JSON.parse(await ctl('endpoint', 'status', '-w', 'json').then(quoteIds))[0];
      const before = await status();
      expect(before.Endpoint).toBe(server.endpoint);
      const { Status } = before;
      expect(Status.leader).toBe(String(MEMBER_ID));
      expect(Status.header).toMatchObject({
        member_id: String(MEMBER_ID),
        cluster_id: String(CLUSTER_ID),
        raft_term: 2,
      });
      expect(Status.version).toBe(version);
      expect(Status.raftTerm).toBe(2);
      expect(Status.raftAppliedIndex).toBe(Status.raftIndex);
      expect(Status.dbSize).toBeGreaterThan(0);
      expect(Status.dbSizeInUse).toBeLessThanOrEqual(Status.dbSize);
      await ctl('put', 'one', 'more');
      const { Status: after } = await status();
      expect(after.raftIndex).toBe(Status.raftIndex + 1);
      expect(after.header.revision).toBe(Status.header.revision + 1);
    });

    test('endpoint status as a table', async () => {
      const [, head, , values] = (await ctl('--write-out=table', 'endpoint', 'status')).split('\n');
      const cells = (line = ''): string[] => line.split('|').map((cell) => cell.trim());
      const row = Object.fromEntries(cells(head).map((title, at) => [title, cells(values)[at]]));
      expect(row).toMatchObject({
        ENDPOINT: server.endpoint,
        ID: MEMBER,
        VERSION: version,
        'DB SIZE': expect.stringMatching(/^\d+(\.\d+)? [kM]?B$/),
        'IS LEADER': 'true',
        'IS LEARNER': 'false',
        'RAFT TERM': '2',
        'RAFT APPLIED INDEX': row['RAFT INDEX'],
        ERRORS: '',
      });
    });

    test('endpoint health', async () => {
      const { code, stdout, stderr } = await etcdctl(server, ['endpoint', 'health']);
      expect(code).toBe(0);
      expect(maskDurations(`${stdout}${stderr}`)).toBe(
        `${server.endpoint} is healthy: successfully committed proposal: took = TIME\n`,
      );
    });

    test('alarm list and alarm disarm print nothing without alarms', async () => {
      expect(await ctl('alarm', 'list')).toBe('');
      expect(await ctl('alarm', 'disarm')).toBe('');
    });

    test('/health and /version over HTTP on the same port', async () => {
      const get = (path: string) => fetch(`http://${server.endpoint}${path}`);
      expect(await (await get('/health')).text()).toMatch(/^\{"health":"true"(,"reason":"")?\}\n?$/);
      const served = (await (await get('/version')).json()) as Record<string, string>;
      expect(served.etcdserver).toBe(version);
      expect(served.etcdcluster).toBe(version.replace(/\d+$/, '0'));
      expect((await get('/metrics')).status).toBe(200);
      expect((await get('/nowhere')).status).toBe(404);
    });
  },
);

/** Quotes the IDs in JSON, since they don't fit a JavaScript number. */
function quoteIds(json: string): string {
  return json.replace(/:(\d{16,})/g, ':"$1"');
}
