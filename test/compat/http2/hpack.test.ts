import { CONTINUATION, DATA, frame, HEADERS, settings } from '../../unit/server/http2-wire.js';
import { describeCases, OK } from './conformance.js';
import { END_HEADERS, END_STREAM, HEADER_TABLE_SIZE } from './connection.js';
import { block, fields, integer, RANGE, RANGE_K, text } from './request.js';

const INDEXED = 0x80;
const INCREMENTAL = 0x40;
const SIZE_UPDATE = 0x20;
const NEVER_INDEXED = 0x10;
const WITHOUT_INDEXING = 0;
/** The index of :path in the static table, and the first index after that table (RFC 7541, appendix A). */
const [PATH, FIRST_DYNAMIC] = [4, 62];
const TABLE_SIZE = 4096;

const COMPRESSION = 'GOAWAY COMPRESSION_ERROR';
const RANGE_PATH = '/etcdserverpb.KV/Range';
const OTHER_FIELDS = block(fields({ ':path': undefined }));

const bytes = (...values: readonly number[]) => Buffer.from(values);
const index = (value: number) => integer(value, 7, INDEXED);
const resize = (size: number) => integer(size, 5, SIZE_UPDATE);
/** A string literal of bytes that are already Huffman-coded. */
const huffman = (...values: readonly number[]) =>
  Buffer.concat([bytes(0x80 | values.length), bytes(...values)]);
/** RANGE_PATH as encoded by Node's HPACK encoder, which is independent of confetd's. */
const HUFFMAN_PATH = huffman(...Buffer.from('60a924882d9dcb6571af9b8b1b4754c5', 'hex'));
/** A request with this block on a stream. */
const call = (stream: number, ...parts: readonly Buffer[]) =>
  Buffer.concat([
    frame(HEADERS, END_HEADERS, stream, Buffer.concat(parts)),
    frame(DATA, END_STREAM, stream, RANGE_K),
  ]);
const literal = (name: Buffer, value: Buffer) => Buffer.concat([name, value]);
/** A valid request that ends with an extra field, which the server ignores. */
const withField = (...parts: readonly Buffer[]) => call(1, block(RANGE), ...parts);
/** `insertPath` adds the path to the dynamic table, and `insertEntry` adds an entry of `size` bytes. */
const insertPath = literal(integer(PATH, 6, INCREMENTAL), text(RANGE_PATH));
const insertEntry = (size: number) => block([['x', 'a'.repeat(size - 33)]], INCREMENTAL);
/** The overhead of an entry in the dynamic table (RFC 7541, section 4.1). */
const OVERHEAD = 32;
const PATH_BYTES = ':path'.length + RANGE_PATH.length + OVERHEAD;

describeCases('header fields as RFC 7541 represents them (section 6)', [
  {
    title: 'indexed fields of the static table',
    // POST, http
    sent: call(1, index(3), index(6), insertPath, block(RANGE.slice(3))),
    expected: OK,
  },
  ...Object.entries({ INCREMENTAL, WITHOUT_INDEXING, NEVER_INDEXED }).flatMap(([name, representation]) =>
    [text(RANGE_PATH), HUFFMAN_PATH].flatMap((path, huffmanCoded) => {
      const prefix = representation === INCREMENTAL ? 6 : 4;
      const coding = huffmanCoded === 1 ? 'Huffman-coded' : 'plain';
      return [
        {
          title: `${name}, indexed name, ${coding}`,
          sent: call(1, integer(PATH, prefix, representation), path, OTHER_FIELDS),
          expected: OK,
        },
        {
          title: `${name}, new name, ${coding}`,
          sent: call(1, bytes(representation), text(':path'), path, OTHER_FIELDS),
          expected: OK,
        },
      ];
    }),
  ),
  { title: 'an index of 0', sent: withField(index(0)), expected: COMPRESSION },
  {
    title: 'an index beyond an empty dynamic table',
    sent: withField(index(FIRST_DYNAMIC)),
    expected: COMPRESSION,
  },
  {
    title: 'an index beyond the dynamic table',
    sent: [call(1, insertPath, OTHER_FIELDS), call(3, index(FIRST_DYNAMIC + 1), OTHER_FIELDS)],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    title: 'the index of a name beyond the dynamic table',
    sent: withField(literal(integer(FIRST_DYNAMIC, 6, INCREMENTAL), text('a'))),
    expected: COMPRESSION,
  },
]);

