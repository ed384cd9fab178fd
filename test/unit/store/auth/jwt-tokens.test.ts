import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { expect, test } from 'vitest';
import type { Clock } from '../../../../src/lib/io/clock.ts';
import { JwtTokens } from '../../../../src/store/auth/jwt-tokens.ts';

const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const algorithm = 'ES256';
const issuedMs = Date.UTC(2026, 0, 1);

function member({ privateKey, publicKey }: { privateKey?: KeyObject; publicKey: KeyObject } = keys) {
  const time = { nowMs: issuedMs };
  const clock = { wallMs: () => time.nowMs } as Clock;
  return {
    time,
    tokens: new JwtTokens({ clock, algorithm, verifyWith: publicKey, signWith: privateKey, ttlMs: 60_000 }),
  };
}

test("a token has etcd's claims, and every member with the key accepts it until it expires", async () => {
  const token = await member().tokens.issue('u', 7);
  const [header, claims] = token.split('.').map((part) => Buffer.from(part, 'base64url').toString());
  expect([JSON.parse(header ?? ''), JSON.parse(claims ?? '')]).toEqual([
    { alg: 'ES256', typ: 'JWT' },
    { username: 'u', revision: 7, exp: issuedMs / 1000 + 60 },
  ]);
  const { tokens, time } = member({ publicKey: keys.publicKey });
  const found = await tokens.find(token);
  expect(found).toMatchObject({ user: 'u', revision: 7 });
  // Its signature isn't checked again.
  expect(tokens.find(token)).toBe(found);
  time.nowMs += 60_000;
  expect(tokens.find(token)).toBeUndefined();
  expect(await tokens.find(token)).toBeUndefined();
});

test('tokens signed with another key, tampered tokens and malformed tokens are invalid', async () => {
  const other = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const { tokens } = member();
  const token = await tokens.issue('u', 7);
  const forged = await member(other).tokens.issue('u', 7);
  const unsigned = `${Buffer.from('{"alg":"none"}').toString('base64url')}.${token.split('.')[1]}.`;
  for (const invalid of [forged, unsigned, `${token.slice(0, -8)}AAAAAAAA`, 'x', 'abcdefghijklmnop.3'])
    expect(await tokens.find(invalid), invalid).toBeUndefined();
});

test('a member without the private key cannot issue tokens', async () => {
  const { tokens } = member({ publicKey: keys.publicKey });
  await expect(tokens.issue('u', 1)).rejects.toThrow('--auth-token has no priv-key');
});
