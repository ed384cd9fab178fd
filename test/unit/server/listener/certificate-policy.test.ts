import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createCertificate } from '../../../../src/lib/net/x509.ts';
import { certificateRejection } from '../../../../src/server/listener/certificate-policy.ts';
import { MISNAMED } from '../../../support/fixtures/misnamed-certificate.ts';

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const certificate = new X509Certificate(
  await createCertificate({
    subject: 'web',
    issuer: 'ca',
    publicKey: createPublicKey(privateKey),
    signer: privateKey,
    serial: '0a',
    validFromMs: 0,
    validToMs: Date.UTC(2040, 0, 1),
    hosts: ['web.example', '10.0.0.1'],
  }),
);

/** Returns why a certificate is rejected if only these names are allowed. */
function rejection(commonNames: readonly string[], hosts: readonly string[], checked = certificate) {
  return certificateRejection(checked, { allowed: { commonNames, hosts } }, "the client's");
}

test('a certificate needs one of the allowed names', () => {
  expect(rejection([], [])).toBeUndefined();
  expect(rejection(['db', 'web'], [])).toBeUndefined();
  expect(rejection([], ['db.example', 'web.example'])).toBeUndefined();
  expect(rejection([], ['10.0.0.1'])).toBeUndefined();
  expect(rejection(['db'], [])).toBe(
    "the client's certificate is for CN=web, DNS:web.example, IP Address:10.0.0.1, but only CN db is allowed",
  );
  const misnamed = new X509Certificate(MISNAMED.cert);
  expect(rejection(['db'], ['web'], misnamed)).toBeUndefined();
  expect(rejection(['db'], [], misnamed)).toBe(
    "the client's certificate is for CN=abcdef, DNS:web, but only CN db is allowed",
  );
  // As in Go, the common name is not a host name.
  expect(rejection([], ['web'])).toMatch(/but only web is allowed$/);
});

test('a revoked certificate is rejected, and so is a missing one if there is a revocation list', () => {
  const revoked = (...serials: string[]) => ({ revoked: new Set(serials) });
  expect(certificateRejection(certificate, revoked('b'), 'a')).toBeUndefined();
  expect(certificateRejection(certificate, revoked('a'), "the client's")).toBe(
    "the client's certificate 0A is revoked",
  );
  expect(certificateRejection(undefined, revoked('b'), "the client's")).toContain('is not known');
  expect(certificateRejection(undefined, {}, "the client's")).toBeUndefined();
});
