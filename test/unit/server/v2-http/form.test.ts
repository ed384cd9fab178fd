import { describe, expect, test } from 'vitest';
import type { HttpRequest } from '../../../../src/server/http/router.ts';
import { readForm } from '../../../../src/server/v2-http/form.ts';

const URL_ENCODED = 'application/x-www-form-urlencoded';

const read = async (
  body: string,
  { verb = 'PUT', query = '', type = URL_ENCODED }: { verb?: string; query?: string; type?: string } = {},
): Promise<Record<string, string>> => {
  const form = await readForm({
    verb,
    query,
    headers: type === '' ? {} : { 'content-type': type },
    body: async () => Buffer.from(body, 'latin1'),
  } as HttpRequest);
  return Object.fromEntries([...form].map(([name, value]) => [name, value.toString('latin1')]));
};

describe('a form', () => {
  test('has the fields of the body, then those of the query; the first one of a name counts', async () => {
    expect(await read('a=1&b=&c&&a=2&=d', { query: 'a=3&e=%41+%2b' })).toEqual({
      a: '1',
      b: '',
      c: '',
      '': 'd',
      e: 'A +',
    });
  });

  test('can contain any bytes', async () => {
    expect(await read('a=%00%ff\xfe&%62=x')).toEqual({ a: '\0\xff\xfe', b: 'x' });
  });

  test('is read from the body only as in Go', async () => {
    const query = 'q=1';
    expect(await read('a=1', { query, verb: 'DELETE' })).toEqual({ q: '1' });
    expect(await read('a=1', { query, type: '' })).toEqual({ q: '1' });
    expect(await read('a=1', { query, type: 'multipart/form-data; boundary=x' })).toEqual({ q: '1' });
    for (const type of [`${URL_ENCODED}; charset="utf-8"`, URL_ENCODED.toUpperCase(), `${URL_ENCODED} ;`])
      expect(await read('a=1', { type })).toEqual({ a: '1' });
  });

  test.each([
    ['a=%zz', 'invalid URL escape "%zz"'],
    ['a=1%4', 'invalid URL escape "%4"'],
    ['%=1', 'invalid URL escape "%"'],
    ['a=1;b=2', 'invalid semicolon separator in query'],
    ['&'.repeat(1_001), 'there are more than 1000 fields'],
  ])('rejects %j', async (body, reason) => {
    const expected = { errorCode: 210, reason };
    await expect(read(body)).rejects.toMatchObject(expected);
    await expect(read('', { query: body })).rejects.toMatchObject(expected);
  });

  test.each([
    ['bad/;;;', 'mime: expected token after slash'],
    ['bad x', 'mime: expected slash after first token'],
    ['a/b c', 'mime: unexpected content after media subtype'],
    ['/x', 'mime: no media type'],
    [`${URL_ENCODED}; x`, 'mime: invalid media parameter'],
    // Takes hours unless the time is proportional to the length.
    [`${URL_ENCODED};a=b${' '.repeat(2_000_000)}x`, 'mime: invalid media parameter'],
  ])('rejects the type %.80s', async (type, reason) => {
    await expect(read('a=1', { type })).rejects.toMatchObject({ errorCode: 210, reason });
  });
});
