import { once } from 'node:events';
import { connect } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { Prng } from '../../../src/store/raft/prng.ts';
import { CLUSTER_TEST_TIMEOUT_MS, Cluster } from '../../support/cluster.ts';
import type { ClusterMember } from '../../support/cluster-member.ts';
import { verify } from './verify.ts';
import { Workload } from './workload.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** Encodes an HTTP/2 frame. */
function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
}

function randomBytes(random: Prng, length: number): Buffer {
  return Buffer.from(Array.from({ length }, () => random.below(256)));
}

/** The kinds of malformed input that any reachable port eventually receives. */
function malformedInputs(random: Prng): Buffer[] {
  const settings = frame(4, 0, 0, Buffer.alloc(0));
  // :method POST, :scheme http, :path, content-type: literals without indexing.
  const literal = (name: string, value: string): Buffer =>
    Buffer.concat([
      Buffer.from([0, name.length]),
      Buffer.from(name),
      Buffer.from([value.length]),
      Buffer.from(value),
    ]);
  const call = (path: string): Buffer =>
    frame(
      1,
      4,
      1,
      Buffer.concat([
        literal(':method', 'POST'),
        literal(':scheme', 'http'),
        literal(':path', path),
        literal(':authority', 'x'),
        literal('content-type', 'application/grpc'),
        literal('te', 'trailers'),
      ]),
    );
  const grpc = (length: number, body: Buffer): Buffer => {
    const head = Buffer.alloc(5);
    head.writeUInt32BE(length, 1);
    return Buffer.concat([head, body]);
  };
  const message = randomBytes(random, 300);
  return [
    randomBytes(random, 5_000),
    Buffer.from('GET / HTTP/1.1\r\nHost: x\r\n\r\n'),
    Buffer.from(`POST /raft HTTP/1.1\r\nHost: x\r\nContent-Length: 300\r\n\r\n${message.toString('latin1')}`),
    Buffer.concat([PREFACE, randomBytes(random, 2_000)]),
    Buffer.concat([PREFACE, settings, frame(0, 0, 77, message)]),
    ...['Messages', 'InstallSnapshot', 'Call', 'Nonsense'].flatMap((method) => [
      Buffer.concat([PREFACE, settings, call(`/peerpb.Peer/${method}`), frame(0, 0, 1, grpc(300, message))]),
      // A message whose length prefix claims 4 GiB.
      Buffer.concat([
        PREFACE,
        settings,
        call(`/peerpb.Peer/${method}`),
        frame(0, 0, 1, grpc(2 ** 32 - 1, message)),
      ]),
    ]),
    // The start of a TLS handshake.
    Buffer.concat([Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00]), randomBytes(random, 512)]),
  ];
}

describe('malformed traffic on the peer port', { timeout: CLUSTER_TEST_TIMEOUT_MS }, () => {
  let cluster: Cluster;
  afterEach(() => cluster?.close());

  test('causes no election and no crash', async () => {
    cluster = await Cluster.start();
    const workload = await new Workload(cluster).start();
    const leader = await cluster.leader();
    const { raftTerm } = await leader.status();
    const random = new Prng(11);
    for (const member of cluster.members) {
      await Promise.all(malformedInputs(random).map((bytes) => send(member, bytes)));
    }
    await workload.writes(200);
    expect(await cluster.waitForStableLeader()).toBe(leader);
    expect((await leader.status()).raftTerm).toBe(raftTerm);
    expect(cluster.members.map(({ running }) => running)).toEqual([true, true, true]);
    for (const member of cluster.members)
      expect(member.process?.output).not.toMatch(/^\s+at .*:\d+:\d+\)?$/m);
    await workload.stop();
    await verify('garbage on the peer ports', cluster, workload);
  });
});

/** Sends the bytes, and waits until the server closes the connection or it has been idle for 300 ms. */
async function send(member: ClusterMember, bytes: Buffer): Promise<void> {
  const socket = connect(member.peerPort, '127.0.0.1');
  socket.on('error', () => {});
  const closed = once(socket, 'close').catch(() => {});
  socket.setTimeout(300, () => socket.destroy());
  socket.on('data', () => {});
  socket.write(bytes);
  await closed;
}
