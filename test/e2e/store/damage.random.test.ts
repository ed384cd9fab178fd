import { cpSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { GRPC_STATUS } from '../../../src/lib/errors.ts';
import {
  AlarmRequest,
  AlarmRequest_AlarmAction,
  AlarmType,
  KVService,
  MaintenanceService,
} from '../../../src/proto/generated/etcd_rpc.ts';
import { Prng } from '../../../src/store/raft/prng.ts';
import { put, Rpc, range } from '../../compat/etcd/rpc.ts';
import { Daemon, eventually, scratch, waitForFile, writeFiles } from '../../support/daemon.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';

const ADVICE = /the database in .* is damaged .*`confetctl snapshot (restore|save)`/;
const PAGE_BYTES = 4_096;

/** A twin of the rendered key, which is damaged along with it. The renderer doesn't read it, so it isn't in the member's cache. */
const UNCACHED = '/s/servers/a';

const databaseOf = ({ dataDir }: Daemon) => join(dataDir, 'member/snap/db/state.db');

/** Changes a bit in every copy of a text, in place, so that a running daemon sees it too. */
async function damageText(daemon: Daemon, text: string): Promise<void> {
  const bytes = readFileSync(databaseOf(daemon));
  expect(bytes.includes(text)).toBe(true);
  for (let at = bytes.indexOf(text); at !== -1; at = bytes.indexOf(text))
    bytes.writeUInt8(bytes.readUInt8(at) ^ 2, at);
  writeFileSync(databaseOf(daemon), bytes, { flag: 'r+' });
  // A batch makes SQLite discard the pages that it has cached for reads. Once the second has begun, the first is visible.
  const logBytes = () => statSync(`${databaseOf(daemon)}-wal`).size;
  for (const name of ['first', 'second']) {
    const before = logBytes();
    expect(await daemon.confetctl('role', 'add', name)).toMatchObject({ code: 0 });
    await expect.poll(logBytes).toBeGreaterThan(before);
  }
}

/** Starts a daemon that has rendered a file from a key, which is in its database and not only in its log. */
async function startRendering(): Promise<{ daemon: Daemon; file: string }> {
  const confdir = scratch();
  const file = join(confdir, 'servers.conf');
  writeFiles(confdir, {
    'conf.d/servers.toml': `[template]\nsrc = "servers.hbs"\ndest = "${file}"\nkeys = ["/servers"]\n`,
    'templates/servers.hbs': '{{#each (gets "/servers/*")}}{{value}}{{/each}}',
  });
  const daemon = await Daemon.start({ args: ['--confdir', confdir] });
  // Long keys on both sides, so that the daemon's own keys don't share a page with this one, and rewrite it.
  const pad = async (prefix: string) => {
    for (let at = 0; at < 8; at++) await daemon.confetctl('put', `${prefix}${at}`.padEnd(900, '.'), '-');
  };
  await pad('/r');
  for (const key of ['/servers/a', UNCACHED]) await daemon.confetctl('put', key, '10.0.0.11:80');
  await pad('/t');
  await waitForFile(file, (text) => text === '10.0.0.11:80');
  await daemon.stop();
  await daemon.restart();
  return { daemon, file };
}

test.each([
  ['a read', '10.0.0.11:80', ['get', UNCACHED]],
  ['a write', '/servers/a', ['put', UNCACHED, '10.0.0.12:80']],
  ['a hash', '10.0.0.11:80', ['endpoint', 'hashkv']],
  ['a snapshot', '10.0.0.11:80', ['snapshot', 'save', 'SNAPSHOT']],
])('damage that %s meets stops the member with advice, and its files are kept', async (_, text, command) => {
  const { daemon, file } = await startRendering();
  await eventually(async () => expect((await fetch(`${daemon.url}/readyz/render`)).status).toBe(200));
  await damageText(daemon, text);
  const result = await daemon.confetctl(
    ...command.map((arg) => arg.replace('SNAPSHOT', join(daemon.cwd, 'saved.db'))),
  );
  expect(result.code).not.toBe(0);
  expect(await daemon.process.exited).toMatchObject({ code: 78 });
  expect(daemon.process.stderr).toMatch(ADVICE);

  await expect(daemon.restart()).rejects.toThrow(ADVICE);
  expect(await daemon.process.exited).toMatchObject({ code: 78 });
  expect(readFileSync(file, 'utf8')).toBe('10.0.0.11:80');
});

test('a read that meets damage fails as unavailable, so that its client turns to another member', async () => {
  const { daemon } = await startRendering();
  await eventually(async () => expect((await fetch(`${daemon.url}/readyz/render`)).status).toBe(200));
  await damageText(daemon, '10.0.0.11:80');
  const rpc = new Rpc(daemon.endpoint);
  const outcome = await rpc.outcome(KVService.range, range(UNCACHED));
  rpc.close();
  expect(outcome).toEqual({ code: GRPC_STATUS.unavailable, details: expect.stringMatching(ADVICE) });
});

test('a damaged page of a large database that a start reads at once ends each start with advice', async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  const rpc = new Rpc(daemon.endpoint);
  for (let at = 0; at < 5; at++) await rpc.outcome(KVService.put, put(`/large/${at}`, 'v'.repeat(1_000_000)));
  rpc.close();
  await daemon.stop();
  const bytes = readFileSync(databaseOf(daemon));
  const random = new Prng(SEED);
  // A row that every start reads at once. Everything after the header of its page is replaced.
  for (let at = bytes.indexOf('identity'); at !== -1; at = bytes.indexOf('identity')) {
    const page = at - (at % PAGE_BYTES);
    for (let byte = 8; byte < PAGE_BYTES; byte++) bytes[page + byte] = random.below(256);
  }
  writeFileSync(databaseOf(daemon), bytes);

  for (let start = 0; start < 2; start++) {
    await expect(daemon.restart()).rejects.toThrow(ADVICE);
    expect(await daemon.process.exited).toMatchObject({ code: 78 });
  }
});

