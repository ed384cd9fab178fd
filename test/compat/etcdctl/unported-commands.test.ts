import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { RangeResponse } from '../../../src/proto/generated/etcd_rpc.ts';
import { eventually } from '../../support/daemon.ts';
import { peer } from '../../support/peers.ts';
import { etcdctl, output, type Server, spawnEtcdctl, startServer } from '../etcd/servers.ts';

describe.skipIf(peer('etcdctl') === undefined)(
  'commands that only stock etcdctl has',
  { timeout: 300_000 },
  () => {
    let server: Server & { stop(): Promise<void> };
    beforeAll(async () => {
      // `check datascale` ends by deleting 10,000 keys in one request, which may take 5 s and two election timeouts.
      server = await startServer('confetd', '--election-timeout=50000');
    });
    afterAll(() => server?.stop());

    test('-w protobuf', async () => {
      await output(server, 'put', 'encoded', 'value');
      const { stdout } = await promisify(execFile)(
        peer('etcdctl') ?? '',
        ['--endpoints', server.endpoint, 'get', 'encoded', '-w', 'protobuf'],
        { encoding: 'buffer' },
      );
      expect(RangeResponse.decode(stdout).kvs.map(({ key, value }) => [String(key), String(value)])).toEqual([
        ['encoded', 'value'],
      ]);
    });

    test('make-mirror copies the keys, and then their changes', async () => {
      const destination = await startServer('confetd');
      onTestFinished(() => destination.stop());
      const mirrored = (expected: string) =>
        eventually(async () => expect(await output(destination, 'get', '--prefix', '')).toBe(expected));
      await output(server, 'put', '/app/a', '1');
      const mirror = spawnEtcdctl(server, 'make-mirror', '--prefix=/app/', destination.endpoint);
      await mirrored('/app/a\n1\n');
      await output(server, 'put', '/app/b', '2');
      await output(server, 'del', '/app/a');
      await mirrored('/app/b\n2\n');
      await mirror.end('SIGTERM');
    });

    test.for(['validate 3.5', 'enable 3.5', 'cancel'])(
      'downgrade %s is unsupported',
      async (words, { skip }) => {
        const { code, stderr } = await etcdctl(server, ['downgrade', ...words.split(' ')]);
        skip(stderr.includes('unknown command'), 'etcdctl has the command since 3.6');
        expect(code).toBe(1);
        expect(stderr).toContain('code = Unimplemented desc = confetd: downgrade is unsupported');
      },
    );

    test('check datascale', async () => {
      const args = ['--keepalive-timeout=1h', 'check', 'datascale'];
      const result = await etcdctl(server, args, { timeoutMs: 240_000 });
      expect(result, result.stderr.slice(-1_000)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('PASS: Approximate system memory used'),
      });
    });

    test('check perf', async () => {
      const check = spawnEtcdctl(server, 'check', 'perf', '--prefix=/perf/');
      await eventually(async () =>
        expect(await output(server, 'get', '--prefix', '/perf/', '--limit=1', '--keys-only')).not.toBe(''),
      );
      // A full run takes a minute. Whether it passes depends on the machine's load, so only the report is checked.
      await check.end('SIGINT');
      expect(check.output).toMatch(/Throughput (is|too low:) \d+ writes\/s/);
      expect(check.output).not.toContain('too many errors');
    });
  },
);
