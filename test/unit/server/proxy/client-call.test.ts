import { constants } from 'node:http2';
import { expect, test } from 'vitest';
import type { Http2Stream } from '../../../../src/server/http2/stream.ts';
import { ClientCall } from '../../../../src/server/proxy/client-call.ts';
import { post, resetCode, startServer } from '../http2/rig.ts';

test('a request that no member reads counts as memory of the server', async () => {
  let hasEnded = false;
  const serve = (stream: Http2Stream) => {
    new ClientCall(stream, () => (hasEnded = true));
  };
  const server = await startServer(serve, { maxBufferedBytes: 50_000 });
  const request = post(await server.connect());
  request.write(Buffer.alloc(128_000));
  expect(await resetCode(request)).toBe(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  expect(hasEnded).toBe(true);
});
