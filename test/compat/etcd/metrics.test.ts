import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KVService, PutRequest, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { Child } from '../../support/child.ts';
import { Cluster } from '../../support/cluster.ts';
import type { ClusterKind, ClusterMember } from '../../support/cluster-member.ts';
import { eventually } from '../../support/daemon.ts';
import { type Metrics, type Sample, samplesOf, scrape, total } from '../../support/metrics.ts';
import { peer } from '../../support/peers.ts';

/** The series that Grafana's dashboard 3070 and the dashboards and alerts in etcd's repository query. */
const QUERIED: readonly (readonly [name: string, labels?: Readonly<Record<string, RegExp>>])[] = [
  ['etcd_disk_backend_commit_duration_seconds_bucket'],
  ['etcd_disk_wal_fsync_duration_seconds_bucket'],
  ['etcd_mvcc_db_total_size_in_bytes'],
  ['etcd_mvcc_db_total_size_in_use_in_bytes'],
  ['etcd_network_active_peers', { Local: /^[0-9a-f]+$/, Remote: /^[0-9a-f]+$/ }],
  ['etcd_network_client_grpc_received_bytes_total'],
  ['etcd_network_client_grpc_sent_bytes_total'],
  ['etcd_network_peer_received_bytes_total', { From: /^[0-9a-f]+$/ }],
  ['etcd_network_peer_round_trip_time_seconds_bucket', { To: /^[0-9a-f]+$/ }],
  ['etcd_network_peer_sent_bytes_total', { To: /^[0-9a-f]+$/ }],
  ['etcd_network_peer_sent_failures_total', { To: /^[0-9a-f]+$/ }],
  ['etcd_server_has_leader'],
  ['etcd_server_leader_changes_seen_total'],
  ['etcd_server_proposals_applied_total'],
  ['etcd_server_proposals_committed_total'],
  ['etcd_server_proposals_failed_total'],
  ['etcd_server_proposals_pending'],
  ['etcd_server_quota_backend_bytes'],
  ['grpc_server_handled_total', { grpc_type: /^unary$/, grpc_code: /^Unavailable$/ }],
  ['grpc_server_handled_total', { grpc_service: /^etcdserverpb\.Watch$/, grpc_type: /^bidi_stream$/ }],
  ['grpc_server_handled_total', { grpc_service: /^etcdserverpb\.Lease$/, grpc_type: /^bidi_stream$/ }],
  ['grpc_server_handling_seconds_bucket', { grpc_type: /^unary$/, grpc_method: /^Put$/ }],
  ['grpc_server_started_total', { grpc_type: /^unary$/ }],
  ['grpc_server_started_total', { grpc_service: /^etcdserverpb\.Watch$/, grpc_type: /^bidi_stream$/ }],
  ['grpc_server_started_total', { grpc_service: /^etcdserverpb\.Lease$/, grpc_type: /^bidi_stream$/ }],
  ['process_resident_memory_bytes'],
];

