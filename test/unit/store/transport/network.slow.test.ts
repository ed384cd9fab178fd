import net, { type Socket } from 'node:net';
import { assert, describe, expect, onTestFinished, test } from 'vitest';
import { enumName } from '../../../../src/proto/enum-name.ts';
import { HandshakeResult } from '../../../../src/proto/generated/peer.ts';
import { type Message, MessageType } from '../../../../src/proto/generated/raft.ts';
import { eventually } from '../../../support/daemon.ts';
import { NO_RESPONSE } from '../../../support/messages.ts';
import { append, createHello, message, PeerNode, Port } from './harness.ts';
import { pair, start } from './nodes.ts';

/** Summarizes messages, so that they can be compared without their payloads. */
function indexes(messages: readonly Message[]): string[] {
  return messages.map(({ type, index, commit }) => `${enumName(MessageType, type)} ${index} ${commit}`);
}

describe('messages between members', () => {
  test('arrive unchanged and in order, batched if they are sent together', async () => {
    const [one, two] = await pair();
    const sent = Array.from({ length: 50 }, (_, at) => append(1n, 2n, at + 1, 100));
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    for (const message of sent) one.transport.send([message]);
    await two.host.until(() => two.host.received.length === 50);
    expect(two.host.received).toEqual(sent);
    expect(two.host.batches).toEqual([50]);
  });

  test('are sent asynchronously, or immediately on flush()', async () => {
    const [one] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const counts = one.network.traffic.forPeer(2n);
    const before = counts.sentBytes;
    one.transport.send([append(1n, 2n, 1, 100)]);
    expect(counts.sentBytes).toBe(before);
    one.transport.flush();
    expect(counts.sentBytes).toBeGreaterThan(before + 100);
  });

  test('are split into batches of bounded size', async () => {
    const [one, two] = await pair({ limits: { batchBytes: 100_000 } });
    const sent = Array.from({ length: 30 }, (_, at) => append(1n, 2n, at + 1, 40_000));
    one.transport.send(sent.slice(0, 10));
    await two.host.until(() => two.host.received.length === 10);
    one.transport.send(sent.slice(10));
    await two.host.until(() => two.host.received.length === 30);
    expect(indexes(two.host.received)).toEqual(indexes(sent));
    expect(Math.max(...two.host.batches)).toBe(2);
  });

  test('are queued until there is a connection', async () => {
    const one = await start(1n);
    const two = await start(2n);
    one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
    one.transport.send([message(1n, 2n, { type: MessageType.VOTE })]);
    await two.host.until(() => two.host.received.length === 1);
    expect(two.host.received[0]?.type).toBe(MessageType.VOTE);
  });

  test('overtake entries if they are urgent, and keep their own order', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const heartbeats = [1, 2].map((commit) => message(1n, 2n, { type: MessageType.HEARTBEAT, commit }));
    const appends = [1, 2, 3].map((index) => append(1n, 2n, index, 2_000_000));
    one.transport.send([...appends, ...heartbeats]);
    await two.host.until(() => two.host.received.length === 5);
    expect(indexes(two.host.received)).toEqual(indexes([...heartbeats, ...appends]));
  });

  test('resume when the peer comes back, after it was reported unreachable', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const since = one.transport.activeSince(2n) as number;
    await two.port.close();
    await one.host.until(() => one.host.unreachables.includes(2n));
    expect(one.transport.activeSince(2n)).toBeUndefined();
    await two.reopen();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    expect(one.transport.activeSince(2n)).toBeGreaterThan(since);
    one.transport.send([append(1n, 2n, 7, 10)]);
    await two.host.until(() => two.host.received.length === 1);
  });

  test('use the one peer URL of several that is reachable', async () => {
    const one = await start(1n);
    const two = await start(2n);
    const closedPort = await Port.open(() => {});
    await closedPort.close();
    one.transport.setPeers([{ id: 2n, peerUrls: [closedPort.url, 'ftp://nonsense', two.port.url] }]);
    one.transport.send([]);
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
  });

  test('follow a member to another URL', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const moved = await start(2n);
    one.transport.setPeers([{ id: 2n, peerUrls: [moved.port.url] }]);
    await eventually(() => assert(two.port.connections === 0 || moved.port.connections > 0));
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined && moved.port.connections > 0));
    one.transport.send([append(1n, 2n, 1, 10)]);
    await moved.host.until(() => moved.host.received.length === 1);
  });

  test('reach a member at its last known URL if a replayed log configures an old one', async () => {
    const [one, two] = await pair();
    await eventually(() =>
      assert([one.transport.activeSince(2n), two.transport.activeSince(1n)].every(Boolean)),
    );
    const closedPort = await Port.open(() => {});
    await closedPort.close();
    const sinceMs = one.transport.activeSince(2n) ?? 0;
    one.transport.setPeers([{ id: 2n, peerUrls: [closedPort.url] }]);
    await eventually(() => assert((one.transport.activeSince(2n) ?? 0) > sinceMs));
  });

  test('reach a member that is known only from its hello', async () => {
    const one = await start(1n);
    const two = await start(2n);
    one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
    one.transport.send([append(1n, 2n, 1, 10)]);
    await two.host.until(() => two.host.received.length === 1);
    two.transport.send([message(2n, 1n, { type: MessageType.APP_RESP })]);
    await one.host.until(() => one.host.received.length === 1);
    // A configuration without the peer doesn't close the link, but the peer's disconnecting does.
    two.transport.setPeers([]);
    expect(two.transport.activeSince(1n)).toBeDefined();
    one.transport.setPeers([]);
    await eventually(() => assert(two.transport.activeSince(1n) === undefined && one.port.connections === 0));
  });

  test('go to a limited number of members that are not in the configuration', async () => {
    const known = await start(9n, { limits: { maxUnlistedPeers: 2 } });
    const others = await Promise.all([1n, 2n, 3n, 4n].map((id) => start(id)));
    for (const other of others) other.transport.setPeers([{ id: 9n, peerUrls: [known.port.url] }]);
    await eventually(() => assert(others.every((other) => other.transport.activeSince(9n) !== undefined)));
    const reached = others.filter(({ id }) => known.transport.activeSince(id) !== undefined);
    await eventually(() => assert(others.filter((other) => other.port.connections > 0).length === 2));
    expect(reached.length).toBeLessThanOrEqual(2);
  });

  test('are dropped for a removed peer', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    two.transport.setPeers([]);
    one.transport.setPeers([]);
    expect(one.transport.activeSince(2n)).toBeUndefined();
    await eventually(() => assert(two.port.connections === 0));
    one.transport.send([append(1n, 2n, 1, 10)]);
    expect(two.host.received).toEqual([]);
  });
});

