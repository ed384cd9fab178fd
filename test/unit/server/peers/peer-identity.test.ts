import { expect, test } from 'vitest';
import type { ListenerTls } from '../../../../src/server/listener/tls-files.ts';
import { peerListenerAccess } from '../../../../src/server/peers/peer-identity.ts';

const [HTTP, HTTPS] = ['http://127.0.0.1:2380', 'https://10.0.0.1:2380'];
const NO_CA: ListenerTls = { cert: Buffer.alloc(0), key: Buffer.alloc(0), clientCertAuth: false };
const trusting = (ca: string): ListenerTls => ({ ...NO_CA, ca: Buffer.from(ca), clientCertAuth: true });

test('peers are authenticated only if every URL requires a certificate that clients do not have', () => {
  expect(peerListenerAccess([], undefined, undefined)).toBe('none');
  expect(peerListenerAccess([HTTP], undefined, undefined)).toBe('open');
  expect(peerListenerAccess([HTTPS], NO_CA, undefined)).toBe('open');
  expect(peerListenerAccess([HTTPS, HTTP], trusting('a'), undefined)).toBe('open');
  expect(peerListenerAccess([HTTPS], trusting('a'), trusting('a'))).toBe('open');
  expect(peerListenerAccess([HTTPS], trusting('a'), trusting('b'))).toBe('authenticated');
  const named = { ...trusting('a'), allowed: { commonNames: ['confetd-peer'], hosts: [] } };
  expect(peerListenerAccess([HTTPS], named, trusting('a'))).toBe('authenticated');
});
