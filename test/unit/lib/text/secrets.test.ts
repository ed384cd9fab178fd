import { expect, test } from 'vitest';
import { hasPrivateKey, isKeyMaterial, isSecretName, isSecretValue } from '../../../../src/lib/text/index.ts';

test.each(['/db/password', 'db_password', 'DB_PASSWORD', 'apiToken', 'APIToken', 'client-secret', 'token'])(
  '%s names a secret',
  (name) => expect(isSecretName(name)).toBe(true),
);

test.each(['/tokens/a', '/token/ttl', 'secretary', '/tokens', 'password_file', 'betoken', 'BETOKEN'])(
  '%s names none',
  (name) => expect(isSecretName(name)).toBe(false),
);

test.each(
  `API_KEY /api/key apiKey apikey SECRET_KEY SECRET_KEY_BASE JWT_SIGNING_KEY AWS_SECRET_ACCESS_KEY PGPASSWORD DB_PASS
  /db/pass /db/passwd MYSQL_PWD dsn SENTRY_DSN private_key APP_KEY /gcp/credentials requirepass
  NGROK_AUTHTOKEN clientsecret AZURE_STORAGE_KEY API_KEYS DB_PASSWORD_2`.split(/\s+/),
)('%s is a usual name of a credential', (name) => expect(isSecretName(name)).toBe(true));

test.each(
  `proxy_pass /proxy/pass fastcgi_pass uwsgi_pass bypass sort_key public_key /key /app/key monkey PWD database
  /cors/allow_credentials Access-Control-Allow-Credentials withCredentials`.split(/\s+/),
)('%s is harmless', (name) => expect(isSecretName(name)).toBe(false));

test.each([
  ['postgres://shop:pw@db/shop', true],
  ['redis://:pw@cache', true],
  ['postgres://shop:q3/Zk+9w==@db/shop', true],
  ['amqp://shop:/Zk9@queue', true],
  [String.raw`{"url":"postgres:\/\/shop:q3\/Zk@db"}`, true],
  ['http://registry:4873/@shop/cart', false],
  [String.raw`{"url":"http:\/\/registry:4873\/@shop"}`, false],
  ['http://a:80,http://b:80/@shop', false],
  ['http://[::1]:80/@shop', false],
  ['http://$host:$port/@shop', false],
  ['http://unix:/run/app@1.sock', false],
  ['jdbc:postgresql://db/shop?user=a&password=pw', true],
  ['host=db user=shop password=pw', true],
  ['Server=db;User Id=shop;Password=pw;', true],
  ['shop:pw@tcp(db:3306)/shop', true],
  [String.raw`{"url":"postgres:\/\/shop:pw@db\/shop"}`, true],
  ['host=db password={{pw}} user=shop', false],
  ['shop@tcp(db:3306)/shop', false],
  ['{"sort_key": "a", "db": {"apiKey": "k"}}', true],
  ['[{"password":1234}]', true],
  ['postgres://shop@db:5432/shop', false],
  ['{"url":"http://a:80","mail":"a@b"}', false],
  ['{"public_key": "k", "password": "", "token": null, "kind": "secret"}', false],
  ['{"password": "{{db.password}}", "url": "pg://{{user}}:{{pw}}@db"}', false],
])('the value %s is a secret: %s', (value, expected) => expect(isSecretValue(value)).toBe(expected));

test.each([
  ['-----BEGIN PRIVATE KEY-----\nAAAA', true],
  ['-----BEGIN PGP PRIVATE KEY BLOCK-----\nAAAA', true],
  // The beginning of a PKCS #12 store, and the identifier of an encrypted key or of a certificate.
  ['0\x82\t\0\x02\x01\x03*\x86H\x86\xf7\r\x01\f\n\x01\x02', true],
  ['0\x82\t\0\x02\x01\x03*\x86H\x86\xf7\r\x01\f\n\x01\x03', false],
  ['-----BEGIN CERTIFICATE-----\nAAAA', false],
])('%j has a private key, also in Base64: %s', (value, expected) => {
  expect([isKeyMaterial(value), isKeyMaterial(btoa(value))]).toEqual([expected, expected]);
});

test.each(['', ' ', '  '])('a PEM key in Base64 is found amid other text, shifted by %j', (shift) => {
  const pem = '-----BEGIN PRIVATE KEY-----\nAAAA';
  const account = btoa(shift + JSON.stringify({ type: 'service_account', private_key: pem }));
  const kubeconfig = `user:\n  client-key-data: ${btoa(shift + pem)}\n`;
  const certificate = btoa(`${shift}# no PRIVATE KEY\n-----BEGIN CERTIFICATE-----\nAAAA`);
  expect([account, kubeconfig, certificate].map(isKeyMaterial)).toEqual([true, true, false]);
});

test.each(['', 'RSA ', 'EC ', 'ENCRYPTED ', 'OPENSSH '])('a %sPRIVATE KEY is found in any layout', (kind) => {
  const pem = `-----BEGIN ${kind}PRIVATE KEY-----\nAAAA\n-----END ${kind}PRIVATE KEY-----\n`;
  for (const text of [pem, pem.replace(/^/gm, '  '), JSON.stringify({ pem })])
    expect([hasPrivateKey(text), hasPrivateKey(Buffer.from(text))]).toEqual([true, true]);
});

test('a public key is no private one', () => {
  expect(hasPrivateKey('# no PRIVATE KEY\n-----BEGIN PUBLIC KEY-----\n')).toBe(false);
});