describe('a direct connection', () => {
  test('carries the messages; calls go over HTTP/2', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    expect(two.port.connections).toBe(2);
  });

  test('is replaced when it is lost, after the peer was reported unreachable', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    two.port.cutLast();
    await one.host.until(() => one.host.unreachables.includes(2n));
    one.transport.send([append(1n, 2n, 7, 10)]);
    await two.host.until(() => two.host.received.length === 1);
  });

  test('is replaced when it is silent, although HTTP/2 works', async () => {
    const [one, two] = await pair({ limits: { closeAfterMs: 600 } });
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    // Twenty pings of five bytes take longer than the silence that is tolerated.
    await eventually(() => assert(two.network.traffic.forPeer(1n).receivedBytes >= 100));
    expect(one.host.unreachables).toEqual([]);
    two.port.silenceLast();
    await one.host.until(() => one.host.unreachables.includes(2n));
    one.transport.send([append(1n, 2n, 7, 10)]);
    await two.host.until(() => two.host.received.length === 1);
  });

  test('is optional: if only HTTP/2 gets through, the gRPC stream carries the messages', async () => {
    const [one, two] = await pair({ http2Only: true });
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined && two.port.connections === 1));
    one.transport.send([append(1n, 2n, 7, 10)]);
    await two.host.until(() => two.host.received.length === 1);
  });
});

