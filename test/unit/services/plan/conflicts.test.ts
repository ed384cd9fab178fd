// biome-ignore-all lint/suspicious/noTemplateCurlyInString: services write variables like this
import { beforeEach, describe, expect, test } from 'vitest';
import { sleep } from '../../../../src/lib/io/clock.ts';
import { activate, shownConflicts } from '../../../support/activate.ts';
import { portUsedBy } from '../../../support/messages.ts';
import { filesWith, host, newHost, services, setSpec, spec, web } from '../service-fixture.ts';

const conflictsOf = async (text: string) => [
  ...shownConflicts(await host.finish(services(spec).prepare(filesWith(text)))).values(),
];

beforeEach(() => {
  newHost();
  setSpec({ ...spec, localAddresses: spec.listen });
  host.foreignAddresses.add('10.9.9.9');
});

describe('a stopped service', () => {
  beforeEach(() => {
    host.kill(web.main?.pid ?? 0);
    host.texts.delete(spec.pidFile ?? '');
  });

  test('gets no port that another program listens on', async () => {
    host.listen(host.start('other', { pid: 7 }), 9999);
    expect(await conflictsOf('listen 9999')).toEqual([portUsedBy(9999, 'other (process 7)')]);
  });

  test('gets no address that the host lacks', async () => {
    expect(await conflictsOf('listen 10.9.9.9:80')).toEqual([
      expect.stringContaining('has the address 10.9.9.9'),
    ]);
  });

  test('may be running in another container', async () => {
    host.isContained = true;
    host.hiddenListeners.push({ protocol: 'tcp', address: '0.0.0.0', port: 80, inode: 1 });
    expect(await conflictsOf('listen 10.9.9.9:80')).toEqual([]);
  });
});

test.each([
  ['listen 10.0.0.1:80', 0],
  ['listen ipv4@10.9.9.9:80', 1],
  ['listen "${ADDRESS}:80"', 1],
  ['listen "$ADDRESS:80"', 1],
  ['listen "$UNKNOWN:80"', 0],
  ['setenv ADDRESS 10.0.0.1\nlisten "$ADDRESS:80"', 0],
])('%j has %i conflicts', async (text, count) => {
  const start = { uid: 0, environment: ['ADDRESS=10.9.9.9'], commandLine: 'web', directory: '/' };
  Object.assign(web.main ?? {}, { start });
  expect(await conflictsOf(text)).toHaveLength(count);
});

test("a proposed change is examined while an earlier change's health is monitored", async () => {
  host.listen(host.start('other', { pid: 7 }), 9999);
  const service = services(spec);
  const [stop, healthyForMs] = [new AbortController(), 600_000];
  const change = { files: filesWith('second'), purpose: 'change', checkMs: 0, healthyForMs } as const;
  const monitored = activate(service, change, stop.signal);
  await host.finish(sleep(host.clock, 5_000));

  const startMs = host.clock.monotonicMs();
  const files = filesWith('listen 9999');
  const examined = Promise.all([
    service.configuration?.predict(files),
    service.configuration?.findUses(files),
  ]);
  const [prediction] = await host.finish(examined);
  expect(host.clock.monotonicMs() - startMs).toBeLessThan(5_000);
  expect([...(prediction?.rejections.values() ?? [])]).toEqual([expect.stringContaining('9999')]);
  stop.abort();
  await host.finish(monitored);
});
