import { expect, test } from 'vitest';
import {
  bundleValidity,
  chainValidity,
  readCertificates,
} from '../../../../src/lib/net/certificate-validity.ts';
import { type Issued, issue } from '../../../support/certificates.ts';
import { ManualClock } from '../../../support/clocks.ts';

const until = (year: number) => ({ validToMs: Date.UTC(year, 0, 1) });
const ca = (name: string, year: number, options: Parameters<typeof issue>[1] = {}) =>
  issue(name, { ca: true, ...until(year), ...options });
const read = (file: readonly Pick<Issued, 'crt'>[]) =>
  readCertificates(Buffer.from(file.map(({ crt }) => crt).join('')), new ManualClock());
const yearOf = ({ validToMs }: { validToMs: number }) => new Date(validToMs).getUTCFullYear();

const expired = await ca('expired', 2021);
const old = await ca('CA', 2030);
const next = await ca('CA', 2040);
const extended = await ca('CA', 2035, { privateKey: old.privateKey });
const crossSigned = await ca('CA', 2022, { privateKey: old.privateKey, by: expired });
const intermediate = await ca('intermediate', 2028, { by: old });
const longIntermediate = await ca('intermediate', 2033, { by: old, privateKey: intermediate.privateKey });
const ofOld = await issue('host', { by: old, ...until(2045) });
const ofNext = await issue('host', { by: next });
const ofIntermediate = await issue('host', { by: intermediate, ...until(2045) });
const selfSigned = await issue('host', until(2029));
const malformed = { crt: '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n' };

test.each([
  ['a single certificate', [ofOld], 2045],
  ['an intermediate CA that expires first', [ofIntermediate, intermediate], 2028],
  ['two versions of the intermediate CA', [ofIntermediate, intermediate, longIntermediate], 2033],
  ['a root, of which clients have their own copy', [ofOld, old], 2045],
  ['a cross-signed root', [ofIntermediate, intermediate, crossSigned], 2028],
])('the end of a chain with %s', async (_, chain, year) => {
  expect(yearOf(chainValidity(await read(chain)))).toBe(year);
});

test.each([
  ['before the switch to a new CA of the same name', [next, old], [ofOld], 2030],
  ['after the switch', [old, next], [ofNext], 2040],
  ['with a root that has expired', [expired, old, next], [ofOld], 2030],
  ['whose CA in use has expired', [next, expired], [crossSigned], 2021],
  ['with a CA that was extended', [old, extended], [ofOld], 2035],
  ['with the root of an intermediate CA', [next, old], [ofIntermediate, intermediate], 2030],
  ['with an intermediate CA that expires first', [old, intermediate], [ofIntermediate], 2028],
  ['with a root that expires first', [longIntermediate, old], [ofIntermediate], 2030],
  ['with both roots of a cross-signed chain', [expired, old], [ofOld, crossSigned], 2030],
  ['of self-signed certificates', [next, selfSigned], [selfSigned], 2029],
  ['without the issuer', [expired, next, old], [selfSigned], 2040],
  ['without the issuer, and with an intermediate CA', [old, intermediate], [selfSigned], 2028],
  ['with a malformed certificate', [next, malformed, old], [ofOld], 2030],
])('the end of a bundle %s', async (_, bundle, chain, year) => {
  expect(yearOf(bundleValidity(await read(bundle), await read(chain)))).toBe(year);
});

test('CAs that have issued each other are valid until the first expires', async () => {
  const inverse = await ca('expired', 2025, { privateKey: expired.privateKey, by: old });
  expect(yearOf(bundleValidity(await read([inverse, crossSigned]), await read([selfSigned])))).toBe(2022);
});

test('a file without a certificate is rejected', async () => {
  await expect(read([malformed])).rejects.toThrow();
});
