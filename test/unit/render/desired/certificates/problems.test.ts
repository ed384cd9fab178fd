import { describe, expect, test } from 'vitest';
import { parsePem } from '../../../../../src/render/desired/certificates/pem.ts';
import {
  CLOCK_SKEW_MS,
  lostNames,
  problemsOf,
  reasonToKeep,
  validityOf,
} from '../../../../../src/render/desired/certificates/problems.ts';
import { encryptedKey, issue, revocationList, rsaKey } from '../../../../support/certificates.ts';

const NOW = Date.UTC(2025, 0, 1);
const PAST = { validToMs: NOW - 1_000 };
const root = await issue('root', { ca: true });
const oldRoot = await issue('old root', { ca: true, ...PAST });
const middle = await issue('middle', { ca: true, by: root });
const oldMiddle = await issue('middle', { ca: true, by: root, privateKey: middle.privateKey, ...PAST });
const crossSigned = await issue('root', { ca: true, by: oldRoot, privateKey: root.privateKey, ...PAST });
const leaf = await issue('site', { by: middle });
const other = await issue('other', { by: middle });
const expired = await issue('site', { by: middle, ...PAST });
const soon = await issue('site', { validFromMs: NOW + CLOCK_SKEW_MS });
const later = await issue('site', { validFromMs: NOW + CLOCK_SKEW_MS + 1_000 });

const pem = (...parts: readonly string[]) => parsePem(Buffer.from(parts.join('')));
const problems = (...parts: readonly string[]) => problemsOf(pem(...parts), NOW);

describe('problemsOf', () => {
  test.each([
    ['a chain with its key', [leaf.crt, middle.crt, root.crt, leaf.key]],
    [
      'the key first, text between the blocks, and CRLF',
      [leaf.key, 'subject=x\n', leaf.crt.replaceAll('\n', '\r\n')],
    ],
    ['a certificate that is repeated', [leaf.crt, leaf.crt, middle.crt]],
    ['a byte order mark', ['\ufeff', leaf.crt, middle.crt, leaf.key]],
    ['an encrypted key', [leaf.crt, encryptedKey(other)]],
    ['several pairs', [leaf.crt, other.key, other.crt, leaf.key]],
    ['a bundle with an expired root', [oldRoot.crt, root.crt, middle.crt]],
    ['a bundle of servers', [expired.crt, other.crt]],
    ['a bundle with a server of another authority', [oldRoot.crt, leaf.crt]],
    ['an expired cross-signed root', [leaf.crt, middle.crt, crossSigned.crt]],
    ['an expired issuer beside its renewal', [leaf.crt, oldMiddle.crt, middle.crt]],
    ['a start within the clock skew', [soon.crt]],
    ['what it cannot parse', ['-----BEGIN CERTIFICATE-----\nAAAA\n', expired.crt, leaf.key.slice(0, 60)]],
  ])('finds nothing in %s', (_name, parts) => {
    expect(problems(...parts)).toEqual([]);
  });

  test.each([
    ['mismatch', [leaf.crt, other.key]],
    ['mismatch', [leaf.crt, rsaKey()]],
    ['expired', [expired.crt, middle.crt]],
    ['expired', [oldRoot.crt]],
    ['expired', [leaf.crt, oldMiddle.crt]],
    ['notYetValid', [later.crt, later.key]],
    ['order', [middle.crt, leaf.crt]],
    ['order', [leaf.crt, root.crt, middle.crt]],
    ['notFirst', [middle.crt, leaf.crt, leaf.key]],
    ['otherIssuer', [leaf.crt, root.crt]],
  ])('finds %s (%#)', (kind, parts) => {
    expect(problems(...parts)[0]).toMatchObject({ kind });
  });
});

test('a file expires with its certificate or the first issuer, and a bundle never does', () => {
  expect(validityOf(pem(leaf.crt, oldMiddle.crt))?.validToMs).toBe(PAST.validToMs);
  expect(validityOf(pem(oldRoot.crt, root.crt))).toBeUndefined();
  expect(validityOf(pem(leaf.key))).toBeUndefined();
});

test.each([
  ['a valid certificate', [leaf.crt], [expired.crt], 'expired'],
  ['no file', undefined, [expired.crt], undefined],
  ['an expired certificate', [expired.crt], [later.crt], undefined],
  ['a bundle', [root.crt, middle.crt], [expired.crt], undefined],
  ['a chain that is as wrong', [other.crt, root.crt], [leaf.crt, root.crt], undefined],
  ['no file, with a wrong key', undefined, [leaf.crt, other.key], 'mismatch'],
])('reasonToKeep, with %s in place', (_name, inPlace, parts, kind) => {
  expect(reasonToKeep(problems(...parts), inPlace && pem(...inPlace), NOW)?.kind).toBe(kind);
});

test('a name is lost unless the new certificate has it, or a wildcard for it', async () => {
  const before = await issue('a', { hosts: ['A.test', 'www.a.test', 'x.y.a.test', '*.b.test', '10.0.0.1'] });
  const after = await issue('a', { hosts: ['a.test', '*.a.test', 'www.b.test'] });
  expect(lostNames(pem(before.crt), pem(after.crt))).toEqual(['x.y.a.test', '*.b.test', '10.0.0.1']);
  expect(lostNames(pem(leaf.crt), pem(other.crt))).toEqual(['site']);
});

test("a CA's common name is no host name, unlike the alternative names of a self-signed certificate", async () => {
  for (const name of ['Example CA', 'root', 'ca.example.test'])
    expect(lostNames(pem((await issue(name, { ca: true })).crt), pem(middle.crt))).toEqual([]);
  const selfSigned = await issue('a', { ca: true, hosts: ['a.test'] });
  expect(lostNames(pem(selfSigned.crt), pem(other.crt))).toEqual(['a.test']);
});

describe('revocation lists', async () => {
  const valid = await revocationList(root, { validToMs: Date.UTC(2060, 0, 1) });
  const old = await revocationList(root, PAST);
  const early = await revocationList(root, { validFromMs: NOW + 1_000 });
  const ofOther = await revocationList(middle);
  const hasExpired = { kind: 'expired', atMs: PAST.validToMs, isOfList: true };

  test.each([
    ['a valid one', [valid], []],
    ['an expired one beside its renewal', [old, valid], []],
    ['one that cannot be parsed', [old.slice(0, 80)], []],
    ['an expired one', [old], [hasExpired]],
    ['an expired one after that of another issuer', [ofOther, old.replaceAll('\n', '\r\n')], [hasExpired]],
    ['an expired one after its authority', [root.crt, old], [hasExpired]],
    ['an early one', [early], [{ kind: 'notYetValid', atMs: NOW + 1_000, isOfList: true }]],
  ])('the problems of %s', (_name, parts, expected) => {
    expect(problems(...parts)).toEqual(expected);
  });

  test('only a valid one is kept', () => {
    const reasons = [pem(valid), pem(early), undefined].map((one) => reasonToKeep(problems(old), one, NOW));
    expect(reasons).toEqual([hasExpired, undefined, undefined]);
  });
});
