import { describe, expect, test } from 'vitest';
import { ConfetdError } from '../../../../src/lib/errors.ts';
import { parseListenUrl } from '../../../../src/server/listener/listen-url.ts';

describe('listen URLs', () => {
  test.each([
    ['http://127.0.0.1:2379', { host: '127.0.0.1', port: 2379, tls: false }],
    ['http://localhost:4001', { host: '127.0.0.1', port: 4001, tls: false }],
    ['http://[::1]:0', { host: '::1', port: 0, tls: false }],
    ['https://10.0.0.1', { host: '10.0.0.1', port: 2379, tls: true }],
    ['unix://db:2379', { path: './db:2379', host: 'db', port: 0, tls: false }],
    ['unixs:///run/confetd.sock', { path: '/run/confetd.sock', host: 'localhost', port: 0, tls: true }],
  ])('%s', (url, expected) => {
    expect(parseListenUrl(url)).toEqual(expected);
  });

  test.each([
    '127.0.0.1:2379',
    'ftp://h:1',
    'http://',
    'http://h:99999',
    'http://h:1/path',
    'http://u@h:1',
    '',
  ])('rejects %j, saying what is expected', (url) => {
    const parse = () => parseListenUrl(url);
    expect(parse).toThrow(ConfetdError);
    expect(parse).toThrow(/expected http:\/\/ADDRESS:PORT/);
  });
});
