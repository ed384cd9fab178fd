import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createTokens } from '../../../src/config/auth-flags.ts';
import { NodeClock } from '../../../src/lib/node/clock.ts';
import { NodeRandom } from '../../../src/lib/node/random.ts';
import { SimpleTokens } from '../../../src/store/auth/simple-tokens.ts';
import type { TokenReplicator } from '../../../src/store/auth/tokens.ts';

const directory = mkdtempSync(join(tmpdir(), 'confetd-tokens-'));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function file(name: string, content: string | Buffer): string {
  const path = join(directory, name);
  writeFileSync(path, content);
  return path;
}

const pem = { format: 'pem' } as const;
const rsa = generateKeyPairSync('rsa', { modulusLength: 2048 });
const ed = generateKeyPairSync('ed25519');
const PRIVATE = file('rsa.key', rsa.privateKey.export({ type: 'pkcs1', ...pem }));
const PUBLIC = file('rsa.pub', rsa.publicKey.export({ type: 'spki', ...pem }));
const ED = file('ed.key', ed.privateKey.export({ type: 'pkcs8', ...pem }));
const ED_PUBLIC = file('ed.pub', ed.publicKey.export({ type: 'spki', ...pem }));

const ports = { clock: new NodeClock(), random: new NodeRandom() };
const tokens = (setting: string) => createTokens({ 'auth-token': setting, 'auth-token-ttl': 300 }, ports);

test('simple tokens are the default, also if --auth-token is a token for vault or consul', async () => {
  for (const setting of ['', 'simple', 's.vault-token'])
    expect(await tokens(setting)).toBeInstanceOf(SimpleTokens);
});

test.each([
  `jwt,sign-method=RS256,pub-key=${PUBLIC},priv-key=${PRIVATE},ttl=10m`,
  `jwt,sign-method=PS512,priv-key=${PRIVATE}`,
  `jwt,sign-method=EdDSA,priv-key=${ED}`,
  `jwt,sign-method=HS256,priv-key=${file('secret', Buffer.alloc(32, 1))}`,
])('%s', async (setting) => {
  const made = await tokens(setting);
  const token = await made.issue('u', 3, {} as TokenReplicator);
  expect(await made.find(token, {} as TokenReplicator)).toMatchObject({ user: 'u', revision: 3 });
});

test.each([
  ['jwt', 'sign-method is ""'],
  [`jwt,sign-method=none,priv-key=${PRIVATE}`, 'sign-method is "none"'],
  ['jwt,sign-method=RS256', 'expected at least one'],
  ['jwt,sign-method=HS256', 'priv-key is missing'],
  [`jwt,sign-method=RS256,priv-key=${PRIVATE},ttl=soon`, 'ttl is "soon"'],
  [`jwt,sign-method=RS256,priv-key=${PRIVATE},key=x`, '"key" is not a setting'],
  [`jwt,sign-method=RS256,priv-key=${PRIVATE},priv-key=x`, 'priv-key is set twice'],
  [`jwt,sign-method=RS256,priv-key=${directory}/none`, "can't read a key from"],
  [`jwt,sign-method=RS256,priv-key=${PUBLIC}`, "can't read a key from"],
  [`jwt,sign-method=RS256,priv-key=${ED}`, 'has a key of type ed25519, and RS256 needs rsa'],
  [
    `jwt,sign-method=EdDSA,priv-key=${file('other', generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', ...pem }))},pub-key=${ED_PUBLIC}`,
    'do not belong together',
  ],
])('%s is rejected', async (setting, message) => {
  await expect(tokens(setting)).rejects.toThrow(message);
});
