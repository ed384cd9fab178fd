import { expect, test } from 'vitest';
import { readConfig } from '../../../../src/config/config.ts';
import { createExposure } from '../../../../src/main/daemon/listeners.ts';
import { EXPOSED_PORT } from '../../../support/messages.ts';

/** The warnings about a daemon with these flags that listens for clients on these URLs. */
function warnings(urls: readonly string[], flags: readonly string[] = [], hasUsers = false): string[] {
  const config = readConfig(flags, {});
  if (config === undefined) throw new Error('help was not requested');
  const exposure = createExposure(config.flags, () => hasUsers);
  for (const url of urls) {
    const { hostname, port } = new URL(url);
    exposure.add('clients', url, { host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) });
  }
  return exposure.warnings();
}

const OPEN = 'http://10.0.0.5:2379';
const SECURE = 'https://10.0.0.5:2379';
const CA = ['--trusted-ca-file=/ca', '--cert-file=/c', '--key-file=/k'];

test('ports on the network are warned about once, with what to do; loopback is not', () => {
  expect(warnings(['http://127.0.0.1:2379', 'http://[::1]:2379'])).toEqual([]);
  expect(warnings([OPEN, 'http://127.0.0.1:2379', 'http://[::]:2379'])).toEqual([
    `10.0.0.5:2379, [::]:2379: ${EXPOSED_PORT} without authentication: whoever connects can read and change all keys, and so the files made from them; run \`confetctl certs init\` for TLS with certificates, or listen on this machine only: --listen-client-urls http://127.0.0.1:2379; if a firewall protects this port, --insecure-listen ends this warning`,
  ]);
});

test.each([
  ['TLS alone verifies nobody', [SECURE], [], false, /without authentication/],
  ['client certificates', [SECURE], CA, false, undefined],
  ['a CA has no effect without TLS', [OPEN], CA, false, /without authentication/],
  ['users over TLS', [SECURE], [], true, undefined],
  ['users without TLS', [OPEN], [], true, /not encrypted: .* passwords/],
  ['a firewall', [OPEN], ['--insecure-listen'], false, undefined],
])('%s', (_what, urls, flags, hasUsers, sentence) => {
  const expected = sentence === undefined ? [] : [expect.stringMatching(sentence)];
  expect(warnings(urls, flags, hasUsers)).toEqual(expected);
});

test('peer ports need certificates of their own', () => {
  const exposure = (flags: readonly string[]) => {
    const config = readConfig(flags, {});
    const made = createExposure(config?.flags as never, () => true);
    made.add('peers', 'https://10.0.0.5:2380', { host: '10.0.0.5', port: 2380 });
    return made.warnings();
  };
  expect(exposure([])).toEqual([expect.stringMatching(/act as a member/)]);
  expect(exposure(['--peer-trusted-ca-file=/ca'])).toEqual([]);
});

test("a proxy doesn't claim that its cluster has no users", () => {
  const exposure = createExposure(readConfig([], {})?.flags as never, () => false);
  exposure.add('proxy', OPEN, { host: '10.0.0.5', port: 2379 });
  expect(exposure.warnings()).toEqual([
    expect.stringMatching(
      /without TLS with client certificates: .* all keys unless it has authentication enabled/,
    ),
  ]);
});
