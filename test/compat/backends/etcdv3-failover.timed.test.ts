import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { EtcdV3Source } from '../../../src/backends/etcdv3/source.ts';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { EtcdCluster, type EtcdMember } from '../../support/etcd-cluster.ts';
import { peer } from '../../support/peers.ts';
import { expectFasterThan } from '../../support/timing.ts';
import { Recorder } from '../../unit/backends/recorder.ts';
import { etcdV3Source } from './relayed-source.ts';

const ports = { clock: new NodeClock(), random: new NodeRandom() };
const bytes = (text: string) => Buffer.from(text, 'utf8');

/** Sends puts one after another until it is stopped. A failed put may have been applied, and is not retried. */
class Writer {
  written = 0;
  #stopped = false;
  readonly #client: Client;
  readonly #done: Promise<void>;

  constructor(endpoints: readonly string[]) {
    this.#client = new Client({ ...ports, endpoints, requestTimeoutMs: 1_000 });
    this.#done = this.#run();
  }

  /** Resolves after `count` more puts have been acknowledged. */
  async waitForWrites(count: number): Promise<void> {
    for (const until = this.written + count; this.written < until;) {
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
  }

  /** Returns the revision after the last write. */
  async stop(): Promise<number> {
    this.#stopped = true;
    await this.#done;
    const { header } = await this.#client.range({ key: bytes('/x') });
    this.#client.close();
    return header?.revision ?? 0;
  }

  async #run(): Promise<void> {
    for (let n = 0; !this.#stopped; n++) {
      try {
        await this.#client.put({ key: bytes(`/k/${n % 50}`), value: bytes(String(n)) });
        this.written++;
      } catch {
        // The cluster has no leader during an election.
      }
    }
  }
}

describe.skipIf(peer('etcd') === undefined)('failover in a cluster of three', () => {
  let cluster: EtcdCluster;
  let source: EtcdV3Source;
  let recorder: Recorder;

  beforeEach(async () => {
    cluster = await EtcdCluster.start();
    source = etcdV3Source({ ...ports, endpoints: cluster.endpoints });
    recorder = new Recorder();
    source.subscribe([''], recorder);
    await recorder.until(() => recorder.connections.length === 1);
  });

  afterEach(async () => {
    await source?.close();
    await cluster?.stop();
  });

  const watchedMember = (): EtcdMember => cluster.member(recorder.connections.at(-1));
  const otherEndpoints = (member: EtcdMember): string[] =>
    cluster.endpoints.filter((endpoint) => endpoint !== member.endpoint);

  /** Asserts that each revision up to `last` was delivered once and in order, after a single snapshot. */
  async function expectEveryRevision(last: number): Promise<void> {
    await recorder.until(() => recorder.revision >= last);
    expect(recorder.snapshots).toHaveLength(1);
    const first = (recorder.snapshots[0]?.revision ?? 0) + 1;
    expect(recorder.revisions).toEqual(Array.from({ length: last - first + 1 }, (_, at) => first + at));
  }

  test('delivers every revision once when the watched member is killed repeatedly during writes', async () => {
    const writer = new Writer(cluster.endpoints);
    for (let round = 1; round <= 3; round++) {
      await writer.waitForWrites(100);
      const member = watchedMember();
      await member.kill();
      await recorder.until(() => recorder.connections.length > round && watchedMember() !== member);
      await writer.waitForWrites(100);
      member.start();
      await member.healthy();
    }
    await expectEveryRevision(await writer.stop());
    expect(recorder.disconnections).toHaveLength(3);
  });

  test('leaves a hung member within seconds, and waits for a lagging one instead of going back in revisions', async () => {
    const [a, b, c] = cluster.members;
    if (a === undefined || b === undefined || c === undefined) throw new Error('three members');
    await source.close();
    recorder = new Recorder();
    // The source knows only a and b.
    source = etcdV3Source({ ...ports, endpoints: [a.endpoint, b.endpoint] });
    source.subscribe([''], recorder);
    await recorder.until(() => recorder.connections.length === 1);
    expect(watchedMember()).toBe(a);
    const writer = new Writer([c.endpoint]);
    await writer.waitForWrites(50);
    a.freeze();
    const frozenAt = Date.now();
    await recorder.until(() => recorder.connections.length > 1);
    expectFasterThan(15_000, Date.now() - frozenAt);
    expect(watchedMember()).toBe(b);
    await writer.waitForWrites(300);
    const last = await writer.stop();
    await recorder.until(() => recorder.revision >= last);
    // Now a responds again but lacks those writes, and b is down.
    cluster.isolate(a);
    a.thaw();
    await b.kill();
    await recorder.until(() => recorder.disconnections.length === 2);
    await new Promise((resolve) => setTimeout(resolve, 1_000));
    expect([recorder.connections.length, recorder.snapshots.length, recorder.revision]).toEqual([2, 1, last]);
    cluster.heal();
    await recorder.until(() => recorder.connections.length > 2);
    expect(watchedMember()).toBe(a);
    const secondWriter = new Writer([c.endpoint]);
    await secondWriter.waitForWrites(50);
    await expectEveryRevision(await secondWriter.stop());
  });

  test('leaves a member that is partitioned from the leader, and misses no revision', async () => {
    const member = watchedMember();
    const writer = new Writer(otherEndpoints(member));
    await writer.waitForWrites(50);
    cluster.isolate(member);
    await recorder.until(() => recorder.connections.length > 1);
    expect(watchedMember()).not.toBe(member);
    await writer.waitForWrites(50);
    await expectEveryRevision(await writer.stop());
    expect(recorder.disconnections[0]).toMatch(/no leader|leader changed|timed out/);
    // A source that starts at the partitioned member still reads the current revision.
    const late = etcdV3Source({ ...ports, endpoints: [member.endpoint, ...otherEndpoints(member)] });
    const { revision } = await late.load([''], AbortSignal.timeout(10_000));
    expect(revision).toBe(recorder.revision);
    await late.close();
  });
});
