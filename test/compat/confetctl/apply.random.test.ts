import { join } from 'node:path';
import * as fc from 'fast-check';
import { afterAll, beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Client } from '../../../src/client/client.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import type { RangeResponse, TxnResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import { anyText } from '../../support/any-text.ts';
import { confetctl, RunningCommand } from '../../support/confetctl.ts';
import { scratch, writeFiles } from '../../support/daemon.ts';
import { type RealEtcd, startEtcd, startEtcdProgram } from '../../support/etcd.ts';
import {
  CONCURRENT_CHANGE,
  DUPLICATE_IN_LINE,
  NO_RENDERER,
  VALUE_AND_CHILDREN,
} from '../../support/messages.ts';
import { etcdWithV2, peers } from '../../support/peers.ts';

const ALL = { key: Buffer.of(0), rangeEnd: Buffer.of(0) };

describe.skipIf(!peers('etcd'))('export and apply against a real etcd', () => {
  let etcd: RealEtcd;
  let client: Client;
  beforeAll(async () => {
    etcd = await startEtcd();
    client = new Client({ endpoints: [etcd.endpoint], clock: new NodeClock(), random: new NodeRandom() });
  });
  afterAll(() => {
    client.close();
    return etcd.stop();
  });
  beforeEach(async () => {
    await client.deleteRange(ALL);
  });

  async function ctl(args: readonly string[], input: string | Buffer = '') {
    const run = await confetctl([`--endpoints=${etcd.endpoint}`, ...args], input);
    return { ...run, stdout: Buffer.from(run.stdout, 'latin1').toString() };
  }
  const apply = (input: string, ...flags: readonly string[]) => ctl(['apply', '-', ...flags], input);
  async function put(keys: Readonly<Record<string, string>>, lease = 0n): Promise<void> {
    for (const [key, value] of Object.entries(keys))
      await client.put({ key: Buffer.from(key), value: Buffer.from(value), lease });
  }
  const newLease = async () => (await client.leaseGrant({ TTL: 600 })).ID;
  const stored = async (encoding: BufferEncoding = 'utf8') =>
    Object.fromEntries(
      (await client.range(ALL)).kvs.map(({ key, value }) => [
        key.toString(encoding),
        value.toString(encoding),
      ]),
    );
  const manyKeys = (count: number, value = 'v') =>
    JSON.stringify({ app: Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value])) });

  test('export prints a path, without leased keys and without those of confetd', async () => {
    await put({ '/app/port': '80', '/apple': 'x', '/_confetd/hosts/a': '{}' });
    await put({ '/app/up': '1' }, await newLease());
    expect(await ctl(['export', '/app'])).toEqual({
      exitCode: 0,
      stdout: 'app:\n  port: 80\n',
      stderr: 'skipped 1 leased key\n',
    });
    expect(JSON.parse((await ctl(['export', '-w', 'json'])).stdout)).toEqual({
      app: { port: '80' },
      apple: 'x',
    });
    await put({ '/app': 'root' });
    expect((await ctl(['export', '/app'])).stderr).toContain(
      `written in the flat form, because the key "/app" ${VALUE_AND_CHILDREN}\n`,
    );
  });

  test('apply takes directories and several files, and a dry run can say whether the store differs', async () => {
    const directory = scratch();
    writeFiles(directory, {
      'keys/a.yaml': 'a: 1\nc: 1',
      'keys/sub/b.json': '{"b": 2}',
      'c.yaml': 'c: 3',
      'empty/.hidden': '',
    });
    const args = ['apply', join(directory, 'keys'), join(directory, 'c.yaml')];
    const compare = async () => (await ctl([...args, '--dry-run', '--exit-code'])).exitCode;
    expect([await compare(), await stored()]).toEqual([6, {}]);
    await ctl(args);
    expect([await compare(), await stored()]).toEqual([0, { '/a': '1', '/b': '2', '/c': '3' }]);
    expect(await ctl(['apply', join(directory, 'empty'), '--prefix=/', '--prune'])).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining('has no files'),
    });
  });

  test('export followed by apply changes nothing, and restores any keys and bytes', async () => {
    const bytes = fc.oneof(fc.uint8Array({ maxLength: 4 }), anyText(4)).map((data) => Buffer.from(data));
    const path = anyText(3).map((name) => Buffer.from(`/d/${name}`));
    const pairs = (key: fc.Arbitrary<Buffer>) =>
      fc.array(fc.tuple(key, bytes), { minLength: 1, maxLength: 3 });
    const keySets = fc.oneof(pairs(path), pairs(bytes.filter(({ length }) => length > 0)));
    const property = fc.property(keySets, fc.constantFrom('simple', 'json'), async (keys, format) => {
      await client.deleteRange(ALL);
      for (const [key, value] of keys) await client.put({ key, value });
      const [before, revision] = [await stored('hex'), await client.newestRevision()];
      const file = (await ctl(['export', '-w', format])).stdout;
      expect((await apply(file)).stdout).toMatch(/^nothing to do/);
      expect(await client.newestRevision()).toBe(revision);
      await client.deleteRange(ALL);
      await apply(file);
      expect(await stored('hex')).toEqual(before);
    });
    await fc.assert(property, { numRuns: 25 });
  });

  test('apply shows the changes, says that etcd checks nothing, and writes one revision', async () => {
    await put({ '/app/a': '1', '/app/b': '1', '/app/old': '1', '/apple': '1' });
    await put({ '/app/up': '1' }, await newLease());
    const [before, revision] = [await stored(), await client.newestRevision()];
    const args = ['app: {a: 1, b: 2, c: 3}', '--prefix=/app', '--prune'] as const;
    const review =
      '~ /app/b  "1" → "2"\n+ /app/c  "3"\n- /app/old  "1"\n\n' +
      `nothing was checked: ${NO_RENDERER}; to check them, use the endpoint of a host that does: a member, or a host with --proxy on\n`;
    const counts = '1 added, 1 changed, 1 deleted, 1 unchanged\n';
    expect((await apply(...args, '--dry-run')).stdout).toBe(
      `${review}dry run, nothing was written: ${counts}`,
    );
    expect(await stored()).toEqual(before);
    expect(await apply(...args)).toEqual({
      exitCode: 0,
      stdout: `${review}revision ${revision + 1}: ${counts}`,
      stderr: '',
    });
    expect(await stored()).toEqual({
      '/app/a': '1',
      '/app/b': '2',
      '/app/c': '3',
      '/app/up': '1',
      '/apple': '1',
    });
  });

  test('an item that has left a list is deleted without --prune', async () => {
    await apply('shop: {allow: [a, b, c]}');
    expect(await apply('shop: {allow: [a, b]}', '--dry-run', '--exit-code')).toMatchObject({
      exitCode: 6,
      stdout: expect.stringMatching(/^- \/shop\/allow\/2 {2}"c"\n.* 1 deleted, 2 unchanged\n$/s),
    });
    await apply('shop: {allow: [a, b]}');
    expect(await stored()).toEqual({ '/shop/allow/0': 'a', '/shop/allow/1': 'b' });
  });

  test.each([
    [JSON.stringify({ l: Array.from({ length: 200 }, String) }), '{"l": []}', {}],
    ['l: [[a, b], [c]]', 'l: [[c]]', { '/l/0/0': 'c' }],
    ['l: [{name: a, allow: [x]}, {name: b}]', 'l: [{name: b}]', { '/l/0/name': 'b' }],
    ['l: [a, b]', 'l: [{name: a}]', { '/l/0/name': 'a' }],
    ['l: [a, b]', 'l: {0: a}', { '/l/0': 'a', '/l/1': 'b' }],
    ['l: {0: a, 01: b, 1x: c, 2: d}', 'l: []', { '/l/01': 'b', '/l/1x': 'c', '/l/2': 'd' }],
  ])(
    'a list replaces the consecutively numbered items, and nothing else: %#',
    async (first, second, keys) => {
      await apply(first);
      expect(await apply(second)).toMatchObject({ exitCode: 0 });
      expect(await stored()).toEqual(keys);
    },
  );

  test("a leased item stays, and doesn't end the list", async () => {
    await put({ '/l/0': 'a', '/l/2': 'c' });
    await put({ '/l/1': 'b' }, await newLease());
    expect((await apply('l: []')).stdout).toMatch(/2 deleted, 0 unchanged\n$/);
    expect(await stored()).toEqual({ '/l/1': 'b' });
  });

  test.each([
    ['app: {a: new}', [], ['/app/a']],
    ['app: [new]', [], ['/app/0', '/app/1']],
    ['app: {a: new}', ['--prefix=/app', '--prune'], ['/app/0', '/app/1', '/app/7', '/app/a', '/app/b']],
  ])('%j with %j downloads only the values of keys that it names or deletes', async (text, flags, keys) => {
    await put({ '/app/0': 'v', '/app/1': 'v', '/app/7': 'v', '/app/a': 'v', '/app/b': 'v' });
    await put({ '/app/alive': 'v' }, await newLease());
    const [range, txn] = [vi.spyOn(Client.prototype, 'range'), vi.spyOn(Client.prototype, 'txn')];
    onTestFinished(() => {
      for (const spy of [range, txn]) spy.mockRestore();
    });
    expect((await apply(text, ...flags)).stdout).toMatch(/ unchanged\n$/);
    const pages = [
      ...range.mock.settledResults.map(({ value }) => value as RangeResponse),
      ...txn.mock.settledResults
        .flatMap(({ value }) => (value as TxnResponse).responses)
        .flatMap(({ response }) => (response?.$case === 'responseRange' ? response.value : [])),
    ];
    const downloaded = pages.flatMap(({ kvs }) => kvs).filter(({ value }) => value.length > 0);
    expect(downloaded.map(({ key }) => key.toString()).sort()).toEqual(keys);
  });

  test('--prune never deletes the keys of confetd', async () => {
    await put({ '/_confetd/hosts/a': '{}', '/a': '1' });
    await apply('{}', '--prefix=/', '--prune');
    expect(await stored()).toEqual({ '/_confetd/hosts/a': '{}' });
  });

  test('a leased key is not overwritten', async () => {
    await put({ '/app/up': '1' }, await newLease());
    expect((await apply('app: {up: 2, a: 1}')).stderr).toContain(
      'a leased key would be overwritten ("/app/up")',
    );
    expect((await ctl(['put', '--check', '/app/up', '2'])).stderr).toContain(
      'keep its lease with --ignore-lease',
    );
    expect(await stored()).toEqual({ '/app/up': '1' });
  });

  test("put --check writes nothing, because etcd can't run a check", async () => {
    expect(await ctl(['put', '--check', '/app/a', '1'])).toMatchObject({ exitCode: 1 });
    expect(await stored()).toEqual({});
  });

  const PRUNE = ['apply', '-', '--prefix=/app', '--prune'];
  test.each([
    ['a key that it changes', '/app/a', ['apply', '-']],
    ['a key that it creates', '/app/new', ['apply', '-']],
    ['a key that already had its value', '/app/same', ['apply', '-']],
    ['such a key, if not all fit into the transaction', '/app/same', ['apply', '-', '--max-txn-ops=2']],
    ['a new item of a list', '/app/list/0', ['apply', '-']],
    ['a key that it prunes', '/app/old', PRUNE],
    ['a new key under the pruned prefix', '/app/other', PRUNE],
  ])('nothing is written after a concurrent write to %s', async (_name, key, args) => {
    const before = { '/app/a': '1', '/app/old': '1', '/app/same': '1' };
    await put(before);
    // The command waits for its output to be written, which is after it has read the keys.
    const stdout = async (output: string | Buffer) => {
      if (output.includes('nothing was checked')) await put({ [key]: 'theirs' });
    };
    const command = new RunningCommand([`--endpoints=${etcd.endpoint}`, ...args], {}, { stdout });
    command.write('app: {a: 2, new: 1, same: 1, list: []}');
    command.end();
    expect(await command.result).toMatchObject({
      exitCode: 1,
      stderr: expect.stringContaining(CONCURRENT_CHANGE),
    });
    expect(await stored()).toEqual({ ...before, [key]: 'theirs' });
  });

  test.each([
    ['all', 'app: {a: 2, b: 2}', 0],
    ['a part', 'app: {a: 2, b: 1, old: 1}', 1],
  ])('apply goes on if %s of its change was written meanwhile', async (_name, theirs, writes) => {
    await put({ '/app/a': '1', '/app/b': '1', '/app/old': '1' });
    let printed = '';
    const stdout = async (output: string | Buffer) => {
      if (output.includes('nothing was checked')) await ctl(PRUNE, theirs);
      printed += output;
    };
    const revision = async () => (await client.range(ALL)).header?.revision ?? 0;
    const before = await revision();
    const command = new RunningCommand([`--endpoints=${etcd.endpoint}`, ...PRUNE], {}, { stdout });
    command.write('app: {a: 2, b: 2}');
    command.end();
    expect(await command.result).toMatchObject({ exitCode: 0 });
    expect(printed).toContain(writes === 0 ? 'nothing to do: 2 keys' : '1 changed, 1 deleted, 1 unchanged');
    expect([await stored(), await revision()]).toEqual([
      { '/app/a': '2', '/app/b': '2' },
      before + 1 + writes,
    ]);
  });

  test('batches that stop halfway print a command that undoes them, on the same cluster', async () => {
    await put({ '/app/k0': 'old' });
    const stderr = async (output: string | Buffer) => {
      if (output.includes('not atomic')) await put({ '/app/k2': 'theirs' });
      errors += output;
    };
    let errors = '';
    const args = [`--endpoints=${etcd.endpoint}`, 'apply', '-', '--batches', '--max-txn-ops=2'];
    const command = new RunningCommand(args, {}, { stderr });
    command.write(manyKeys(3));
    command.end();
    expect((await command.result).exitCode).toBe(1);
    expect(await stored()).toEqual({ '/app/k0': 'v', '/app/k1': 'v', '/app/k2': 'theirs' });
    const undo = /^ +confetctl (.*)$/m.exec(errors)?.[1] ?? '';
    expect(await confetctl(undo.split(' '))).toMatchObject({ exitCode: 0 });
    expect(await stored()).toEqual({ '/app/k0': 'old', '/app/k2': 'theirs' });
  });

  test('what exceeds a transaction needs --batches', async () => {
    expect((await apply(manyKeys(4_097))).stderr).toMatch(
      /^Error: applying 4097 changes .* at most 4096 changes \(with --max-txn-ops 128\) and 1.6 MB \(--max-request-bytes\).*--batches/,
    );
    expect((await apply(manyKeys(2, 'v'.repeat(800_000)))).stderr).toContain('2 changes takes up to 1.6 MB');
    expect((await apply(manyKeys(1, 'v'.repeat(1_600_000)), '--batches')).stderr).toContain(
      'the value of "/app/k0" exceeds',
    );
    expect((await apply(manyKeys(129), '--max-txn-ops=200')).stderr).toContain(
      "set --max-txn-ops to the server's limit",
    );
    expect(await stored()).toEqual({});

    const { stdout, stderr } = await apply(
      manyKeys(4_100),
      '--batches',
      '--prefix=/app',
      '--prune',
      '-w',
      'json',
    );
    expect(stderr).toBe(
      'warning: 33 transactions are not atomic: hosts may render the states between them\n',
    );
    expect(JSON.parse(stdout).revisions).toHaveLength(33);
    expect(JSON.parse((await ctl(['export', '-w', 'json'])).stdout)).toEqual(JSON.parse(manyKeys(4_100)));
    expect((await apply(manyKeys(2, 'v'.repeat(800_000)), '--batches', '--dry-run')).stdout).toContain(
      'nothing was checked: the changes have 1.6 MB, and a check is one request',
    );
    // Only the changes count towards the limit.
    expect((await apply(manyKeys(4_101))).stdout).toContain('1 added, 0 changed, 0 deleted, 4100 unchanged');
  });

  test.each([
    ['app:\n  a: 1\n  a: 2\n', `:3:3: "a" ${DUPLICATE_IN_LINE} 2`],
    ['app: 1\napp/a: 2\n', `: the key "/app" ${VALUE_AND_CHILDREN}`],
    ['# nothing\n', ' has no values'],
    ['other: 1\n', ': the key "/other" is not under --prefix /app'],
    ['_confetd: {a: 1}\n', ': the key "/_confetd/a" is reserved'],
  ])('the file %j is refused', async (text, message) => {
    await put({ '/app/old': '1' });
    const directory = scratch();
    writeFiles(directory, { 'keys.yaml': text });
    const path = join(directory, 'keys.yaml');
    const { exitCode, stderr } = await ctl(['apply', path, '--prefix=/app', '--prune']);
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining(`Error: ${path}${message}`)]);
    expect(await stored()).toEqual({ '/app/old': '1' });
  });

  test('an endless file is refused', async () => {
    expect((await ctl(['apply', '/dev/zero'])).stderr).toMatch(/^Error: \/dev\/zero: larger than \d+ MiB/);
  });
});

const oldEtcd = etcdWithV2();

test.skipIf(oldEtcd === undefined)(
  'ETCDCTL_API=2 exports the v2 keys of an etcd, except those that expire',
  async ({ onTestFinished }) => {
    const etcd = await startEtcdProgram(oldEtcd ?? '', '--enable-v2');
    onTestFinished(() => etcd.stop());
    const v2 = (...args: readonly string[]) =>
      confetctl([`--endpoints=${etcd.endpoint}`, ...args], '', { ETCDCTL_API: '2' });
    await v2('set', '/web/b', 'yes');
    await v2('set', '/web/a/empty', '');
    await v2('set', '/web/up', '1', '--ttl=600');
    await v2('mkdir', '/web/session', '--ttl=600');
    await v2('set', '/web/session/id', '1');
    expect(await v2('export')).toEqual({
      exitCode: 0,
      stdout: 'web:\n  a:\n    empty: ""\n  b: "yes"\n',
      stderr: 'skipped 2 keys with a TTL\n',
    });
    expect((await confetctl([`--endpoints=${etcd.endpoint}`, 'export'])).stderr).toContain(
      'set ETCDCTL_API=2',
    );
  },
);
