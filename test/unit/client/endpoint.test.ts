import { expect, test } from 'vitest';
import { parseEndpoint } from '../../../src/client/endpoint.ts';

test.each([
  ['127.0.0.1:2379', '127.0.0.1:2379', undefined],
  ['http://h:1', 'h:1', false],
  ['https://h:1/', 'h:1', true],
  [' h:1 ', 'h:1', undefined],
  ['[::1]:2379', '[::1]:2379', undefined],
  ['unix:///run/x.sock', 'unix:/run/x.sock', false],
])('parses %s', (text, target, tls) => expect(parseEndpoint(text)).toMatchObject({ target, tls }));

test.each(['', 'h', 'ftp://h:1', 'http://h', 'h:1/path', 'h:port'])('%j is rejected', (text) => {
  expect(() => parseEndpoint(text)).toThrow(expect.objectContaining({ code: 'usage' }));
});
