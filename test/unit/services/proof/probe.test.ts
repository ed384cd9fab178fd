import { expect, test } from 'vitest';
import { probe } from '../../../../src/services/proof/probe.ts';
import type { Probe } from '../../../../src/services/types.ts';
import { SimulatedHost } from '../simulated-host.ts';

const nothing: Probe = { http: undefined, tcp: undefined, command: undefined, timeoutMs: 5_000 };
const run = (host: SimulatedHost, parts: Partial<Probe>, signal = new AbortController().signal) =>
  host.finish(probe({ ...nothing, ...parts }, host, signal));

test('all parts must succeed, and those that fail are reported', async () => {
  const host = new SimulatedHost();
  host.listen(host.start('web'), 80);
  host.pages.set('http://web/', () => ({ status: 204 }));
  host.commands.set('ask web', () => ({ output: 'fine\n' }));
  expect(await run(host, { http: 'http://web/', tcp: '[::1]:80', command: 'ask web' })).toEqual({
    ok: true,
    text: 'http://web/: status 204; [::1]:80: accepts connections; ask web: exit 0',
    output: 'fine\n',
  });
  host.commands.set('ask web', () => ({ ok: false, exit: { type: 'exited', code: 2 }, output: 'no\n' }));
  expect(await run(host, { http: 'http://web/', tcp: ':81', command: 'ask web' })).toEqual({
    ok: false,
    text: ':81: ECONNREFUSED: refused by the test; ask web: exit 2',
    output: 'no\n',
  });
});

test('a part that fails is retried until it succeeds or the probe times out', async () => {
  const host = new SimulatedHost();
  host.pages.set('http://web/', () => ({ status: host.clock.monotonicMs() < 3_000 ? 503 : 200 }));
  expect(await run(host, { http: 'http://web/' })).toMatchObject({ ok: true });
  const start = host.clock.monotonicMs();
  expect(await run(host, { http: 'http://other/' })).toMatchObject({ ok: false });
  expect(host.clock.monotonicMs() - start).toBe(5_000);
});

test('a probe ends even if the service never responds, or if it is cancelled', async () => {
  const host = new SimulatedHost();
  host.commands.set('ask web', () => new Promise(() => {}));
  expect(await run(host, { command: 'ask web' })).toMatchObject({
    ok: false,
    text: 'ask web: no response within 5 s',
  });
  expect(await run(host, { command: 'ask web' }, AbortSignal.abort())).toMatchObject({ ok: false });
  expect(await run(host, { tcp: 'web' })).toMatchObject({ ok: false, text: 'web: expected HOST:PORT' });
});