describe.skipIf(peer('etcd') === undefined || peer('etcdctl') === undefined)('/metrics, as in etcd', () => {
  let ours: Metrics;
  let theirs: Metrics;
  const clusters: Cluster[] = [];
  const children: Child[] = [];
  beforeAll(async () => {
    theirs = await scrapeAfterFailures('etcd');
    ours = await scrapeAfterFailures('confetd');
  }, 240_000);
  afterAll(async () => {
    await Promise.all(children.map((child) => child.end('SIGKILL')));
    await Promise.all(clusters.map((cluster) => cluster.close()));
  });

  /** Returns the metrics of a member that has served requests, lost its leader, and then lost quorum. */
  async function scrapeAfterFailures(kind: ClusterKind): Promise<Metrics> {
    const args = kind === 'etcd' ? ['--metrics', 'extensive'] : [];
    const cluster = await Cluster.start({ kind, args: () => args });
    clusters.push(cluster);
    const leader = await cluster.waitForStableLeader();
    const [observed, other] = cluster.others(leader) as [ClusterMember, ClusterMember];
    const key = Buffer.from('k');
    await observed.call(KVService.put, PutRequest.fromPartial({ key }));
    const watch = new Child(peer('etcdctl') ?? '', ['--endpoints', observed.endpoint, 'watch', 'k']);
    children.push(watch);
    await eventually(
      async () => {
        const metrics = await scrape(observed.endpoint);
        expect(total(metrics, 'etcd_network_peer_round_trip_time_seconds_count')).toBeGreaterThan(0);
        const watches = samplesOf(metrics, 'grpc_server_started_total').filter(
          ({ labels }) => labels.grpc_service === 'etcdserverpb.Watch',
        );
        expect(watches.map(({ value }) => value)).toEqual([1]);
      },
      { timeoutMs: 60_000 },
    );
    const whole = await scrape(observed.endpoint);
    expect(total(whole, 'etcd_network_active_peers')).toBe(2);
    await leader.kill();
    await cluster.waitForStableLeader([observed, other]);
    await observed.call(KVService.range, RangeRequest.fromPartial({ key }));
    await other.kill();
    await Promise.all([
      observed.tryCall(KVService.put, PutRequest.fromPartial({ key }), 1_000),
      observed.tryCall(KVService.range, RangeRequest.fromPartial({ key }), 1_000),
    ]);
    return await eventually(
      async () => {
        const metrics = await scrape(observed.endpoint);
        expect(total(metrics, 'etcd_server_proposals_failed_total')).toBeGreaterThan(0);
        expect(total(metrics, 'etcd_server_has_leader')).toBe(0);
        expect(total(metrics, 'etcd_network_active_peers')).toBe(0);
        // etcd counts a read that has timed out as slow instead.
        if (kind === 'confetd') expect(total(metrics, 'etcd_server_read_indexes_failed_total')).toBe(1);
        await fetch(`http://${observed.endpoint}/health`);
        expect(total(metrics, 'etcd_server_health_failures')).toBeGreaterThan(0);
        expect(total(metrics, 'etcd_network_peer_sent_failures_total')).toBeGreaterThan(0);
        return metrics;
      },
      { timeoutMs: 60_000 },
    );
  }

  test('has every series that dashboards and alerts query', () => {
    const matches = (sample: Sample, labels: Readonly<Record<string, RegExp>>) =>
      Object.entries(labels).every(([label, pattern]) => pattern.test(sample.labels[label] ?? ''));
    const missing = (metrics: Metrics) =>
      QUERIED.filter(
        ([name, labels = {}]) => !samplesOf(metrics, name).some((sample) => matches(sample, labels)),
      );
    expect(missing(theirs)).toEqual([]);
    expect(missing(ours)).toEqual([]);
  });

  test('no metric is 0 unless it is also 0 in etcd', () => {
    // The first leader, and its successor.
    expect(total(ours, 'etcd_server_leader_changes_seen_total')).toBeGreaterThanOrEqual(2);
    const names = new Set(ours.samples.map(({ name }) => name));
    // These depend on how busy the machine is.
    names.delete('etcd_server_slow_apply_total');
    names.delete('etcd_server_heartbeat_send_failures_total');
    const stuckAtZero = [...names].filter((name) => total(theirs, name) !== 0 && total(ours, name) === 0);
    expect(stuckAtZero).toEqual([]);
  });

  test("types and labels are etcd's", () => {
    const shared = [...ours.types].filter(([name]) => theirs.types.has(name));
    expect(shared.length).toBeGreaterThan(25);
    expect(shared.filter(([name, type]) => theirs.types.get(name) !== type)).toEqual([]);
    const labelsOf = (metrics: Metrics, name: string) =>
      Object.keys(samplesOf(metrics, name)[0]?.labels ?? {}).sort();
    for (const name of new Set(ours.samples.map((sample) => sample.name)))
      if (samplesOf(theirs, name).length > 0)
        expect(labelsOf(ours, name), name).toEqual(labelsOf(theirs, name));
  });
});
