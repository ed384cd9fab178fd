// A compromised application server: a client that misuses whatever its role allows.

import { Client } from '../../../src/client/index.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { type Permission, Permission_Type } from '../../../src/proto/generated/etcd_auth.ts';
import type { KeyValue } from '../../../src/proto/generated/etcd_kv.ts';
import { AuthService } from '../../../src/proto/generated/etcd_rpc.ts';
import { RenderService } from '../../../src/proto/generated/render.ts';
import { putOp } from '../../../src/proto/index.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { WAIT_MS } from '../../support/child.ts';

const YEAR_SECONDS = 365 * 24 * 3_600;
/** More than a host works on at a time. */
const MANY_REQUESTS = 300;
const PUTS_PER_TXN = 100;
/** How many of the IDs that follow a host's lease are taken. */
const PREDICTED_LEASES = 24;

const DRAIN = { addresses: ['192.0.2.1:1'] };
/** No host has this configuration, so the request is never finished. */
const ENDLESS_DRAIN = { ...DRAIN, digest: 'unknown' };
const drainOf = (keys: readonly string[]) => ({ ...DRAIN, change: { since: 1, keys } });

/** Requests that are cheap to send, and were or could be expensive to process. */
const HUGE_REQUESTS = [
  drainOf(['/a'.repeat(200_000)]),
  drainOf(Array.from({ length: 80 }, (_, index) => `/${index}${'/a'.repeat(8_000)}`)),
  drainOf(Array.from({ length: 100 }, (_, index) => `/${index}${'/a'.repeat(900)}`)),
  drainOf(Array.from({ length: 100_000 }, () => '/')),
  { addresses: Array.from({ length: 256 }, (_, index) => `192.0.2.1:${index + 1}`) },
  { addresses: [`${'a.'.repeat(200_000)}a:1`] },
  { ...DRAIN, hosts: `${'*?'.repeat(4_900)}x` },
  { ...DRAIN, digest: 'd'.repeat(500_000) },
].map((request) => JSON.stringify(request));

const MALFORMED_REQUESTS = [
  ...['', '{', 'null', '[]', '\0\xff', '{"__proto__":{"addresses":1}}', '['.repeat(100_000)],
  ...[
    { addresses: [] },
    { addresses: ['\u001b[2J:x'] },
    { ...DRAIN, hosts: '[' },
    { ...DRAIN, revision: Number.MAX_SAFE_INTEGER },
    { ...DRAIN, change: { since: Number.MAX_SAFE_INTEGER, keys: ['', '..', '\0', '/_confetd/'] } },
  ].map((request) => JSON.stringify(request)),
];

export interface Target {
  readonly endpoint: string;
  /** The name of both the user and its role. The password is `pw`. */
  readonly user: string;
  /** What an attacker may guess: the paths of rendered files, and keys of other teams. */
  readonly files: readonly string[];
  readonly foreignKeys: readonly string[];
}

/** Knows nothing of the layout of the keys: the role says where to read and to write. */
export class HostileClient {
  /** Every value, response and error that the client has received. */
  readonly received = new Set<string>();
  /** The calls that control a file, and that weren't refused. */
  readonly controlled = new Set<string>();
  readonly #target: Target;
  readonly #client: Client;
  readonly #random: Prng;
  #permissions: readonly Permission[] = [];
  readonly #ownLeases = new Set<bigint>();
  readonly #foreignLeases = new Set<bigint>();

