import { describe, expect, test } from 'vitest';
import type { Verb } from '../../../../src/server/http/router.ts';
import { parseKeyRequest } from '../../../../src/server/v2-http/key-request.ts';

const NOW = 1_000_000.4;

const parse = (verb: Verb, fields: string) => {
  const form = new Map(
    [...new URLSearchParams(fields)].map(([name, value]) => [name, Buffer.from(value)] as const),
  );
  return parseKeyRequest(verb, '/a', form, NOW);
};

describe('a request for /v2/keys', () => {
  test('can read, and wait', () => {
    expect(parse('GET', 'recursive=t&quorum=1')).toEqual({
      type: 'get',
      query: { path: '/a', recursive: true, quorum: true },
    });
    expect(parse('GET', 'wait=true&waitIndex=7&recursive=0&stream=T')).toEqual({
      type: 'watch',
      spec: { path: '/a', recursive: false, startIndex: 7 },
      stream: true,
    });
    expect(parse('GET', 'wait=true&quorum=true').type).toBe('get');
    expect(parse('GET', 'wait=false&waitIndex=7').type).toBe('get');
  });

  test('can change a node, with conditions and a TTL', () => {
    expect(
      parse('PUT', 'value=v&prevExist=false&prevValue=w&prevIndex=18446744073709551615&ttl=5'),
    ).toMatchObject({
      request: {
        kind: 0,
        path: Buffer.from('/a'),
        value: Buffer.from('v'),
        prevExist: false,
        prevValue: Buffer.from('w'),
        prevIndex: Number.MAX_SAFE_INTEGER,
        ttl: { seconds: 5, expiresAtMs: 1_005_000 },
      },
      omitsNode: false,
    });
    expect(parse('PUT', 'refresh=true&ttl=0')).toMatchObject({
      request: { refresh: true, ttl: { seconds: 0, expiresAtMs: 1_000_000 }, prevExist: undefined },
    });
    expect(parse('POST', 'noValueOnSuccess=1')).toMatchObject({ request: { kind: 1 }, omitsNode: true });
    expect(parse('DELETE', 'noValueOnSuccess=1&dir=1')).toMatchObject({
      request: { kind: 2, dir: true },
      omitsNode: false,
    });
  });

  test('has no TTL if it is empty, or ends after the last time that etcd knows', () => {
    for (const ttl of ['', '9223372036', '18446744073709551615'])
      expect(parse('PUT', `ttl=${ttl}`)).toMatchObject({ request: { ttl: undefined } });
    expect(parse('PUT', 'ttl=9223371036')).toMatchObject({ request: { ttl: { seconds: 9_223_371_036 } } });
  });

  test.each<[Verb, string, number, string]>([
    ['PUT', 'prevIndex=abc&ttl=x', 203, 'invalid value for "prevIndex"'],
    ['GET', 'waitIndex=-1', 203, 'invalid value for "waitIndex"'],
    ['GET', 'waitIndex=', 203, 'invalid value for "waitIndex"'],
    ['PUT', 'prevIndex=18446744073709551616', 203, 'invalid value for "prevIndex"'],
    ['GET', 'recursive=yes', 209, 'invalid value for "recursive"'],
    ['GET', 'sorted=', 209, 'invalid value for "sorted"'],
    ['GET', 'wait=truee', 209, 'invalid value for "wait"'],
    ['GET', 'wait=falsely', 209, 'invalid value for "wait"'],
    ['PUT', 'wait=true', 209, '"wait" can only be used with GET requests'],
    ['HEAD', 'wait=true', 209, '"wait" can only be used with GET requests'],
    ['PUT', 'prevValue=', 201, '"prevValue" cannot be empty'],
    ['PUT', 'ttl=1.5', 202, 'invalid value for "ttl"'],
    ['PUT', `ttl=${'1'.repeat(5_000)}`, 202, 'invalid value for "ttl"'],
    ['PUT', 'prevExist=maybe', 209, 'invalid value for prevExist'],
    ['PUT', 'refresh=maybe', 209, 'invalid value for refresh'],
    ['PUT', 'refresh=true&ttl=1&value=x', 211, 'A value was provided on a refresh'],
    ['PUT', 'refresh=true', 212, 'No TTL value set'],
  ])('%s %s is rejected with %d', (verb, fields, errorCode, reason) => {
    expect(() => parse(verb, fields)).toThrow(expect.objectContaining({ errorCode, reason }));
  });
});
