import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startEtcd } from '../../support/etcd.ts';
import { Harness } from '../../unit/server/harness.ts';
import { frame, WINDOW_UPDATE } from '../../unit/server/http2-wire.ts';
import type { Kind } from '../etcd/servers.ts';
import { Canary } from './canary.ts';
import { Connection } from './connection.ts';
import { request } from './request.ts';

type Setting = readonly [name: number, value: number];

export interface ConformanceCase {
  /** The test's title, unique among all cases. */
  readonly title: string;
  /**
   * The bytes to send after the preface and SETTINGS. A function gets the connection, to read the server's settings.
   */
  readonly sent: Buffer | readonly Buffer[] | ((connection: Connection) => Buffer | readonly Buffer[]);
  /**
   * The outcomes that the RFCs permit, separated by ` | `: `GOAWAY` with an error code for a connection error,
   * `RST_STREAM` with an error code for a stream error, `HTTP` or `grpc-status` with a number, or `ignored`.
   */
  readonly expected: string;
  /** The stream whose outcome is checked; 1 by default. */
  readonly stream?: number;
  /** The client's settings. */
  readonly settings?: readonly Setting[];
}

export const OK = 'grpc-status 0';

/** A stream that no case uses. Its request must get a response unless the connection is closed. */
const PROBE = 1001;
const RESPONSE_TIMEOUT_MS = 5_000;

const START: Readonly<Record<Kind, () => Promise<{ port: number; stop(): Promise<void> }>>> = {
  confetd: () => Harness.start({ maxConcurrentStreams: 100 }),
  etcd: async () => {
    const etcd = await startEtcd();
    return { port: Number(etcd.endpoint.split(':')[1]), stop: () => etcd.stop() };
  },
};

/** Defines a test for each case. After each one, a client on another connection must still be served. */
export function describeCases(
  title: string,
  cases: readonly ConformanceCase[],
  kind: Kind = 'confetd',
): void {
  describe(title, () => {
    let server: Awaited<ReturnType<(typeof START)[Kind]>>;
    let canary: Canary;
    beforeAll(async () => {
      server = await START[kind]();
      canary = await Canary.open(server.port);
    });
    afterAll(async () => {
      canary.close();
      await server.stop();
    });

    for (const testCase of cases) {
      test(testCase.title, async () => {
        expect(testCase.expected.split(' | ')).toContain(await runCase(server.port, testCase));
        await canary.probe();
      });
    }
  });
}

async function runCase(
  port: number,
  { sent, expected, stream = 1, settings = [] }: ConformanceCase,
): Promise<string> {
  const connection = await Connection.open(port, ...settings);
  const bytes = typeof sent === 'function' ? sent(connection) : sent;
  // The case may have closed the window of new streams.
  const window = frame(WINDOW_UPDATE, 0, PROBE, Buffer.from([0, 0, 0xff, 0xff]));
  connection.send(...(Buffer.isBuffer(bytes) ? [bytes] : bytes), request(PROBE), window);
  const isFinished = (last: number) => () => connection.error !== undefined || connection.ended(last);
  await connection.until(isFinished(PROBE), RESPONSE_TIMEOUT_MS);
  if (/HTTP|grpc-status/.test(expected)) await connection.until(isFinished(stream), RESPONSE_TIMEOUT_MS);
  const found = await describeOutcome(connection, stream);
  connection.close();
  return found;
}

async function describeOutcome(connection: Connection, stream: number): Promise<string> {
  if (connection.error !== undefined) {
    if (!(await connection.until(() => false, RESPONSE_TIMEOUT_MS)))
      return `GOAWAY ${connection.error}, but the connection stays open`;
    return `GOAWAY ${connection.error}`;
  }
  const response = await connection.response(stream);
  const reset = connection.reset(stream);
  if (reset !== undefined && reset !== 'NO_ERROR') return `RST_STREAM ${reset}`;
  if (response === undefined) return connection.ended(PROBE) ? 'ignored' : 'no response to any request';
  const status = response.trailers['grpc-status'];
  return Number(response.headers[':status']) === 200 && status !== undefined
    ? `grpc-status ${String(status)}`
    : `HTTP ${String(response.headers[':status'])}`;
}
