import { expect, test } from 'vitest';
import { nodeDns } from '../../../src/lib/net/dns.ts';
import { confetctl, RunningCommand } from '../../support/confetctl.ts';
import { REPEATED_FLAG } from '../../support/messages.ts';
import { event, serveV2 } from './confetctl/etcdctl-v2/fake-server.ts';

test('a flag that is given twice, or that contradicts its variable, gets a warning', async () => {
  const env = { ETCDCTL_ENDPOINTS: 'a:1' };
  const argv = ['version', '--endpoints', 'b:1', '-w', 'json', '--write-out', 'simple'];
  const { exitCode, stderr } = await confetctl(argv, '', env);
  expect(exitCode).toBe(0);
  expect(stderr).toContain(`warning: --write-out ${REPEATED_FLAG}`);
  expect(stderr).toContain('warning: ETCDCTL_ENDPOINTS is ignored, because --endpoints');
});

test("so it does in API 2, also if it is the command's own", async () => {
  const server = await serveV2((_request, response) => response.end(event('set', { value: 'v' })));
  const argv = ['set', 'k', 'v', '--ttl', '1', '--ttl', '2', '-C', server.url];
  const { stderr } = await confetctl(argv, '', { ETCDCTL_PEERS: 'a:1' });
  expect(server.requests).toEqual(['PUT /v2/keys/k ttl=2&value=v']);
  expect(stderr).toContain(`warning: --ttl ${REPEATED_FLAG}`);
  expect(stderr).toContain('warning: ETCDCTL_PEERS is ignored, because --endpoints');
});

test.each(['version', 'ls'])('%s says that --discovery-srv replaces the endpoints', async (command) => {
  const dns = { ...nodeDns, srv: async () => [{ host: '127.0.0.1', port: 1 }] };
  const argv = [command, '--endpoints', 'a:1', '--discovery-srv', 'example.com'];
  expect((await new RunningCommand(argv, {}, { dns }).result).stderr).toContain(
    '--endpoints is ignored, because --discovery-srv',
  );
});

test('a request on standard input is refused if it has a flag twice', async () => {
  const stdin = '\nget a --rev 1 --rev 2\n\n\n';
  const { exitCode, stderr } = await confetctl(['txn', '--endpoints', '127.0.0.1:1'], stdin);
  expect([exitCode, stderr]).toEqual([1, expect.stringContaining(`--rev ${REPEATED_FLAG}`)]);
});