describe('a peer that does not read', () => {
  test('does not delay other peers, is limited by its queue, and is reported', async () => {
    const [one, two] = await pair({ limits: { unconnectedBytes: 1_000_000, handshakeMs: 60_000 } });
    const dead = await Port.open((socket) => socket.pause());
    onTestFinished(() => dead.close());
    one.transport.setPeers([
      { id: 2n, peerUrls: [two.port.url] },
      { id: 3n, peerUrls: [dead.url] },
    ]);
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    for (let index = 1; index <= 50; index++) {
      one.transport.send([append(1n, 3n, index, 100_000), append(1n, 2n, index, 100_000)]);
    }
    await two.host.until(() => two.host.received.length === 50);
    expect(one.host.unreachables).toEqual([3n]);
  });

  test('is detected by the keepalive after it has connected, and its queue is bounded', async () => {
    const one = await start(1n, { limits: { queueBytes: 3_000_000, closeAfterMs: 600 } });
    const two = await start(2n);
    // A proxy that silently stops forwarding.
    const pairs: { socket: Socket; onward: Socket }[] = [];
    const link = await Port.open((socket) => {
      const onward = net.connect(two.port.port, '127.0.0.1');
      onward.on('error', () => {});
      socket.pipe(onward).pipe(socket);
      pairs.push({ socket, onward });
    });
    onTestFinished(() => link.close());
    one.transport.setPeers([{ id: 2n, peerUrls: [link.url] }]);
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    for (const { socket, onward } of pairs) {
      socket.unpipe(onward);
      onward.unpipe(socket);
      socket.pause();
      onward.pause();
    }
    for (let index = 1; index <= 20; index++) one.transport.send([append(1n, 2n, index, 500_000)]);
    // Reported immediately because the queue is full, and again when the keepalive closes the connection.
    expect(one.host.unreachables).toEqual([2n]);
    await one.host.until(() => one.host.unreachables.length >= 2);
    expect(one.host.unreachables.every((id) => id === 2n)).toBe(true);
  });
});

describe('the handshake', () => {
  test.each([
    ['another cluster', HandshakeResult.OTHER_CLUSTER],
    ['another data directory', HandshakeResult.OTHER_INSTANCE],
    ['a removed member', HandshakeResult.REMOVED],
    ['a newer protocol', HandshakeResult.OTHER_PROTOCOL],
  ])('rejects %s, and the sender is notified once', async (_who, handshake) => {
    const one = await start(1n);
    const two = await start(2n);
    let handshakes = 0;
    two.host.admission = (hello) => {
      handshakes++;
      expect(hello).toEqual(one.host.hello);
      return handshake;
    };
    one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
    one.transport.send([append(1n, 2n, 1, 10)]);
    await eventually(() => assert(handshakes >= 3));
    expect(one.host.rejections).toEqual([[2n, handshake]]);
    expect(two.host.received).toEqual([]);
    expect(one.transport.activeSince(2n)).toBeUndefined();
  });

  test('fails if the caller rejects the callee', async () => {
    const [one, two] = await pair();
    let handshakes = 0;
    one.host.admission = () => {
      handshakes++;
      return HandshakeResult.OTHER_INSTANCE;
    };
    one.transport.send([append(1n, 2n, 1, 10)]);
    await eventually(() => assert(handshakes >= 3));
    expect(two.host.received).toEqual([]);
    expect(one.transport.activeSince(2n)).toBeUndefined();
  });

  test('fails if another member listens at the URL', async () => {
    const one = await start(1n);
    const three = await start(3n);
    one.transport.setPeers([{ id: 2n, peerUrls: [three.port.url] }]);
    await one.host.until(() => one.host.rejections.length > 0);
    expect(one.host.rejections[0]).toEqual([2n, HandshakeResult.OTHER_MEMBER]);
  });

  test('waits for a member that starts', async () => {
    const one = await start(1n);
    const two = await PeerNode.listen(2n);
    onTestFinished(() => two.close());
    one.transport.setPeers([{ id: 2n, peerUrls: [two.port.url] }]);
    await one.host.until(() =>
      one.host.rejections.some(([, handshake]) => handshake === HandshakeResult.STARTING),
    );
    two.connect();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
  });

  test('completes before the first message is sent, however long admission takes', async () => {
    const [one, two] = await pair();
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const waiting: (() => void)[] = [];
    one.host.admission = () =>
      new Promise((resolve) => waiting.push(() => resolve(HandshakeResult.ADMITTED)));
    two.port.cut();
    await one.host.until(() => one.host.unreachables.length > 0);
    one.transport.send([append(1n, 2n, 1, 10)]);
    await eventually(() => assert(waiting.length > 0));
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect(two.host.received).toEqual([]);
    waiting.map((admit) => admit());
    await two.host.until(() => two.host.received.length === 1);
  });
});

