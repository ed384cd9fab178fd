// The requests of the long run. No name, address or lease is used twice, but their number stays the same.
import { expect } from 'vitest';
import { prefixEnd, toBytes } from '../../../src/lib/index.ts';
import {
  DeleteRangeRequest,
  KVService,
  LeaseService,
  PutRequest,
  RangeRequest,
  TxnRequest,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { WAIT_MS } from '../../support/child.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { confetctl } from '../../support/confetctl.ts';
import { eventually, spawnConfetctl } from '../../support/daemon.ts';
import type { Host } from './host.ts';

const DEPLOYMENTS_PER_ROUND = 2;
const SITES = 10;
const SERVERS = 3;
const RARE_WRITES_PER_DEPLOYMENT = 10;
const READS_PER_WRITE = 3;
/** The reads between two writes return more than the 64 KiB of Node's buffer pool, so that no writes share a pool. */
const STATIC_KEYS = 20;
const STATIC_VALUE = 'x'.repeat(1100);

const times = (length: number): number[] => Array.from({ length }, (_, index) => index);
const address = (deployment: number, index: number): string => `127.0.1.${index + 1}:${deployment}`;
const withPrefix = (prefix: string) => ({ key: toBytes(prefix), rangeEnd: toBytes(prefixEnd(prefix)) });
const putRequest = (key: string, value: string, lease = 0n) =>
  PutRequest.fromPartial({ key: toBytes(key), value: toBytes(value), lease });

export class Workload {
  readonly #hosts: readonly Host[];
  /** The number of the current deployment. It is in the names of its keys, and is the ID of its servers' lease. */
  #deployment = 0;

  constructor(hosts: readonly Host[]) {
    this.#hosts = hosts;
  }

  async prepare(): Promise<void> {
    for (const index of times(STATIC_KEYS)) await this.#put(`/static/${index}`, STATIC_VALUE);
    await this.#deploy();
  }

  /** Each round does the same work, and ends with all hosts up to date and without a history of keys. */
  async round(): Promise<void> {
    for (const host of this.#hosts) host.editTemplate(this.#deployment);
    await this.#breakAndRemoveSite();
    for (const _ of times(DEPLOYMENTS_PER_ROUND)) {
      await this.#deploy();
      await this.#readAndRarelyWrite();
    }
    await this.#confetctl(['del', `/servers/${this.#deployment}-0`]);
    await this.#wait(`--drain=${address(this.#deployment, 0)}`);
    const { header } = await this.#member.status(WAIT_MS);
    await this.#confetctl(['compaction', '--physical', `${header?.revision}`]);
  }

  /** The members take turns to receive the requests. */
  get #member(): ClusterMember {
    return (this.#hosts[this.#deployment % this.#hosts.length] as Host).member;
  }

  get #connectionFlags(): string[] {
    return ['--endpoints', this.#member.endpoint, '--command-timeout=60s', '--dial-timeout=60s'];
  }

  /** Replaces all sites and servers, and verifies that the services and the hook have got the change. */
  async #deploy(): Promise<void> {
    const previous = this.#deployment;
    const id = ++this.#deployment;
    const lease = BigInt(id);
    await this.#member.call(LeaseService.leaseGrant, { ID: lease, TTL: 3600 });
    const puts = [
      ...times(SITES).map((index) => putRequest(`/sites/${id}-${index}`, `page ${id}`)),
      ...times(SERVERS).map((index) => putRequest(`/servers/${id}-${index}`, address(id, index), lease)),
    ];
    const success = [
      ...puts.map((value) => ({ request: { $case: 'requestPut' as const, value } })),
      { request: { $case: 'requestDeleteRange' as const, value: withPrefix(`/sites/${previous}-`) } },
    ];
    await this.#member.call(KVService.txn, TxnRequest.fromPartial({ success }));
    if (previous > 0) await this.#member.call(LeaseService.leaseRevoke, { ID: BigInt(previous) });
    await this.#wait();
    for (const host of this.#hosts) {
      expect(await host.page(`${id}-0`)).toBe(`page ${id}`);
      expect(await host.serverCount()).toBe(SERVERS);
      expect(host.hookLog()).toContain(`"/sites/${id}-0"`);
    }
  }

  /** Writes keys that only a client watches, while all members answer reads. */
  async #readAndRarelyWrite(): Promise<void> {
    const prefix = `/jobs/${this.#deployment}/`;
    const { endpoint } = this.#member;
    const { header } = await this.#member.status(WAIT_MS);
    const watch = spawnConfetctl([
      ...this.#connectionFlags,
      'watch',
      '--prefix',
      prefix,
      `--rev=${header?.revision}`,
    ]);
    const list = RangeRequest.fromPartial(withPrefix('/static/'));
    for (const index of times(RARE_WRITES_PER_DEPLOYMENT)) {
      await this.#put(`${prefix}${index}`, 'done');
      await Promise.all(
        this.#hosts.flatMap(({ member }) =>
          times(READS_PER_WRITE).map(() => member.call(KVService.range, list)),
        ),
      );
    }
    // A request's path must not become a label of a metric.
    await (await fetch(`http://${endpoint}${prefix}`, { headers: { connection: 'close' } })).text();
    await this.#member.call(KVService.deleteRange, DeleteRangeRequest.fromPartial(withPrefix(prefix)));
    await watch.printed(/DELETE/);
    await watch.end('SIGKILL');
  }

  async #breakAndRemoveSite(): Promise<void> {
    const key = `/sites/broken-${this.#deployment}`;
    await this.#confetctl(['put', '--wait', '--check=false', key, '"; unknown "'], 1);
    await this.#confetctl(['del', key]);
  }

  /** On a busy machine, a service may miss a deadline, so a change that has failed is tried again. */
  async #wait(...flags: readonly string[]): Promise<void> {
    const attempt = () =>
      this.#confetctl(['wait', ...flags]).catch(async (error: unknown) => {
        await confetctl([...this.#connectionFlags, 'retry', '--hosts=*']);
        throw error;
      });
    await eventually(attempt, { timeoutMs: 180_000 });
  }

  async #put(key: string, value: string): Promise<void> {
    await this.#member.call(KVService.put, putRequest(key, value));
  }

  /** Each command opens a connection of its own. */
  async #confetctl(args: readonly string[], expectedCode = 0): Promise<void> {
    const { exitCode, stdout, stderr } = await confetctl([...this.#connectionFlags, ...args]);
    expect(exitCode, `confetctl ${args.join(' ')}\n${stdout}${stderr}`).toBe(expectedCode);
  }
}
