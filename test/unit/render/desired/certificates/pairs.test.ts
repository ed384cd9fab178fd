import { describe, expect, test } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import type { KeyPair } from '../../../../../src/services/index.ts';
import { encryptedKey, issue, rsaKey } from '../../../../support/certificates.ts';
import { ManualClock } from '../../../../support/clocks.ts';
import { NO_FINDINGS } from '../../../../support/configuration-inspector.ts';
import { Rig, resource, sourceOf } from '../../scenarios/support/rig.ts';
import { SimulatedService, SPEC } from '../../scenarios/support/simulated-service.ts';

const NOW = new ManualClock().wallMs();
const authority = await issue('authority', { ca: true });
const [first, second, third] = [
  await issue('site', { by: authority }),
  await issue('site', { by: authority }),
  await issue('site', { by: authority }),
];
const PAIR: KeyPair = { certificate: '/out/crt', key: '/out/key' };
const WORKERS = { name: 'www', uid: 33, groups: [44] };

/** A service with the files `crt`, `key` and `conf`. It accepts any pair itself. */
async function started(
  pair = PAIR,
  more: Readonly<Record<string, Partial<Resource>>> = {},
  keys: Readonly<Record<string, string>> = { '/crt': first.crt, '/key': first.key },
): Promise<Rig> {
  const configuration = { ...NO_FINDINGS, checkContext: async () => undefined, keyPairs: async () => [pair] };
  const service = Object.assign(new SimulatedService(), { configuration });
  service.refuses = ({ conf }) => conf === 'bad';
  const rig = new Rig({ source: sourceOf({ '/conf': '1', ...keys }), service });
  const names = ['crt', 'key', 'conf'];
  for (const name of names) rig.template(name, `$/${name}`);
  return rig.start(
    ...names.map((name) => resource(name, { service: { ...SPEC, driver: 'nginx' }, ...more[name] })),
  );
}

function reasons(rig: Rig): Record<string, string> {
  return Object.fromEntries(
    rig.statuses().flatMap(({ name, status }) => (status?.reason ? [[name, status.reason.code]] : [])),
  );
}

describe('a certificate and its key in separate files', () => {
  test.each([
    ['crt', 'key'],
    ['key', 'crt'],
  ] as const)('change together if the %s is put before the %s', async (earlier, later) => {
    const rig = await started();
    await rig.put({ [`/${earlier}`]: second[earlier] });
    expect(rig.status(earlier).lastError).toContain(
      `don't belong together (the other half is /out/${later})`,
    );
    await rig.advance(600_000);
    expect(rig.service.applied).toHaveLength(1);

    expect(await rig.wait(await rig.put({ [`/${later}`]: second[later] }), 1_000)).toMatchObject({
      errors: [],
    });
    expect(rig.service.running).toMatchObject({ crt: second.crt, key: second.key });
    expect(rig.service.applied).toHaveLength(2);
    expect(reasons(rig)).toEqual({});
  });

  test.each([
    ['a key of another type', { '/key': rsaKey() }, ['key']],
    ['a reversed chain, if it is accepted', { '/crt': authority.crt + first.crt }, ['crt']],
    ['halves of two pairs', { '/crt': second.crt, '/key': third.key }, ['crt', 'key']],
  ])('%s fails, and delays no other file', async (_name, keys, failed) => {
    const rig = await started();
    await rig.put({ ...keys, '/conf': '2' });
    await rig.renderer.controls.accept('/out/crt');
    await rig.renderer.idle();
    expect(reasons(rig)).toEqual(Object.fromEntries(failed.map((name) => [name, 'KeyUnusable'])));
    expect(rig.service.running).toEqual({ crt: first.crt, key: first.key, conf: '2' });
  });

  test("a renewal with the same key doesn't wait for a wrong key", async () => {
    const rig = await started();
    const { crt } = await issue('site', { privateKey: first.privateKey });
    await rig.put({ '/key': second.key });
    await rig.put({ '/crt': crt });
    expect(reasons(rig)).toEqual({ key: 'KeyUnusable' });
    expect(rig.service.running).toMatchObject({ crt, key: first.key });
  });

  test('an encrypted key may be the right one', async () => {
    const rig = await started();
    await rig.put({ '/crt': second.crt, '/key': encryptedKey(second) });
    expect(reasons(rig)).toEqual({});
  });

  test("the key waits for a certificate that isn't valid yet", async () => {
    const rig = await started();
    const { crt, key } = await issue('site', { validFromMs: NOW + 3_600_000 });
    await rig.put({ '/crt': crt, '/key': key });
    expect(reasons(rig)).toEqual({ crt: 'CertificateInvalid', key: 'KeyUnusable' });
    await rig.advance(3_600_000);
    expect(rig.service.running).toMatchObject({ crt, key });
    expect(reasons(rig)).toEqual({});
  });

  test('no retry separates them after they have failed with a broken file', async () => {
    const rig = await started();
    const loaded: boolean[] = [];
    rig.service.during = () =>
      void loaded.push((rig.out('crt') === second.crt) === (rig.out('key') === second.key));
    await rig.put({ '/crt': second.crt, '/key': second.key, '/conf': 'bad' });
    for (let round = 0; round < 5; round++) await rig.advance(60_000);
    expect(rig.service.running).toEqual({ crt: second.crt, key: second.key, conf: '1' });
    expect(Object.keys(reasons(rig))).toEqual(['conf']);
    expect(loaded).not.toContain(false);
  });

  test('one stays if the other fails its own check, and both follow when that passes', async () => {
    const rig = await started(PAIR, { key: { checkCmd: 'check' } });
    rig.onRun = () => 1;
    await rig.put({ '/crt': second.crt, '/key': second.key });
    expect(rig.service.applied).toHaveLength(1);
    rig.onRun = () => 0;
    await rig.advance(60_000);
    expect(rig.service.running).toMatchObject({ crt: second.crt, key: second.key });
    expect(reasons(rig)).toEqual({});
  });
});

describe('files that the workers read for each handshake', () => {
  const pair = { ...PAIR, isReadLate: true, reader: WORKERS };

  test('a certificate waits for its key, but that of an authority needs none', async () => {
    const rig = await started(pair, { key: { mode: 0o644 } }, { '/crt': first.crt });
    expect(rig.status('crt').lastError).toContain('has no private key');
    await rig.put({ '/key': first.key });
    expect(reasons(rig)).toEqual({});
    expect((await started(pair, {}, { '/crt': authority.crt })).out('crt')).toBe(authority.crt);
  });

  test.each([
    [{ mode: 0o600, uid: 0, gid: 44 }, false],
    [{ mode: 0o640, uid: 0, gid: 0 }, false],
    [{ mode: 0o640, uid: 0, gid: 44 }, true],
    [{ mode: 0o600, uid: 33, gid: 0 }, true],
    [{ mode: 0o644, uid: 0, gid: 0 }, true],
  ])('a key with %j', async (key, isReadable) => {
    const rig = await started(pair, { key });
    expect(rig.status('key').lastError).toEqual(isReadable ? '' : expect.stringContaining('account www'));
  });
});
