import { describe, expect, test, vi } from 'vitest';
import type { Resource } from '../../../../../src/render/confdir/types.ts';
import { PemParser } from '../../../../../src/render/desired/certificates/pem.ts';
import { issue } from '../../../../support/certificates.ts';
import { ManualClock } from '../../../../support/clocks.ts';
import { Rig, resource, sourceOf } from '../../scenarios/support/rig.ts';
import { SPEC } from '../../scenarios/support/simulated-service.ts';

const NOW = new ManualClock().wallMs();
const HOUR = 3_600_000;
const valid = await issue('site', { hosts: ['a.test', 'b.test'], validToMs: NOW + 24 * HOUR });
const renewed = await issue('site', { hosts: ['a.test', 'b.test'] });
const narrow = await issue('site', { hosts: ['a.test'] });
const [expired, alsoExpired] = [
  await issue('site', { hosts: ['a.test', 'b.test'], validToMs: NOW - HOUR }),
  await issue('site', { hosts: ['a.test', 'b.test'], validToMs: NOW - HOUR }),
];
const early = await issue('site', { hosts: ['a.test', 'b.test'], validFromMs: NOW + HOUR });

function started(more: Partial<Resource> = { service: SPEC }, crt = valid.crt): Promise<Rig> {
  return new Rig({ source: sourceOf({ '/crt': crt }) }).template('x', '$/crt').start(resource('x', more));
}

function codes(rig: Rig, name = 'x'): readonly string[] {
  const { reason, warnings = [] } = rig.status(name).status ?? {};
  return [...(reason === undefined ? [] : [reason]), ...warnings].map(({ code }) => code);
}

describe('an expired certificate', () => {
  test("doesn't replace a valid one, whose expiry is still reported", async () => {
    const rig = await started();
    const { errors } = await rig.wait(await rig.put({ '/crt': expired.crt }), 1_000);
    expect(errors).toEqual([expect.stringMatching(/^\/out\/x: blocked: .* expired at 2023-/)]);
    expect(rig.status('x').commands).toEqual(['confetctl accept /out/x']);
    expect(rig.out('x')).toBe(valid.crt);
    expect(rig.service.reloads).toBe(1);
    expect(rig.status('x').certificateExpiresAt).toBe(NOW + 24 * HOUR);

    await rig.put({ '/crt': renewed.crt });
    expect(codes(rig)).toEqual([]);
    expect(rig.status('x').certificateExpiresAt).toBe(Date.UTC(2049, 11, 31));
  });

  test('is installed if an operator names the file, and that covers no other content', async () => {
    const rig = await started();
    await rig.put({ '/crt': expired.crt });
    expect(await rig.renderer.controls.accept(undefined)).toEqual([]);
    expect(await rig.renderer.controls.accept('/out/x')).toEqual(['/out/x']);
    await rig.renderer.idle();
    expect(rig.out('x')).toBe(expired.crt);
    expect(codes(rig)).toEqual(['CertificateProblem']);

    for (const { crt } of [alsoExpired, expired]) {
      await rig.put({ '/crt': valid.crt });
      await rig.put({ '/crt': crt });
      expect(codes(rig)).toEqual(['CertificateInvalid']);
    }
  });

  test('is written with a warning if it is the first, or if the file has no service', async () => {
    expect(codes(await started({ service: SPEC }, expired.crt))).toEqual(['CertificateProblem']);
    const rig = await started({ reloadCmd: 'reload' });
    expect(await rig.wait(await rig.put({ '/crt': expired.crt }), 1_000)).toMatchObject({
      errors: [],
      warnings: [expect.stringContaining('expired')],
    });
    expect(rig.out('x')).toBe(expired.crt);
  });

  test('blocks its [[group]]', async () => {
    const rig = new Rig({ source: sourceOf({ '/crt': valid.crt, '/y': '1' }) });
    const grouped = { service: SPEC, groupName: 'g' };
    await rig
      .template('x', '$/crt')
      .template('y', '$/y')
      .start(resource('x', grouped), resource('y', grouped));
    await rig.put({ '/crt': expired.crt, '/y': '2' });
    expect(codes(rig, 'y')).toEqual(['GroupBlocked']);
    await rig.renderer.controls.accept('/out/x');
    await rig.renderer.idle();
    expect([rig.out('x'), rig.out('y')]).toEqual([expired.crt, '2']);
  });
});

describe("a certificate that isn't valid yet", () => {
  test('is installed when it becomes valid, and no earlier', async () => {
    const rig = await started();
    await rig.put({ '/crt': early.crt });
    await rig.advance(HOUR - 1_000);
    expect(codes(rig)).toEqual(['CertificateInvalid']);
    await rig.advance(1_000);
    expect(rig.out('x')).toBe(early.crt);
    expect(codes(rig)).toEqual([]);
  });

  test('is installed within a minute after the clock was corrected', async () => {
    const rig = await started();
    await rig.put({ '/crt': early.crt });
    rig.clock.wallOffsetMs = HOUR;
    await rig.advance(60_000);
    expect(rig.out('x')).toBe(early.crt);
  });
});

test("a key that isn't that of the certificate beside it fails before the service sees it", async () => {
  const rig = await started({ service: SPEC }, valid.crt + valid.key);
  await rig.put({ '/crt': renewed.crt + valid.key });
  expect(codes(rig)).toEqual(['KeyUnusable']);
  expect(rig.service.applied).toHaveLength(1);
});

test('lost names are a warning until the next certificate, and are redacted for a sensitive file', async () => {
  const rig = await started();
  await rig.put({ '/crt': narrow.crt });
  await rig.renderer.resync();
  await rig.renderer.idle();
  expect(rig.status('x')).toMatchObject({
    state: 'up_to_date',
    warning: expect.stringMatching(/: b\.test$/),
  });
  await rig.put({ '/crt': renewed.crt });
  expect(codes(rig)).toEqual([]);

  const sensitive = await started({ service: SPEC, mode: 0o600 });
  await sensitive.put({ '/crt': narrow.crt });
  expect(sensitive.status('x').warning).toMatch(/1 of the previous one's names: \[redacted/);
});

test('lost names are reported to the change that has lost them, and to no other wait', async () => {
  const rig = await started();
  const revision = await rig.put({ '/crt': narrow.crt });
  expect((await rig.wait(revision, 1_000)).warnings).toEqual([expect.stringMatching(/: b\.test$/)]);
  expect((await rig.wait(revision, 1_000, { includesEarlier: true })).warnings).toEqual([]);
  expect((await rig.wait(await rig.put({ '/crt': narrow.crt }), 1_000)).warnings).toEqual([]);
  expect(codes(rig)).toEqual(['CertificateNamesLost']);
});

test('each file is parsed in a turn of its own, and only once', async () => {
  const clock = new ManualClock();
  const parser = new PemParser(clock);
  let turn = 0;
  const count = (): void => {
    if (turn++ < 20) setImmediate(count);
  };
  count();
  const turns = await Promise.all([1, 2, 3].map(() => parser.parse(Buffer.from(valid.crt)).then(() => turn)));
  expect(new Set(turns).size).toBe(3);

  const rig = await started();
  const parse = vi.spyOn(PemParser.prototype, 'parse');
  await rig.renderer.resync();
  await rig.renderer.idle();
  expect(parse).not.toHaveBeenCalled();
  parse.mockRestore();
});