describe('calls', () => {
  const describeRequest = {
    hello: undefined,
    to: 0n,
    kind: { $case: 'describe' as const, value: { about: 5n } },
  };

  test('work on the open connection and without one', async () => {
    const [one, two] = await pair();
    two.host.reply = async (request) => ({
      handshake: HandshakeResult.ADMITTED,
      error: undefined,
      kind: {
        $case: 'description',
        value: {
          clusterId: 9n,
          memberId: 2n,
          members: [],
          otherInstance: request.to !== 0n,
          removed: false,
          tokenDigest: Buffer.alloc(0),
          applied: 0,
        },
      },
    });
    const dialled = await one.network.call(two.port.url, describeRequest, 1_000);
    expect(dialled.kind?.value).toMatchObject({ memberId: 2n, otherInstance: false });
    await eventually(() => assert(one.transport.activeSince(2n) !== undefined));
    const connections = two.port.connections;
    const shared = await one.transport.call(2n, describeRequest, 1_000);
    expect(shared.kind?.value).toMatchObject({ memberId: 2n, otherInstance: true });
    expect(two.port.connections).toBe(connections);
    expect(two.host.requests.at(-1)?.hello).toEqual(one.host.hello);
  });

  test("fail with the peer's error", async () => {
    const [one, two] = await pair();
    two.host.reply = async () => ({
      handshake: HandshakeResult.ADMITTED,
      error: { code: 'not_found', message: 'etcdserver: requested lease not found' },
      kind: undefined,
    });
    await expect(one.transport.call(2n, describeRequest, 1_000)).rejects.toMatchObject({
      code: 'not_found',
      message: 'etcdserver: requested lease not found',
    });
  });

  test('fail if nothing listens, the response is late, or the member is unknown or starting', async () => {
    const one = await start(1n);
    const starting = await PeerNode.listen(2n);
    onTestFinished(() => starting.close());
    const silent = await Port.open((socket) => socket.pause());
    onTestFinished(() => silent.close());
    const slow = await start(3n);
    slow.host.reply = () => new Promise(() => {});
    const closedPort = await Port.open(() => {});
    await closedPort.close();
    const unavailable = (pattern: RegExp) => ({
      code: 'unavailable',
      message: expect.stringMatching(pattern) as string,
    });
    await expect(one.network.call(closedPort.url, describeRequest, 500)).rejects.toMatchObject(
      unavailable(/nothing is listening there/),
    );
    await expect(one.network.call(silent.url, describeRequest, 100)).rejects.toMatchObject(
      unavailable(new RegExp(NO_RESPONSE)),
    );
    await expect(one.network.call(slow.port.url, describeRequest, 100)).rejects.toMatchObject(
      unavailable(new RegExp(String.raw`${NO_RESPONSE} 0\.\d+s`)),
    );
    await expect(one.network.call(starting.port.url, describeRequest, 500)).rejects.toMatchObject(
      unavailable(/is starting/),
    );
    await expect(one.transport.call(7n, describeRequest, 500)).rejects.toMatchObject(
      unavailable(/7 is unknown/),
    );
    await expect(one.network.call('https:/x', describeRequest, 500)).rejects.toMatchObject(
      unavailable(/is not a peer URL/),
    );
  });

  test('from another cluster are rejected, except for describe', async () => {
    const one = await start(1n, { hello: { ...createHello(1n), clusterId: 4n } });
    const two = await start(2n);
    two.host.admission = () => HandshakeResult.OTHER_CLUSTER;
    await expect(one.network.call(two.port.url, describeRequest, 500)).resolves.toMatchObject({
      handshake: HandshakeResult.ADMITTED,
    });
    const renew = { hello: undefined, to: 2n, kind: { $case: 'renewLease' as const, value: { ID: 1n } } };
    await expect(one.network.call(two.port.url, renew, 500)).rejects.toMatchObject({ code: 'unavailable' });
    expect(two.host.requests.length).toBe(1);
  });
});
