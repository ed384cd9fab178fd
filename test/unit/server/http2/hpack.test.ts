import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HeaderDecoder } from '../../../../src/server/http2/hpack/decoder.js';
import { HeaderEncoder } from '../../../../src/server/http2/hpack/encoder.js';
import { decodeHuffman, encodeHuffman } from '../../../../src/server/http2/hpack/huffman.js';

const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');

function decoder(tableBytes = 4_096, listBytes = 65_536) {
  return new HeaderDecoder({ tableBytes, listBytes }, (fields, isComplete) => ({ fields, isComplete }));
}

/** The requests and responses of RFC 7541, appendix C.3 to C.6: each list is one connection. */
const EXAMPLES: readonly (readonly [string, number, readonly (readonly [string, string])[]])[] = [
  [
    'requests without Huffman coding',
    4_096,
    [
      [
        '8286 8441 0f77 7777 2e65 7861 6d70 6c65 2e63 6f6d',
        ':method GET,:scheme http,:path /,:authority www.example.com',
      ],
      [
        '8286 84be 5808 6e6f 2d63 6163 6865',
        ':method GET,:scheme http,:path /,:authority www.example.com,cache-control no-cache',
      ],
      [
        '8287 85bf 400a 6375 7374 6f6d 2d6b 6579 0c63 7573 746f 6d2d 7661 6c75 65',
        ':method GET,:scheme https,:path /index.html,:authority www.example.com,custom-key custom-value',
      ],
    ],
  ],
  [
    'requests with Huffman coding',
    4_096,
    [
      [
        '8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff',
        ':method GET,:scheme http,:path /,:authority www.example.com',
      ],
      [
        '8286 84be 5886 a8eb 1064 9cbf',
        ':method GET,:scheme http,:path /,:authority www.example.com,cache-control no-cache',
      ],
      [
        '8287 85bf 4088 25a8 49e9 5ba9 7d7f 8925 a849 e95b b8e8 b4bf',
        ':method GET,:scheme https,:path /index.html,:authority www.example.com,custom-key custom-value',
      ],
    ],
  ],
  [
    'responses that evict entries from a small table',
    256,
    [
      [
        '4882 6402 5885 aec3 771a 4b61 96d0 7abe 9410 54d4 44a8 2005 9504 0b81 66e0 82a6 2d1b ff6e 919d 29ad 1718 63c7 8f0b 97c8 e9ae 82ae 43d3',
        ':status 302,cache-control private,date Mon; 21 Oct 2013 20:13:21 GMT,location https://www.example.com',
      ],
      [
        '4883 640e ffc1 c0bf',
        ':status 307,cache-control private,date Mon; 21 Oct 2013 20:13:21 GMT,location https://www.example.com',
      ],
    ],
  ],
];

describe('header blocks', () => {
  it.each(EXAMPLES)('of the RFC: %s', (_what, tableBytes, blocks) => {
    const sut = decoder(tableBytes);
    for (const [block, expected] of blocks) {
      const fields = expected.split(',').flatMap((field) => {
        const space = field.indexOf(' ');
        return [field.slice(0, space), field.slice(space + 1).replace(';', ',')];
      });
      expect(sut.decode(hex(block)).fields).toEqual(fields);
    }
  });

  it('are encoded as in the RFC, with a table and without one', () => {
    const request = [':method', 'GET', ':scheme', 'http', ':path', '/', ':authority', 'www.example.com'];
    const encoder = new HeaderEncoder(4_096);
    expect(encoder.encode(request)).toEqual(hex('8286 8441 8cf1 e3c2 e5f2 3a6b a0ab 90f4 ff'));
    expect(encoder.encode(request)).toEqual(hex('8286 84be'));
    const stateless = new HeaderEncoder();
    expect(stateless.encode(request)).toEqual(stateless.encode(request));
  });

  it('survive a round trip, whatever they contain and however small the table is', () => {
    const text = fc.string({
      unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)),
    });
    const fields = fc
      .array(fc.tuple(fc.constantFrom('a', 'b', ':path', 'accept'), text))
      .map((all) => all.flat());
    fc.assert(
      fc.property(fc.array(fields), fc.integer({ min: 0, max: 200 }), (blocks, tableBytes) => {
        const [encoder, sut] = [new HeaderEncoder(tableBytes), decoder(tableBytes)];
        for (const block of blocks) expect(sut.decode(encoder.encode(block)).fields).toEqual(block);
      }),
    );
  });

  it('are cached only until the dynamic table changes', () => {
    const [encoder, sut] = [new HeaderEncoder(4_096), decoder()];
    const first = encoder.encode(['a', '1']);
    const known = Buffer.from([0xbe]);
    expect(sut.decode(first).fields).toEqual(['a', '1']);
    expect(sut.decode(known)).toBe(sut.decode(known));
    sut.decode(encoder.encode(['a', '2']));
    expect(sut.decode(known).fields).toEqual(['a', '2']);
  });

  it('that are too long still update the dynamic table', () => {
    const [encoder, sut] = [new HeaderEncoder(4_096), decoder(4_096, 100)];
    const long = encoder.encode(['a', '1', 'b', 'x'.repeat(100), 'c', '2']);
    expect(sut.decode(long)).toEqual({ fields: ['a', '1'], isComplete: false });
    expect(sut.decode(encoder.encode(['c', '2']))).toEqual({ fields: ['c', '2'], isComplete: true });
  });

  it.each([
    ['an index that has no entry', 'be'],
    ['index 0', '80'],
    ['a number that is too long', 'ff ff ff ff ff ff 01'],
    ['a string that is truncated', '00 05 61'],
    ['a table above the limit', '3f e2 1f'],
    ['a change of the table after a header', '82 20'],
    ['padding of a whole byte', '00 82 1f ff 01 61'],
    ['padding with a bit that is not set', '00 81 18 01 61'],
    ['the end-of-string code', '00 84 ff ff ff ff 01 61'],
  ])('with %s are rejected', (_what, block) => {
    expect(() => decoder().decode(hex(block))).toThrow(expect.objectContaining({ code: 9 }));
  });

  it('contain Huffman codes for all bytes', () => {
    const text = Array.from({ length: 256 }, (_, byte) => String.fromCharCode(byte)).join('');
    const encoded = encodeHuffman(text);
    expect(decodeHuffman(encoded, 0, encoded.length)).toBe(text);
  });
});
