import { beforeEach, describe, expect, it } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.js';
import { FRAME, MAX_WINDOW, PREFACE } from '../../../../src/server/http2/frames.js';
import { DEFAULT_HTTP2_LIMITS, MAX_BUSY_BYTES } from '../../../../src/server/http2/limits.js';
import { Http2Server } from '../../../../src/server/http2/server.js';
import type { Http2Stream } from '../../../../src/server/http2/stream.js';
import { ManualClock } from '../../render/engine/rig.js';
import { BLOCK, REQUEST, Wire } from './fake-socket.js';

const MAX_HELD_BYTES = 1_000_000;

describe('an HTTP/2 server', () => {
  let clock: ManualClock;
  let server: Http2Server;
  let streams: Http2Stream[];
  let aborted: Http2Stream[];

  const connect = async (): Promise<Wire> => {
    const wire = new Wire();
    server.take(wire);
    wire.client.raw(PREFACE);
    wire.client.settings([]);
    await wire.turn();
    return wire;
  };
  /** Opens a stream and returns it. */
  const open = async (wire: Wire, id: number): Promise<Http2Stream> => {
    wire.client.headers(id, REQUEST, false);
    await wire.turn();
    return streams.at(-1) as Http2Stream;
  };

  beforeEach(() => {
    clock = new ManualClock();
    [streams, aborted] = [[], []];
    const serve = (stream: Http2Stream) => {
      streams.push(stream);
      stream.receiveWith({ data: () => {}, sent: () => {}, aborted: () => void aborted.push(stream) });
    };
    const limits = { ...DEFAULT_HTTP2_LIMITS, maxHeldBytes: MAX_HELD_BYTES };
    server = new Http2Server({ serve, limits, clock, log: silentLog });
  });

  it('limits what it holds for all clients, and leaves each of them a share', async () => {
    const [greedy, modest] = [await connect(), await connect()];
    for (let id = 1; id < 100; id += 2) {
      const stream = await open(greedy, id);
      stream.respond(BLOCK);
      stream.write(Buffer.alloc(100_000));
    }
    const held = () => streams.reduce((sum, { unsentBytes }) => sum + unsentBytes, 0);
    expect(held()).toBeLessThan(MAX_HELD_BYTES + 100_000);
    expect(greedy.received(FRAME.reset).map(({ payload }) => payload.readUInt32BE(0))).toContain(11);
    expect(aborted).toHaveLength(greedy.received(FRAME.reset).length);

    const stream = await open(modest, 1);
    stream.hold(MAX_HELD_BYTES / 3);
    await modest.turn();
    expect(stream.isOver).toBe(false);
    stream.hold(MAX_HELD_BYTES / 3);
    await modest.turn();
    expect([stream.isOver, aborted.at(-1)]).toEqual([true, stream]);

    greedy.destroy();
    await modest.turn();
    (await open(modest, 3)).hold(MAX_HELD_BYTES);
    expect(streams.at(-1)?.isOver).toBe(false);
  });

  it('lets requests wait for responses that are not read, but not for other requests', async () => {
    server = new Http2Server({
      serve: (stream) => void streams.push(stream),
      limits: DEFAULT_HTTP2_LIMITS,
      clock,
      log: silentLog,
    });
    const wire = await connect();
    const [first, second] = [await open(wire, 1), await open(wire, 3)];
    first.keep(MAX_BUSY_BYTES + 1);
    expect(second.mustWait()).toBe(false);
    first.respond(BLOCK);
    first.write(Buffer.alloc(MAX_BUSY_BYTES + 100_000));
    expect(second.mustWait()).toBe(true);
    first.abort();
    expect(second.mustWait()).toBe(false);
  });

  it('serves requests that a client sends before it knows that the server stops', async () => {
    const wire = await connect();
    const first = await open(wire, 1);
    const drained = server.drain();
    await wire.turn();
    const goAways = () => wire.received(FRAME.goAway).map(({ payload }) => payload.readUInt32BE(0));
    expect(goAways()).toEqual([MAX_WINDOW]);
    const second = await open(wire, 3);
    const [ping] = wire.received(FRAME.ping);
    wire.client.frame(FRAME.ping, 1, 0, ping?.payload);
    await wire.turn();
    expect(goAways()).toEqual([MAX_WINDOW, 3]);
    expect(await open(wire, 5)).toBe(second);
    for (const stream of [first, second]) {
      stream.respond(BLOCK, true);
      await wire.turn();
    }
    expect(wire.writableFinished).toBe(true);
    wire.push(null);
    await wire.turn();
    await drained;
  });

  it('stops without an answer to its ping', async () => {
    const wire = await connect();
    const drained = server.drain();
    await wire.turn();
    clock.advance(1_000);
    await wire.turn();
    expect(wire.writableFinished).toBe(true);
    clock.advance(1_000);
    await drained;
  });

  it('gives up a connection whose client has closed its side and reads nothing', async () => {
    const wire = await connect();
    const stream = await open(wire, 1);
    wire.isBlocked = true;
    stream.respond(BLOCK);
    await wire.turn();
    wire.push(null);
    await wire.turn();
    expect(aborted).toEqual([stream]);
    clock.advance(1_000);
    await wire.turn();
    expect(wire.destroyed).toBe(true);
  });
});
