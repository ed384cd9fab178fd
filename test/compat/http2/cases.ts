import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startEtcd } from '../../support/etcd.js';
import { Harness } from '../../unit/server/harness.js';
import { frame, WINDOW_UPDATE } from '../../unit/server/http2-wire.js';
import type { Kind } from '../etcd/servers.js';
import { Connection } from './connection.js';
import { request } from './request.js';
import { Witness } from './witness.js';

type Setting = readonly [name: number, value: number];

export interface Case {
  /** Unique in all tests. */
  readonly what: string;
  /** Sent after the preface and the settings; a function is given the connection, for what the server has announced. */
  readonly sent: Buffer | readonly Buffer[] | ((connection: Connection) => Buffer | readonly Buffer[]);
  /**
   * The outcomes that the RFCs permit, separated by ` | `: `GOAWAY` with an error code for a connection error,
   * `RST_STREAM` with an error code for a stream error, `HTTP` or `grpc-status` with a number, or `ignored`.
   */
  readonly expected: string;
  /** The stream whose outcome it is; 1 by default. */
  readonly stream?: number;
  /** The client's settings. */
  readonly settings?: readonly Setting[];
}

export const OK = 'grpc-status 0';

/** A stream that no case uses: its request must be answered unless the connection is closed. */
const PROBE = 1001;
const SILENCE_MS = 5_000;

const START: Readonly<Record<Kind, () => Promise<{ port: number; stop(): Promise<void> }>>> = {
  confetd: () => Harness.start({ maxConcurrentStreams: 100 }),
  etcd: async () => {
    const etcd = await startEtcd();
    return { port: Number(etcd.endpoint.split(':')[1]), stop: () => etcd.stop() };
  },
};

/** A test for each case. A client on another connection must be served all the time. */
export function check(title: string, cases: readonly Case[], kind: Kind = 'confetd'): void {
  describe(title, () => {
    let server: Awaited<ReturnType<(typeof START)[Kind]>>;
    let other: Witness;
    beforeAll(async () => {
      server = await START[kind]();
      other = await Witness.open(server.port);
    });
    afterAll(async () => {
      other.close();
      await server.stop();
    });

    for (const one of cases) {
      test(one.what, async () => {
        expect(one.expected.split(' | ')).toContain(await outcome(server.port, one));
        await other.ask();
      });
    }
  });
}

async function outcome(port: number, { sent, expected, stream = 1, settings = [] }: Case): Promise<string> {
  const connection = await Connection.open(port, ...settings);
  const bytes = typeof sent === 'function' ? sent(connection) : sent;
  // The case may have closed the window of new streams.
  const window = frame(WINDOW_UPDATE, 0, PROBE, Buffer.from([0, 0, 0xff, 0xff]));
  connection.send(...(Buffer.isBuffer(bytes) ? [bytes] : bytes), request(PROBE), window);
  const isOver = (last: number) => () => connection.error !== undefined || connection.ended(last);
  await connection.until(isOver(PROBE), SILENCE_MS);
  if (/HTTP|grpc-status/.test(expected)) await connection.until(isOver(stream), SILENCE_MS);
  const found = await describeOutcome(connection, stream);
  connection.close();
  return found;
}

async function describeOutcome(connection: Connection, stream: number): Promise<string> {
  if (connection.error !== undefined) {
    if (!(await connection.until(() => false, SILENCE_MS)))
      return `GOAWAY ${connection.error}, but the connection stays open`;
    return `GOAWAY ${connection.error}`;
  }
  const answer = await connection.answer(stream);
  const reset = connection.reset(stream);
  if (reset !== undefined && reset !== 'NO_ERROR') return `RST_STREAM ${reset}`;
  if (answer === undefined) return connection.ended(PROBE) ? 'ignored' : 'no answer to any request';
  const status = answer.trailers['grpc-status'];
  return Number(answer.headers[':status']) === 200 && status !== undefined
    ? `grpc-status ${String(status)}`
    : `HTTP ${String(answer.headers[':status'])}`;
}
