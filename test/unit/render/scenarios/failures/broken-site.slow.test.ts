import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { renderOnce } from '../../../../../src/render/once.ts';
import { Rig, resource, sourceOf } from '../support/rig.ts';
import { WEB } from '../support/service-pair.ts';

const NAMES = Array.from({ length: 16 }, (_, index) => `s${index}`);
const atLine = (name: string): string => `web: [emerg] invalid parameter in /out/${name}:1`;
const noCertificate = (name: string): string => `open "/certs/bad-${name}.pem": No such file or directory`;

/** Changes all sites in one transaction. The verification and the service report the first broken one with `error`. */
async function changed(broken: readonly string[], error = atLine, more: Partial<Resource> = {}) {
  const keys = (value: (name: string) => string) =>
    Object.fromEntries(NAMES.map((name) => [`/${name}`, value(name)]));
  const rig = new Rig({ source: sourceOf(keys(() => '1')) });
  for (const name of NAMES) rig.template(name, `$/${name}`);
  await rig.start(...NAMES.map((name) => resource(name, { ...WEB, verifyCmd: 'verify', ...more })));
  const output = () => broken.filter((name) => rig.out(name) !== '1').map(error)[0] ?? '';
  let failures = 0;
  rig.output = output;
  rig.onRun = () => (output() === '' ? 0 : ++failures);
  const apply = rig.service.apply.bind(rig.service);
  rig.service.apply = async (...request) => ({ ...(await apply(...request)), output: output() });
  await rig.put(keys((name) => (broken.includes(name) ? `bad-${name}.pem` : '2')));
  await rig.advance(0);
  const hasError = (name: string) =>
    rig.lines.some(
      (line: { level?: string; resource?: string }) => line.level === 'error' && line.resource === name,
    );
  return {
    rig,
    failures: () => failures,
    behind: () => NAMES.filter((name) => rig.out(name) === '1'),
    blamed: () => NAMES.filter(hasError),
  };
}

async function pass(rig: Rig, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) await rig.advance(1_000);
}

describe('healthy sites that change together with broken ones', () => {
  test.each([
    ['a bad directive', atLine, {}],
    ['a missing certificate', noCertificate, {}],
    ['redacted output', atLine, { sensitive: true }],
  ])('are applied by the second attempt, and log no error: %s', async (_what, error, more) => {
    const { rig, failures, behind, blamed } = await changed(['s11'], error, more);
    expect([failures(), behind()]).toEqual([1, ['s11']]);
    await pass(rig, 30);
    expect([failures(), blamed(), rig.status('s11').state]).toEqual([2, ['s11'], 'failed']);
  });

  test('take one more attempt for each broken site', async () => {
    const broken = ['s1', 's7', 's12'];
    const { rig, failures, behind, blamed } = await changed(broken);
    expect([failures(), behind()]).toEqual([3, broken]);
    await pass(rig, 30);
    expect(blamed()).toEqual(broken);
  });

  test('are applied after a delay if only the reload finds the error', async () => {
    const { rig, behind, blamed } = await changed(['s3'], atLine, { verifyCmd: undefined, sensitive: true });
    expect(rig.status('s0').state).toBe('blocked');
    const waited = rig.wait(rig.source.revision, 60_000);
    await pass(rig, 2);
    expect([behind(), blamed()]).toEqual([['s3'], ['s3']]);
    await pass(rig, 10);
    expect((await waited).errors).toHaveLength(1);
  });

  test('are all applied even if the error names one of them', async () => {
    const { rig, behind } = await changed(['s3'], () => atLine('s4'));
    await pass(rig, 30);
    expect([behind(), rig.status('s3').state]).toEqual([['s3'], 'failed']);
  });
});

test('attempts without a delay are limited if all sites are broken', async () => {
  const { failures, blamed } = await changed(NAMES);
  expect([failures(), blamed()]).toEqual([9, NAMES]);
});

test('a one-shot applies the healthy sites, and fails for the broken one', async () => {
  const { rig } = await changed(['s3']);
  await rig.renderer.shutdown();
  rig.source.put({ '/s0': '3', '/s9': '3' });
  const resources = NAMES.map((name) => resource(name, { ...WEB, verifyCmd: 'verify' }));
  const settings = {
    templates: '/c/templates',
    stateDirectory: '/state',
    signal: new AbortController().signal,
  };
  const { ok, files } = await renderOnce(resources, rig.source, rig.deps, settings);
  const failed = files.filter(({ error }) => error !== '').map(({ dest }) => dest);
  expect([ok, failed, rig.out('s9')]).toEqual([false, ['/out/s3'], '3']);
});
