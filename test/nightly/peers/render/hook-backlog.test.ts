import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test } from 'vitest';
import { confetctl } from '../../../support/confetctl.ts';
import { claimPort, Daemon, directoryWith, eventually, spawnConfetd } from '../../../support/daemon.ts';
import { eachEtcd, type StoreKind } from '../../../support/stores.ts';

const TIMEOUT_MS = 180_000;
const KEYS_PER_REVISION = 100;

/** Two hosts with a webhook that runs once, and whose receiver is down. Without `etcd`, the first host is the store. */
async function setUp(etcd: StoreKind | undefined) {
  const port = await claimPort();
  const cwd = directoryWith({
    'conf.d/audit.toml': `[[hook]]\nkeys = ["/h"]\nurl = "http://127.0.0.1:${port}"\nbatch = true\nonce = "cluster"\n`,
    'templates/.keep': '',
  });
  const store = await etcd?.start();
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd, ...(store?.proxyFlags ?? [])] });
  const { endpoint } = store ?? daemon;
  const flags = [
    '--backend=etcdv3',
    `--node=http://${endpoint}`,
    '--watch',
    '--name=other',
    '--confdir',
    cwd,
  ];
  const other = spawnConfetd([...flags, '--state-dir', join(cwd, 'other')], { cwd });
  /** The number at the start of each value, or the cause of a gap. */
  const received: (number | string)[] = [];
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      for (const { value, cause } of JSON.parse(body)) received.push(cause ?? Number.parseInt(value, 10));
      response.end();
    });
  });
  onTestFinished(async () => {
    await Promise.all([other.end('SIGKILL'), daemon.kill(), store?.stop()]);
    receiver.close();
  });
  const ctl = (command: string) => confetctl(['--endpoints', daemon.endpoint, ...command.split(' ')]);
  await eventually(async () => expect((await ctl('wait')).stdout).toMatch(/^other /m));
  const status = async () => JSON.parse((await ctl('status --local -w json')).stdout).hooks[0];

  /** Makes `count` changes, and waits until the status has counted them. */
  async function change(count: number, valueBytes = 0): Promise<void> {
    for (let first = 0; first < count; first += KEYS_PER_REVISION) {
      const success = Array.from({ length: KEYS_PER_REVISION }, (_, index) => ({
        requestPut: { key: btoa(`/h/${index}`), value: btoa(String(first + index).padEnd(valueBytes)) },
      }));
      const body = JSON.stringify({ success });
      await (await fetch(`http://${endpoint}/v3/kv/txn`, { method: 'POST', body })).text();
    }
    await eventually(async () => expect(await status()).toMatchObject({ backlog: count, gaps: 0 }));
  }

  async function recover(): Promise<void> {
    await once(receiver.listen(port, '127.0.0.1'), 'listening');
    await ctl('retry');
    await eventually(async () => expect(await ctl('wait')).toMatchObject({ exitCode: 0 }), {
      timeoutMs: TIMEOUT_MS / 2,
    });
    expect(await status()).toMatchObject({ state: 'up_to_date', backlog: 0 });
  }
  return { ctl, status, change, recover, received };
}

const STORES = [
  { name: 'the embedded store', etcd: undefined },
  ...eachEtcd().map((etcd) => ({ name: etcd.name, etcd })),
];

describe.each(STORES)('a receiver that was down, with $name', { timeout: TIMEOUT_MS }, ({ etcd }) => {
  test('gets all of 50,000 changes, once and in order', async () => {
    const { ctl, change, recover, received } = await setUp(etcd);
    await change(50_000);
    const waited = await ctl('put --wait /h/last 50000');
    expect(waited).toMatchObject({ exitCode: 1, stderr: expect.stringContaining('ECONNREFUSED') });
    await recover();
    expect(received.length).toBe(50_001);
    expect(received.findIndex((value, index) => value !== index)).toBe(-1);
  });

  test('gets a gap and the newest values if large values have been compacted', async () => {
    const { ctl, status, change, recover, received } = await setUp(etcd);
    await change(3_000, 5_000);
    expect(await ctl(`compaction ${(await status()).wanted_revision}`)).toMatchObject({ exitCode: 0 });
    await recover();
    expect(received).toContain(2_999);
    expect(received.at(-1)).toBe('compacted');
  });
});

test('a burst shares its connections, and a receiver that resets them fails no wait', async () => {
  const port = await claimPort();
  const cwd = directoryWith({
    'conf.d/audit.toml': `[[hook]]\nkeys = ["/h"]\nurl = "http://127.0.0.1:${port}"\n`,
    'templates/.keep': '',
    'keys.yaml': Array.from({ length: 50 }, (_, index) => `/h/${index}: v\n`).join(''),
  });
  const requests = new Map<Socket, number>();
  const [accepted, dropped]: [unknown[], unknown[]] = [[], []];
  const receiver = createServer(({ socket, headers }, response) => {
    const count = (requests.get(socket) ?? 0) + 1;
    requests.set(socket, count);
    (count === 10 ? dropped : accepted).push(headers['idempotency-key']);
    if (count === 10) socket.resetAndDestroy();
    else response.end();
  });
  await once(receiver.listen(port, '127.0.0.1'), 'listening');
  const daemon = await Daemon.start({ cwd, args: ['--confdir', cwd] });
  onTestFinished(async () => {
    await daemon.kill();
    receiver.close();
  });
  const applied = await confetctl([
    '--endpoints',
    daemon.endpoint,
    'apply',
    '--wait',
    join(cwd, 'keys.yaml'),
  ]);
  expect(applied).toMatchObject({ exitCode: 0 });
  expect(dropped).not.toEqual([]);
  expect(accepted).toEqual(expect.arrayContaining(dropped));
  expect(accepted).toHaveLength(50);
});
