import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { eventually } from '../../support/daemon.ts';
import { samplesOf, scrape, total } from '../../support/metrics.ts';
import { bytes, Rpc } from './rpc.ts';
import { KINDS, MEMBER_ID, type Server, startServer } from './servers.ts';
import { delOp, putOp, rangeOp, txnOp } from './txn-ops.ts';

const ID = MEMBER_ID.toString(16);

/** The values of a single member's metrics. Each test also passes against a real etcd. */
describe.each(KINDS)('metrics of %s', (kind) => {
  let server: Server & { stop(): Promise<void> };
  let rpc: Rpc;
  beforeAll(async () => {
    server = await startServer(kind);
    rpc = new Rpc(server.endpoint);
  });
  afterAll(async () => {
    rpc?.close();
    await server?.stop();
  });

  const get = (path: string) => fetch(`http://${server.endpoint}${path}`);

  /** By how much each metric rises during `action`. */
  async function increases(names: readonly string[], action: () => Promise<unknown>): Promise<number[]> {
    const before = await scrape(server.endpoint);
    await action();
    const after = await scrape(server.endpoint);
    return names.map((name) => total(after, name) - total(before, name));
  }

  test('labels say who the member is', () =>
    eventually(async () => {
      const metrics = await scrape(server.endpoint);
      const { etcdserver, etcdcluster } = (await (await get('/version')).json()) as Record<string, string>;
      for (const [name, labels] of Object.entries({
        etcd_server_id: { server_id: ID },
        etcd_server_version: { server_version: etcdserver },
        etcd_cluster_version: { cluster_version: etcdcluster?.replace(/\.0$/, '') },
        etcd_network_known_peers: { Local: ID, Remote: ID },
      }))
        expect(samplesOf(metrics, name)).toContainEqual({ name, labels, value: 1 });
    }));

  test('operations are counted, also those of the branch that a txn takes', async () => {
    const names = ['put', 'delete', 'range', 'txn'].map((name) => `etcd_mvcc_${name}_total`);
    expect(await increases(names, () => rpc.put('a'))).toEqual([1, 0, 0, 0]);
    expect(await increases(names, () => rpc.del('a', { rangeEnd: bytes('b') }))).toEqual([0, 1, 0, 0]);
    expect(await increases(names, () => rpc.range('a'))).toEqual([0, 0, 1, 0]);
    const success = [putOp('a'), rangeOp('a'), txnOp({ success: [putOp('b'), delOp('c')] })];
    expect(await increases(names, () => rpc.txn({ success, failure: [putOp('d')] }))).toEqual([2, 1, 1, 1]);
    expect(await increases(names, () => rpc.txn({ success: [rangeOp('a'), rangeOp('b')] }))).toEqual([
      0, 0, 2, 1,
    ]);
  });

  test('messages are counted, also within a stream and through the gateway', async () => {
    const names = ['grpc_server_msg_received_total', 'grpc_server_msg_sent_total'];
    const watchOnePut = async () => {
      const stream = rpc.watchStream();
      await stream.created({ key: bytes('w') });
      await rpc.put('w');
      await stream.waitFor(() => stream.events(0n)[0]);
    };
    expect(await increases(names, watchOnePut)).toEqual([2, 3]);
    const range = () =>
      fetch(`http://${server.endpoint}/v3/kv/range`, { method: 'POST', body: '{"key":"dw=="}' });
    expect(await increases(names, range)).toEqual([1, 1]);
  });

  test('answers of /health are counted', async () => {
    const names = ['etcd_server_health_success', 'etcd_server_health_failures'];
    expect(await increases(names, () => get('/health'))).toEqual([1, 0]);
  });

  test('/debug/vars has the state of raft and the limit of file descriptors', async () => {
    const metrics = await scrape(server.endpoint);
    expect(total(metrics, 'os_fd_used')).toBeGreaterThan(3);
    expect(await (await get('/debug/vars')).json()).toMatchObject({
      file_descriptor_limit: total(metrics, 'os_fd_limit'),
      'raft.status': {
        id: ID,
        lead: ID,
        raftState: 'StateLeader',
        term: 2,
        commit: total(metrics, 'etcd_server_proposals_committed_total'),
      },
    });
  });
});
