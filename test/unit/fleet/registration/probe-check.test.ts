import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { probeCheckFactory } from '../../../../src/fleet/registration/probe-check.ts';
import { VirtualClock } from '../../../sim/clock.ts';

/** Answers with these statuses, one after the other, and then no more. */
async function serve(...statuses: number[]): Promise<string> {
  const server = createServer((_request, response) => {
    const status = statuses.shift();
    if (status !== undefined) response.writeHead(status).end();
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

test('each check is one attempt within the timeout of the probe', async () => {
  const clock = new VirtualClock();
  const http = await serve(500, 200, 302);
  const check = probeCheckFactory(clock)({ http, tcp: undefined, command: undefined, timeoutMs: 3_000 });
  expect(await check()).toBe(`${http}: status 500`);
  expect(await check()).toBeUndefined();
  expect(await check()).toBeUndefined();
  expect(await clock.until(check())).toBe(`${http}: no response within 3 s`);
  expect(clock.monotonicMs()).toBeLessThanOrEqual(3_000);
});
