import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createCertificate } from '../../../../src/lib/node/x509.js';
import { certificateRejection } from '../../../../src/server/listener/certificate-policy.js';
import { MISNAMED } from '../../../support/fixtures/misnamed-certificate.js';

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

/** Whether a certificate is accepted if only these names are. */
function refusal(commonNames: readonly string[], hosts: readonly string[], of = certificate) {
  return certificateRejection(of, { allowed: { commonNames, hosts } }, "the client's");
}

test('a certificate needs one of the allowed names', () => {
  expect(refusal([], [])).toBeUndefined();
  expect(refusal(['db', 'web'], [])).toBeUndefined();
  expect(refusal([], ['db.example', 'web.example'])).toBeUndefined();
  expect(refusal([], ['10.0.0.1'])).toBeUndefined();
  expect(refusal(['db'], [])).toBe(
    "the client's certificate is for CN=web, DNS:web.example, IP Address:10.0.0.1, but only CN db is allowed",
  );
  const misnamed = new X509Certificate(MISNAMED.cert);
  expect(refusal(['db'], ['web'], misnamed)).toBeUndefined();
  expect(refusal(['db'], [], misnamed)).toBe(
    "the client's certificate is for CN=abcdef, DNS:web, but only CN db is allowed",
  );
  // As in Go, the common name is not a host name.
  expect(refusal([], ['web'])).toMatch(/but only web is allowed$/);
});

test('a revoked certificate is refused, and so is none where some are revoked', () => {
  const revoked = (...serials: string[]) => ({ revoked: new Set(serials) });
  expect(certificateRejection(certificate, revoked('b'), 'a')).toBeUndefined();
  expect(certificateRejection(certificate, revoked('a'), "the client's")).toBe(
    "the client's certificate 0A is revoked",
  );
  expect(certificateRejection(undefined, revoked('b'), "the client's")).toContain('is not known');
  expect(certificateRejection(undefined, {}, "the client's")).toBeUndefined();
});