describeCases('the dynamic table (RFC 7541, section 4)', [
  {
    title: 'an entry of an earlier request',
    sent: [call(1, insertPath, OTHER_FIELDS), call(3, index(FIRST_DYNAMIC), OTHER_FIELDS)],
    stream: 3,
    expected: OK,
  },
  {
    title: 'an entry of a malformed request',
    sent: [
      call(1, insertPath, block([['X', '']]), OTHER_FIELDS),
      call(3, index(FIRST_DYNAMIC), OTHER_FIELDS),
    ],
    stream: 3,
    expected: OK,
  },
  {
    title: 'an entry of the trailers of a stream that was reset',
    sent: [
      frame(HEADERS, END_HEADERS, 1, block(RANGE)),
      frame(3, 0, 1, bytes(0, 0, 0, 8)),
      call(3, insertPath, OTHER_FIELDS),
      call(5, index(FIRST_DYNAMIC), OTHER_FIELDS),
    ],
    stream: 5,
    expected: OK,
  },
  {
    title: 'an entry that fits exactly',
    sent: [
      call(1, insertPath, insertEntry(TABLE_SIZE - PATH_BYTES), OTHER_FIELDS),
      call(3, index(FIRST_DYNAMIC + 1), OTHER_FIELDS),
    ],
    stream: 3,
    expected: OK,
  },
  {
    title: 'an evicted entry',
    sent: [
      call(1, insertPath, insertEntry(TABLE_SIZE - PATH_BYTES + 1), OTHER_FIELDS),
      call(3, index(FIRST_DYNAMIC + 1), OTHER_FIELDS),
    ],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    title: 'an entry larger than the table, which empties it',
    sent: [
      call(1, insertPath, insertEntry(TABLE_SIZE + 1), OTHER_FIELDS),
      call(3, index(FIRST_DYNAMIC), OTHER_FIELDS),
    ],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    title: 'an entry whose name is the one it evicts',
    sent: [
      call(1, insertPath, OTHER_FIELDS),
      call(
        3,
        resize(PATH_BYTES),
        literal(integer(FIRST_DYNAMIC, 6, INCREMENTAL), text(RANGE_PATH)),
        OTHER_FIELDS,
      ),
      call(5, index(FIRST_DYNAMIC), OTHER_FIELDS),
    ],
    stream: 5,
    expected: OK,
  },
  { title: 'two size updates', sent: call(1, resize(0), resize(TABLE_SIZE), block(RANGE)), expected: OK },
  {
    title: 'a size update of 0, which empties the table',
    sent: [
      call(1, insertPath, OTHER_FIELDS),
      call(3, resize(0), resize(TABLE_SIZE), index(FIRST_DYNAMIC), OTHER_FIELDS),
    ],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    title: 'a size update above SETTINGS_HEADER_TABLE_SIZE',
    sent: (connection) =>
      call(1, resize(connection.setting(HEADER_TABLE_SIZE, TABLE_SIZE) + 1), block(RANGE)),
    expected: COMPRESSION,
  },
  { title: 'a size update after a field', sent: withField(resize(0)), expected: COMPRESSION },
  {
    title: 'a client without a dynamic table',
    sent: [call(1, block(RANGE)), call(3, block(RANGE))],
    settings: [[HEADER_TABLE_SIZE, 0]],
    stream: 3,
    expected: OK,
  },
  {
    title: 'a client that gives up its dynamic table',
    sent: [
      call(1, block(RANGE)),
      settings([HEADER_TABLE_SIZE, 0], [HEADER_TABLE_SIZE, TABLE_SIZE]),
      call(3, block(RANGE)),
    ],
    stream: 3,
    expected: OK,
  },
]);

describeCases('integers and strings (RFC 7541, section 5)', [
  {
    title: 'an integer with more zeros than it needs',
    sent: withField(bytes(0x0f, 0x80 + 2, 0x80, 0), text('a')),
    expected: `${OK} | ${COMPRESSION}`,
  },
  {
    title: 'an integer above 2^32',
    sent: withField(bytes(0xff, 0xff, 0xff, 0xff, 0xff, 0x7f)),
    expected: COMPRESSION,
  },
  {
    title: 'an unterminated integer',
    sent: withField(bytes(0xff, ...Array.from({ length: 100 }, () => 0x80))),
    expected: COMPRESSION,
  },
  { title: 'a truncated integer', sent: withField(bytes(0xff, 0x80)), expected: COMPRESSION },
  { title: 'a truncated string', sent: withField(bytes(0, 5, 0x61)), expected: COMPRESSION },
  { title: 'a name without a value', sent: withField(bytes(0, 1, 0x61)), expected: COMPRESSION },
  {
    title: 'a string of 2^32 - 1 bytes',
    sent: withField(bytes(0, 0x7f, 0x80, 0xff, 0xff, 0xff, 0x0f)),
    expected: COMPRESSION,
  },
  {
    title: 'a string in several frames',
    sent: [
      frame(HEADERS, 0, 1, Buffer.concat([block(RANGE), bytes(0, 1, 0x61, 2, 0x62)])),
      frame(CONTINUATION, END_HEADERS, 1, bytes(0x62)),
      frame(DATA, END_STREAM, 1, RANGE_K),
    ],
    expected: OK,
  },
  // `a` is 00011, and padding consists of ones.
  { title: 'Huffman: padding', sent: withField(bytes(0, 1, 0x61), huffman(0b00011111)), expected: OK },
  {
    title: 'Huffman: padding of more than 7 bits',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011111, 0xff)),
    expected: COMPRESSION,
  },
  {
    title: 'Huffman: padding of zeros',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011000)),
    expected: COMPRESSION,
  },
  {
    title: 'Huffman: the EOS symbol in a string',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011111, 0xff, 0xff, 0xff, 0b11100011)),
    expected: COMPRESSION,
  },
]);
