import { expect, test } from 'vitest';
import { proxyFor } from '../../../../src/render/hooks/https-proxy.ts';

const FAR = new URL('https://a.test');

// Go 1.26 gives the same results.
test.each([
  ['', 'localhost:8443 127.9.9.9 [::1] [::ffff:127.0.0.1]', '127.a.test a.localhost a.test.'],
  ['b.test, *', 'a.test 10.0.0.1', ''],
  ['b.test, A.test ,', 'a.test x.a.test:8443', 'xa.test a.test.'],
  ['.a.test,*.b.test', 'x.a.test x.b.test', 'a.test b.test'],
  ['a.test:443,10.0.0.1:8443', 'a.test 10.0.0.1:8443', 'a.test:8443 10.0.0.1'],
  ['10.0.0.9/8,fd00::/8', '10.1.2.3 [fd00::1]', '11.0.0.1 [fe00::1] a.test'],
  ['fd00:0::1,[fd00::2]:443,[fd00::3]', '[fd00::1] [fd00::2]', '[fd00::3]'],
  ['::/0,10.0.0.0/33,10.*,.0.1,a.test b.test,:443', '', '10.0.0.1 a.test'],
  ['bücher.test', 'xn--bcher-kva.test', ''],
])('no_proxy=%s exempts "%s", but not "%s"', (list, direct, proxied) => {
  const hosts = `${direct} ${proxied}`.trim().split(' ');
  const env = { https_proxy: 'proxy:3128', no_proxy: list };
  expect(hosts.filter((host) => proxyFor(new URL(`https://${host}`), env)).join(' ')).toBe(proxied);
});

test.each([
  [{ HTTPS_PROXY: 'ann:pw@upper:1', https_proxy: 'lower' }, 'http://ann:pw@upper:1/'],
  [{ HTTPS_PROXY: '', https_proxy: 'https://lower' }, 'https://lower/'],
  [{ https_proxy: 'p', NO_PROXY: 'b.test', no_proxy: '*' }, 'http://p/'],
  [{ http_proxy: 'p', ALL_PROXY: 'p' }, undefined],
])('%j selects %s', (env, expected) => {
  expect(proxyFor(FAR, env)?.href).toBe(expected);
});

test('plain HTTP is direct', () => {
  expect(proxyFor(new URL('http://a.test'), { http_proxy: 'p', https_proxy: 'p' })).toBeUndefined();
});

test.each(['socks5://ann:12@p', 'ann:12/34@p', 'http://ann:12%@p', 'http://ann:12@'])(
  '%s is an error that quotes no password',
  (value) => {
    expect(() => proxyFor(FAR, { https_proxy: value })).toThrow(/^https_proxy isn't the URL\D+$/);
  },
);
