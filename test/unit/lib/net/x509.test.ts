import { createPublicKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { expect, test } from 'vitest';
import { createCertificate } from '../../../../src/lib/net/x509.ts';

const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
const terms = {
  subject: 'a',
  issuer: 'a',
  publicKey: createPublicKey(privateKey),
  signer: privateKey,
  serial: '0100ff',
  validFromMs: Date.UTC(2026, 0, 2, 3, 4, 5),
  validToMs: Date.UTC(2060, 11, 31),
};

test('a certificate is valid for its hosts, its time and its use', async () => {
  const hosts = ['db.example', '10.0.0.1', '::1', '2001:db8::5:0'];
  const certificate = new X509Certificate(await createCertificate({ ...terms, hosts, usages: ['client'] }));
  expect(certificate.verify(terms.publicKey)).toBe(true);
  expect(certificate.checkPrivateKey(privateKey)).toBe(true);
  expect(certificate.ca).toBe(false);
  expect(certificate.checkHost('db.example')).toBe('db.example');
  expect(certificate.checkHost('other.example')).toBeUndefined();
  for (const address of hosts.slice(1)) expect(certificate.checkIP(address), address).toBe(address);
  expect(certificate.checkIP('10.0.0.3')).toBeUndefined();
  expect(certificate.serialNumber).toBe('0100FF');
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.2']);
  expect(Date.parse(certificate.validFrom)).toBe(terms.validFromMs);
  expect(Date.parse(certificate.validTo)).toBe(terms.validToMs);
});

test('a CA signs others', async () => {
  const authority = new X509Certificate(await createCertificate({ ...terms, ca: true }));
  expect(authority.ca).toBe(true);
  const other = new X509Certificate(await createCertificate({ ...terms, subject: 'b' }));
  expect(other.checkIssued(authority)).toBe(true);
});