test.each([
  ['a changed bit', (log: Buffer) => log.fill(log.readUInt8(100) ^ 1, 100, 101)],
  ['a truncation', (log: Buffer) => log.subarray(0, log.length / 2)],
])("after a kill, %s in SQLite's write-ahead log loses no write", async (_, damage) => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  await daemon.stop();
  await daemon.restart();
  const log = `${databaseOf(daemon)}-wal`;
  for (const value of ['first value', 'second value']) {
    await daemon.confetctl('put', value, value);
    await expect.poll(() => readFileSync(log).includes(value)).toBe(true);
  }
  await daemon.kill();
  // SQLite silently drops the batches from the damage on. The member's own log still has their entries.
  writeFileSync(log, damage(readFileSync(log)));
  await daemon.restart();
  expect(await daemon.confetctl('get', '--prefix', '', '--print-value-only')).toMatchObject({
    stdout: 'first value\nsecond value\n',
  });
});

test('files are blocked while the CORRUPT alarm is raised, also after a restart', async () => {
  const { daemon, file } = await startRendering();
  const readiness = async () => (await fetch(`${daemon.url}/readyz/render`)).text();
  const rpc = new Rpc(daemon.endpoint);
  const alarm = { action: AlarmRequest_AlarmAction.Activate, alarm: AlarmType.Corrupt, memberID: 1n };
  await rpc.outcome(MaintenanceService.alarm, AlarmRequest.fromPartial(alarm));
  rpc.close();
  await expect.poll(readiness).toContain(`${file}\tblocked\tSourceCorrupt`);
  expect((await daemon.confetctl('status', '--local')).stdout).toContain('the CORRUPT alarm is raised');
  expect(await daemon.confetctl('status')).toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/^error: .*all\s+members\s+are\s+blocked.*^BLOCKED/ms),
  });

  await daemon.stop();
  writeFileSync(file, 'not from the keys');
  const restarted = daemon.restart();
  await expect.poll(() => readiness().catch(() => '')).toContain(`${file}\tblocked\tSourceCorrupt`);
  expect(readFileSync(file, 'utf8')).toBe('not from the keys');

  await daemon.confetctl('alarm', 'disarm');
  await restarted;
  // The store has refused all reads since the start, so the edit is one of an outage, and stays.
  await expect.poll(readiness).toContain(`${file}\tblocked\tModified`);
  expect(readFileSync(file, 'utf8')).toBe('not from the keys');
  await daemon.confetctl('accept', file);
  await waitForFile(file, (text) => text === '10.0.0.11:80');
  await expect.poll(readiness).toBe('ok\n');
});

test(`after a bit of SQLite's own structures has changed, the answers are right or the error is clear (seed ${SEED})`, {
  timeout: NIGHTLY ? 900_000 : 120_000,
}, async () => {
  const daemon = await Daemon.start({ args: ['--no-render'] });
  const withRpc = async <T>(use: (rpc: Rpc) => Promise<T>): Promise<T> => {
    const rpc = new Rpc(daemon.endpoint);
    return await use(rpc).finally(() => rpc.close());
  };
  const writeKeys = (prefix: string, count: number) =>
    withRpc((rpc) =>
      Promise.all(
        Array.from({ length: count }, (_, at) =>
          rpc.outcome(KVService.put, put(`${prefix}${at % 150}`, 'v'.repeat(at % 50 === 0 ? 6_000 : at))),
        ),
      ),
    );
  const readKeys = () => daemon.confetctl('get', '--prefix', '/old/');
  await writeKeys('/old/', 200);
  const expected = (await readKeys()).stdout;
  expect(expected).toContain('/old/149');
  await daemon.stop();
  const intact = join(scratch(), 'data');
  cpSync(daemon.dataDir, intact, { recursive: true });

  const random = new Prng(SEED);
  for (let round = 0; round < (NIGHTLY ? 200 : 4); round++) {
    rmSync(daemon.dataDir, { recursive: true });
    cpSync(intact, daemon.dataDir, { recursive: true });
    const bytes = readFileSync(databaseOf(daemon));
    // A page begins with its header and the pointers to its rows. The first page describes the whole file.
    const at =
      round % 4 === 0
        ? random.below(160)
        : random.below(bytes.length / PAGE_BYTES) * PAGE_BYTES + random.below(48);
    bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << random.below(8)), at);
    writeFileSync(databaseOf(daemon), bytes);
    const hasStarted = await daemon.restart().then(
      () => true,
      () => false,
    );
    if (hasStarted) await writeKeys('/new/', 20);
    const answer = hasStarted ? await readKeys() : undefined;
    if (answer?.code === 0) expect(answer.stdout, `round ${round}`).toBe(expected);
    const { code } = await daemon.stop();
    if (answer?.code === 0 && code === 0) continue;
    // This may also follow a start: only a write meets damage in a page's list of free space.
    expect(code, `round ${round}`).toBe(78);
    expect(daemon.process.stderr, `round ${round}`).toMatch(ADVICE);
  }
});
