import { expect, test } from 'vitest';
import { hasPrivateKey, isSecretName } from '../../../../src/lib/text/index.ts';

test.each(['/db/password', 'db_password', 'DB_PASSWORD', 'apiToken', 'APIToken', 'client-secret', 'token'])(
  '%s names a secret',
  (name) => expect(isSecretName(name)).toBe(true),
);

test.each(['/tokens/a', '/token/ttl', 'secretary', '/tokens', 'password_file', 'betoken', 'BETOKEN'])(
  '%s names none',
  (name) => expect(isSecretName(name)).toBe(false),
);

test.each(['', 'RSA ', 'EC ', 'ENCRYPTED ', 'OPENSSH '])('a %sPRIVATE KEY is found in any layout', (kind) => {
  const pem = `-----BEGIN ${kind}PRIVATE KEY-----\nAAAA\n-----END ${kind}PRIVATE KEY-----\n`;
  for (const text of [pem, pem.replace(/^/gm, '  '), JSON.stringify({ pem })])
    expect([hasPrivateKey(text), hasPrivateKey(Buffer.from(text))]).toEqual([true, true]);
});

test('a public key is no private one', () => {
  expect(hasPrivateKey('# no PRIVATE KEY\n-----BEGIN PUBLIC KEY-----\n')).toBe(false);
});
