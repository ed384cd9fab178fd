import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '../../../src/lib/io/log.ts';
import { PutRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { NIGHTLY, SEED } from '../../support/nightly.ts';
import { Harness } from '../../unit/server/harness.ts';
import { Canary } from './canary.ts';
import { Connection } from './connection.ts';
import { usedBytes } from './memory.ts';
import { fields, message, request } from './request.ts';
import { SessionGenerator } from './session-generator.ts';

/** A session has 24 frames on average, so the nightly run sends more than two million. */
const SESSIONS = NIGHTLY ? 90_000 : 300;
const MALFORMED_MESSAGES = NIGHTLY ? 200_000 : 500;
const TIMEOUT_MS = NIGHTLY ? 7_200_000 : 120_000;
/** The number of sessions that are open at a time. */
const CONCURRENCY = 20;
const MAX_GROWTH_BYTES = 16 * 2 ** 20;

const errors: object[] = [];
let harness: Harness;
let canary: Canary;
beforeAll(async () => {
  harness = await Harness.start({
    // After some protocol errors, only the keep-alive ends a connection: see docs/decisions/0011.
    keepaliveIntervalMs: 200,
    keepaliveTimeoutMs: 2_000,
    log: { ...silentLog, error: (fields, text) => errors.push({ ...fields, text }) },
  });
  canary = await Canary.open(harness.port);
});
afterAll(async () => {
  canary.close();
  await harness.stop();
});

/** Sends a session and disconnects. The server must close its side too, at the latest when a ping times out. */
async function runSession(seed: number): Promise<void> {
  const sessions = new SessionGenerator(seed);
  const connection = new Connection(harness.port);
  const bytes = Buffer.concat(sessions.chance(0.1) ? sessions.valid() : sessions.corrupted());
  for (const piece of sessions.split(bytes)) {
    if (connection.closed) break;
    connection.send(piece);
    await new Promise(setImmediate);
  }
  if (sessions.chance(0.2)) connection.socket.resetAndDestroy();
  else connection.socket.end();
  const isClosed = await connection.until(() => false);
  connection.close();
  expect({ seed, isClosed, errors }).toEqual({ seed, isClosed: true, errors: [] });
}

test(
  `${SESSIONS} corrupted sessions neither crash the server nor leak watches or memory`,
  async () => {
    let next = 0;
    let before = 0;
    const worker = async () => {
      while (next < SESSIONS) {
        const number = next++;
        await runSession(SEED * SESSIONS + number);
        if (number === SESSIONS / 10) before = await usedBytes();
      }
    };
    const probeContinuously = async () => {
      while (next < SESSIONS) await canary.probe();
    };
    await Promise.all([probeContinuously(), ...Array.from({ length: CONCURRENCY }, worker)]);
    await expect.poll(() => harness.member.watchers.size, { timeout: 30_000 }).toBe(0);
    expect((await usedBytes()) - before).toBeLessThan(MAX_GROWTH_BYTES);
  },
  TIMEOUT_MS,
);

test(
  `${MALFORMED_MESSAGES} malformed messages are rejected without affecting the connection`,
  async () => {
    const random = new SessionGenerator(SEED);
    const put = fields({ ':path': '/etcdserverpb.KV/Put' });
    const connection = await Connection.open(harness.port);
    for (let number = 0; number < MALFORMED_MESSAGES; number++) {
      const valid = PutRequest.encode(
        PutRequest.fromPartial({
          key: Buffer.alloc(1 + random.below(50)),
          value: Buffer.alloc(1 + random.below(50)),
        }),
      ).finish();
      const body = random.pick<() => Uint8Array>([
        // Truncated within the value, which is the last field.
        () => valid.subarray(0, valid.length - 1),
        // A field whose length exceeds the message.
        () => Buffer.concat([valid, Buffer.from([0x0a, 0x80 | random.below(128), 0x7f])]),
        // An unterminated varint.
        () => Buffer.concat([valid, Buffer.alloc(11, 0x80)]),
        // Invalid wire types.
        () => Buffer.concat([valid, Buffer.from([random.pick([0x0e, 0x0f, 0x16, 0x17])])]),
      ])();
      const stream = 1 + 2 * number;
      connection.send(request(stream, put, message(Buffer.from(body))));
      await connection.until(() => connection.ended(stream));
      const status = (await connection.response(stream))?.trailers['grpc-status'];
      if (status !== '13')
        expect({ body: Buffer.from(body).toString('hex'), status }, `TEST_SEED=${SEED}`).toBe('13');
      connection.clearReceived();
    }
    connection.close();
    expect(harness.member.revision).toBe(1);
    await canary.probe();
  },
  TIMEOUT_MS,
);
