import { connect } from 'node:net';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { credentials, Client as GrpcClient } from '@grpc/grpc-js';
import { beforeAll, describe, expect, test } from 'vitest';
import { KVService, RangeRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { claimPort, Daemon, eventually, scratch, spawnConfetd } from '../../support/daemon.ts';

const PUT = '{"key":"L20=","value":"bQ=="}';
const REJECTED = /^HTTP\/1.1 421 .*--host-whitelist/s;
const SERVED = /^HTTP\/1.1 200 /;

/** Sends a request such as `GET /path` with exactly these headers, and returns the raw response. */
function sendRaw(
  port: number,
  line: string,
  headers: Readonly<Record<string, string>>,
  body = '',
): Promise<string> {
  const fields = Object.entries({ ...headers, 'Content-Length': body.length });
  const socket = connect(port, '127.0.0.1');
  socket.write(
    `${line} HTTP/1.0\r\n${fields.map(([name, value]) => `${name}: ${value}\r\n`).join('')}\r\n${body}`,
  );
  return text(socket);
}

let member: Daemon;

/** Starts a daemon that uses `member`, and returns its client port. */
async function start(...args: readonly string[]): Promise<number> {
  const port = await claimPort();
  const urls = ['--listen-client-urls', `http://127.0.0.1:${port}`];
  spawnConfetd([...urls, '--confdir', scratch(), ...args], { cwd: scratch() });
  await eventually(async () => expect((await fetch(`http://127.0.0.1:${port}/health`)).status).toBe(200), {
    timeoutMs: 60_000,
  });
  return port;
}

function startProxy(...args: readonly string[]): Promise<number> {
  return start('--proxy', 'on', '--initial-cluster', `a=http://127.0.0.1:${member.peerPort}`, ...args);
}

const ports = { member: 0, proxy: 0 };
beforeAll(async () => {
  member = await Daemon.start({ args: ['--no-render'] });
  ports.member = member.clientPort;
  ports.proxy = await startProxy();
});

describe.each(['member', 'proxy'] as const)('with default flags, on a %s', (kind) => {
  test('other web sites get no CORS header and change nothing', async () => {
    const headers = { Host: '127.0.0.1', Origin: 'http://other.test' };
    const read = await sendRaw(ports[kind], 'GET /v2/keys/?recursive=true', headers);
    const preflight = await sendRaw(ports[kind], 'OPTIONS /v3/kv/put', headers);
    const write = await sendRaw(ports[kind], 'POST /v3/kv/put', headers, PUT);
    expect(read).toMatch(SERVED);
    expect(write).toMatch(/^HTTP\/1.1 403 .*--cors/s);
    expect(read + preflight + write).not.toMatch(/access-control/i);
    expect((await member.confetctl('get', '/m')).stdout).toBe('');
  });

  test('a foreign Host is rejected, except for health and metrics', async () => {
    const rebound = { Host: 'other.test:2379', Origin: 'http://other.test:2379' };
    expect(await sendRaw(ports[kind], 'POST /v3/kv/put', rebound, PUT)).toMatch(REJECTED);
    for (const path of ['/v2/keys', '/ui', '/health/../v2/keys'])
      expect(await sendRaw(ports[kind], `GET ${path}`, rebound), path).toMatch(REJECTED);
    expect(await sendRaw(ports[kind], 'GET http://other.test/v2/keys', { Host: 'localhost' })).toMatch(
      REJECTED,
    );
    for (const path of ['/health', '/livez', '/readyz?verbose', '/metrics'])
      expect(await sendRaw(ports[kind], `GET ${path}`, rebound), path).toMatch(SERVED);
    expect((await member.confetctl('get', '/m')).stdout).toBe('');
  });

  test("addresses, names without a dot and the host's name are served, and gRPC with any name", async () => {
    for (const Host of ['10.1.2.3:2379', '[::1]:2379', 'etcd:2379', hostname().toUpperCase()]) {
      const headers = { Host, Origin: `http://${Host}` };
      expect(await sendRaw(ports[kind], 'POST /v3/kv/range', headers, '{"key":"YQ=="}'), Host).toMatch(
        SERVED,
      );
    }
    expect(await sendRaw(ports[kind], 'GET /version', {})).toMatch(SERVED);
    const client = new GrpcClient(`127.0.0.1:${ports[kind]}`, credentials.createInsecure(), {
      'grpc.default_authority': 'other.test',
    });
    const { path, requestSerialize, responseDeserialize } = KVService.range;
    const request = RangeRequest.fromPartial({ key: Buffer.from('a') });
    const error = await new Promise((done) =>
      client.makeUnaryRequest(path, requestSerialize, responseDeserialize, request, done),
    );
    client.close();
    expect(error).toBeNull();
  });
});

test('the peer port and a daemon without a member reject a foreign Host too', async () => {
  const renderer = await start('--backend', 'etcdv3', '--node', member.url, '--watch');
  for (const port of [member.peerPort, renderer])
    expect(await sendRaw(port, 'GET /members', { Host: 'other.test' })).toMatch(REJECTED);
});

test('an advertised name is served', async () => {
  const advertise = { client: 'http://store.example.com:2379', peer: 'http://localhost:2380' };
  const { clientPort } = await Daemon.start({ args: ['--no-render'], advertise });
  expect(await sendRaw(clientPort, 'GET /v2/keys', { Host: 'Store.example.com.:2379' })).toMatch(SERVED);
});

test('a proxy applies its own --cors and --host-whitelist', async () => {
  const port = await startProxy('--cors', 'http://app.test', '--host-whitelist', 'proxy.test');
  const headers = { Host: 'proxy.test', Origin: 'http://app.test' };
  const response = await sendRaw(port, 'POST /v3/kv/range', headers, '{"key":"YQ=="}');
  expect(response).toMatch(/^HTTP\/1.1 200 .*Access-Control-Allow-Origin: http:\/\/app.test\r\n/s);
  expect(await sendRaw(port, 'GET /v2/keys', { Host: 'localhost' })).toMatch(REJECTED);
});
