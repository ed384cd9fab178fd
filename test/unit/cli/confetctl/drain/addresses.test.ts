import { expect, test } from 'vitest';
import { parseAddressList } from '../../../../../src/cli/confetctl/drain/addresses.ts';
import { addressesInValue } from '../../../../../src/lib/text/value-addresses.ts';

test.each([
  ['10.0.0.5:80\n', '10.0.0.5:80'],
  ['\ufeff \t10.0.0.5:80\r\n', '10.0.0.5:80'],
  ['\ufeff{"address": "10.0.0.5:80\\n"}\n', '10.0.0.5:80'],
  ['[FD00:0::5]:80', '[fd00::5]:80'],
  ['[::ffff:10.0.0.5]:80', '10.0.0.5:80'],
  ['Web1:80 weight=2', 'web1:80'],
  ['a:1, b:2 c:3', 'a:1 b:2 c:3'],
  ['https://user:secret@web1/path', 'web1:443'],
  ['server a 10.0.0.5:80 check addr 10.0.0.6:81', '10.0.0.5:80'],
  ['server 10.0.0.5:80 down;', '10.0.0.5:80'],
  ['{"address": "10.0.0.5:80", "host": "other:1"}', '10.0.0.5:80'],
  ['{"Address": "fd00::5", "Port": 80}', '[fd00::5]:80'],
  ['[{"host": "a", "port": "1"}, "b:2"]', 'a:1 b:2'],
  ...['', 'blue', '8001', '12:30', '10.0.0.5', 'a:65536', 'unix:/run/a.sock', '{"host": "a"}'].map((text) => [
    text,
    '',
  ]),
])('%j has the addresses %j', (value, addresses) => {
  expect(addressesInValue(value).join(' ')).toBe(addresses);
});

test('a list has each address once, and a bounded number of them', () => {
  expect(parseAddressList('--drain', 'a:1,A:1,http://b')).toEqual(['a:1', 'b:80']);
  const many = Array.from({ length: 257 }, (_, index) => `a:${index + 1}`).join();
  expect(() => parseAddressList('--drain', many)).toThrow('at most 256');
});