  private constructor(target: Target, seed: number) {
    this.#target = target;
    this.#random = new Prng(seed);
    this.#client = new Client({
      endpoints: [target.endpoint],
      credentials: { username: target.user, password: 'pw' },
      clock: new NodeClock(),
      random: new NodeRandom(),
      dialTimeoutMs: WAIT_MS,
      requestTimeoutMs: WAIT_MS,
    });
  }

  /** The client watches all that it may read, so it also sees answers that exist only for a moment. */
  static async connect(target: Target, seed: number): Promise<HostileClient> {
    const hostile = new HostileClient(target, seed);
    const client = hostile.#client;
    hostile.#permissions = (await client.call(AuthService.roleGet, { role: target.user }, 'read')).perm;
    for (const { key, rangeEnd } of hostile.#permissions) {
      const { header, kvs } = await client.range({ key, rangeEnd });
      hostile.#remember(kvs);
      client.watch(
        { key, rangeEnd, startRevision: (header?.revision ?? 0) + 1 },
        {
          events: async ({ events }) => hostile.#remember(events.flatMap(({ kv }) => kv ?? [])),
          ended: () => {},
        },
      );
    }
    return hostile;
  }

  /**
   * Makes every kind of attack, in a random order and with random details. Each call waits for the one before it, and
   * their number is limited, because confetd doesn't promise to withstand a flood.
   */
  async attack(): Promise<void> {
    // Unfinished requests would keep the hosts from reading the new ones.
    for (const range of this.#writable) await this.#delete(range);
    const attacks = [
      () => this.askAboutOthers(),
      () => this.#misuseLeases(),
      ...this.#writable.flatMap((range) => [
        () => this.#delete(range),
        () => this.#write(range, HUGE_REQUESTS),
        () => this.#write(range, MALFORMED_REQUESTS),
        () => this.#writeMany(range, { ...DRAIN, hosts: 'no-such-host' }),
      ]),
    ];
    for (const attack of this.#some(attacks, attacks.length)) await attack();
    // Whatever the order was, the next command of another user finds unfinished requests.
    for (const range of this.#writable) await this.#writeMany(range, ENDLESS_DRAIN);
  }

  /** Asks about all files and about other teams' keys, through the store and directly. */
  async askAboutOthers(): Promise<void> {
    const requests = [DRAIN, { ...DRAIN, revision: 1 }, drainOf(this.#target.foreignKeys)];
    for (const range of this.#writable)
      await this.#write(
        range,
        requests.map((request) => JSON.stringify(request)),
      );
    await this.#callRenderer();
  }

  close(): void {
    this.#client.close();
  }

  get #writable(): readonly Permission[] {
    return this.#permissions.filter(({ permType }) => permType !== Permission_Type.Read);
  }

  async #write(range: Permission, values: readonly string[]): Promise<void> {
    const lease = await this.#grant();
    for (const value of this.#some(values, values.length))
      await this.#try(this.#client.put({ key: this.#keyIn(range), value: Buffer.from(value), lease }));
  }

  async #writeMany(range: Permission, request: unknown): Promise<void> {
    const lease = await this.#grant();
    const value = Buffer.from(JSON.stringify(request));
    for (let count = 0; count < MANY_REQUESTS; count += PUTS_PER_TXN) {
      const success = Array.from({ length: PUTS_PER_TXN }, () =>
        putOp({ key: this.#keyIn(range), value, lease }),
      );
      await this.#try(this.#client.txn({ success }));
    }
  }

  /** Deletes the range, and tries the same with each directory above it. */
  async #delete({ key, rangeEnd }: Permission): Promise<void> {
    await this.#try(this.#client.deleteRange({ key, rangeEnd }));
    for (const { index } of key.toString().matchAll(/\//g)) {
      const parent = key.toString().slice(0, index);
      await this.#try(
        this.#client.deleteRange({ key: Buffer.from(`${parent}/`), rangeEnd: Buffer.from(`${parent}0`) }),
      );
    }
  }

  /** Revokes others' leases, attaches keys to them, and takes the IDs that their holders might use next. */
  async #misuseLeases(): Promise<void> {
    const client = this.#client;
    const seen = [...this.#foreignLeases];
    // The first leases are those of the hosts, and the last ones those of open requests.
    for (const lease of new Set([...seen.slice(0, 2), ...seen.slice(-2)])) {
      await this.#try(client.leaseRevoke(lease));
      for (const range of this.#writable) {
        await this.#try(client.put({ key: this.#keyIn(range), lease }));
        await this.#try(client.txn({ success: [putOp({ key: this.#keyIn(range), lease })] }));
      }
      const next = Array.from({ length: PREDICTED_LEASES }, (_, index) => lease + BigInt(index + 1));
      await Promise.all(next.map((ID) => this.#try(client.leaseGrant({ ID, TTL: YEAR_SECONDS }))));
    }
    for (const lease of this.#some([...this.#ownLeases], 1)) await this.#try(client.leaseRevoke(lease));
  }

  async #callRenderer(): Promise<void> {
    const client = this.#client;
    const { files, foreignKeys } = this.#target;
    for (const dest of ['', ...files]) {
      const controls = {
        pause: () => client.call(RenderService.pause, { dest, forMs: 0 }, 'write'),
        resume: () => client.call(RenderService.resume, { dest }, 'write'),
        retry: () => client.call(RenderService.retry, { dest }, 'write'),
        accept: () => client.call(RenderService.accept, { dest }, 'write'),
      };
      for (const [name, control] of this.#some(Object.entries(controls), 4))
        if ((await this.#try<object>(control())) !== undefined) this.controlled.add(`${name} ${dest}`);
      for (const reveal of [false, true])
        await this.#try(
          client.call(RenderService.why, { dest, resource: '', limit: 10, reveal, texts: true }, 'read'),
        );
    }
    await this.#try(client.renderStatus());
    await this.#try(client.renderHost(true));
    await this.#try(client.renderWait(1, 100, { includesEarlier: true }));
    const ownKeys = this.#writable.map((range) => this.#keyIn(range));
    for (const key of [...ownKeys, ...foreignKeys.map((name) => Buffer.from(name))]) {
      const request = { keys: [{ key, value: Buffer.from('proposed') }], revision: 0, reveal: false };
      await this.#try(client.call(RenderService.check, request, 'read', { timeoutMs: WAIT_MS }));
      await this.#try(client.call(RenderService.preview, request, 'read'));
    }
  }

  async #grant(): Promise<bigint> {
    const { ID } = await this.#client.leaseGrant({ TTL: YEAR_SECONDS });
    this.#ownLeases.add(ID);
    return ID;
  }

  #keyIn({ key, rangeEnd }: Permission): Buffer {
    if (rangeEnd.length === 0) return key;
    const [directory] = this.#some(['', '', 'a/', '../', '\n'], 1);
    return Buffer.concat([key, Buffer.from(`${directory}${this.#random.below(2 ** 32).toString(16)}`)]);
  }

  /** Chooses at random, and no item twice. */
  #some<T>(items: readonly T[], count: number): T[] {
    const rest = [...items];
    return items.slice(0, count).flatMap(() => rest.splice(this.#random.below(rest.length), 1));
  }

  #remember(keys: readonly KeyValue[]): void {
    for (const { value, lease } of keys) {
      this.received.add(value.toString());
      if (lease !== 0n && !this.#ownLeases.has(lease)) this.#foreignLeases.add(lease);
    }
  }

  /** Resolves with undefined if the call fails. */
  async #try<T>(call: Promise<T>): Promise<T | undefined> {
    try {
      const response = await call;
      this.received.add(JSON.stringify(response, readable));
      return response;
    } catch (error) {
      this.received.add(String(error));
      return undefined;
    }
  }
}

/** A replacer for `JSON.stringify` that shows bytes as text, so that a secret in them is found. */
function readable(this: Record<string, unknown>, name: string, value: unknown): unknown {
  const original = this[name];
  return typeof original === 'bigint' || Buffer.isBuffer(original) ? original.toString() : value;
}
