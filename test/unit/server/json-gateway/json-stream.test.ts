import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../../src/lib/io/log.ts';
import { NodeClock } from '../../../../src/lib/node/clock.ts';
import type { OpenStream } from '../../../../src/server/grpc/call.ts';
import { Status } from '../../../../src/server/grpc/status.ts';
import { Batcher } from '../../../../src/server/http/batcher.ts';
import { GatewayErrors } from '../../../../src/server/json-gateway/errors.ts';
import { JsonStream } from '../../../../src/server/json-gateway/json-stream.ts';
import { apiVersions } from '../../../../src/server/methods/versions.ts';
import { ANONYMOUS_CALLER } from '../../../../src/store/auth/index.ts';
import { postForChunks } from '../../../support/http-chunks.ts';

const FAILURE = { code: Status.UNAVAILABLE, details: 'no leader' };

/** Serves a stream that receives one request, and returns its URL. */
async function serve(open: OpenStream<unknown, unknown>): Promise<string> {
  const clock = new NodeClock();
  const server = createServer((_request, response) =>
    new JsonStream({
      caller: ANONYMOUS_CALLER,
      open,
      requests: [{}],
      encode: (message) => Buffer.from(JSON.stringify(message)),
      format: (message) => [message.toString()],
      response,
      batcher: new Batcher(clock),
      errors: new GatewayErrors(apiVersions('3.6.0')),
      clock,
      log: silentLog,
      onEnd: () => {},
    }).start(),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

test.each(['onHalfClose', 'onReady'] as const)(
  'sends an error that occurs in %s as an HTTP chunk of its own',
  async (event) => {
    const url = await serve((call) => ({
      onMessage: () => call.send(1),
      onHalfClose: () => {},
      onCancel: () => undefined,
      [event]: () => call.end(FAILURE),
    }));
    const chunks = await postForChunks(url, {}, 2);
    expect(chunks.map((chunk) => JSON.parse(chunk))).toEqual([
      { result: 1 },
      { error: expect.objectContaining({ message: 'no leader' }) },
    ]);
  },
);
