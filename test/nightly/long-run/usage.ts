import { readdirSync, statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { RESERVED, toBytes } from '../../../src/lib/index.ts';
import { KVService, LeaseService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { scrape, total } from '../../support/metrics.ts';

export type Usage = Awaited<ReturnType<typeof measureUsage>>;

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const kib = (bytes: number): number => Math.round(bytes / 1024);

/** Measures what a member holds now. The member needs the helper memory-probe.cjs. */
export async function measureUsage(member: ClusterMember) {
  const memory = (await json(connect(join(member.cwd, 'memory.sock')))) as {
    store: number;
    renderer: number;
  };
  const metrics = await scrape(member.endpoint);
  const reserved = RangeRequest.fromPartial({ key: toBytes(RESERVED.key), rangeEnd: toBytes(RESERVED.end) });
  const { kvs } = await member.call(KVService.range, reserved);
  const { leases } = await member.call(LeaseService.leaseLeases, {});
  const state = fileSizes(join(member.dataDir, 'render'));
  return {
    storeMemoryKib: kib(memory.store),
    rendererMemoryKib: kib(memory.renderer),
    residentMemoryKib: kib(total(metrics, 'process_resident_memory_bytes')),
    descriptors: readdirSync(`/proc/${member.pid}/fd`).length,
    inotifyWatches: await countInotifyWatches(member.pid),
    destinationFiles: readdirSync(member.cwd).length,
    stateFiles: state.length,
    stateBytes: sum(state),
    reservedKeys: kvs.length,
    reservedBytes: sum(kvs.map(({ key, value }) => key.length + value.length)),
    leases: leases.length,
    metricSeries: metrics.samples.length,
  };
}

function fileSizes(directory: string): number[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) => {
    const stats = statSync(join(directory, name), { throwIfNoEntry: false });
    return stats?.isFile() ? stats.size : 0;
  });
}

async function countInotifyWatches(pid: number): Promise<number> {
  const directory = `/proc/${pid}/fdinfo`;
  // A descriptor may be closed after it was listed.
  const read = (name: string) => readFile(join(directory, name), 'utf8').catch(() => '');
  const texts = await Promise.all(readdirSync(directory).map(read));
  return texts.join('').match(/^inotify /gm)?.length ?? 0;
}
