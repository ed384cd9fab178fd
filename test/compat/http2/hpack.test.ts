import { CONTINUATION, DATA, frame, HEADERS, settings } from '../../unit/server/http2-wire.js';
import { check, OK } from './cases.js';
import { END_HEADERS, END_STREAM, HEADER_TABLE_SIZE } from './connection.js';
import { block, fields, integer, RANGE, RANGE_K, text } from './request.js';

const INDEXED = 0x80;
const INCREMENTAL = 0x40;
const SIZE_UPDATE = 0x20;
const NEVER_INDEXED = 0x10;
const WITHOUT_INDEXING = 0;
/** In the static table (RFC 7541, appendix A). */
const [PATH, FIRST_DYNAMIC] = [4, 62];
const TABLE_SIZE = 4096;

const COMPRESSION = 'GOAWAY COMPRESSION_ERROR';
const RANGE_PATH = '/etcdserverpb.KV/Range';
const OTHERS = block(fields({ ':path': undefined }));

const bytes = (...values: readonly number[]) => Buffer.from(values);
const index = (value: number) => integer(value, 7, INDEXED);
const resize = (size: number) => integer(size, 5, SIZE_UPDATE);
/** Huffman-coded bytes, with a length of their own. */
const huffman = (...values: readonly number[]) =>
  Buffer.concat([bytes(0x80 | values.length), bytes(...values)]);
/** RANGE_PATH, by an encoder that isn't ours: Node's. */
const HUFFMAN_PATH = huffman(...Buffer.from('60a924882d9dcb6571af9b8b1b4754c5', 'hex'));
/** A request with this block on a stream. */
const call = (stream: number, ...parts: readonly Buffer[]) =>
  Buffer.concat([
    frame(HEADERS, END_HEADERS, stream, Buffer.concat(parts)),
    frame(DATA, END_STREAM, stream, RANGE_K),
  ]);
const literal = (name: Buffer, value: Buffer) => Buffer.concat([name, value]);
/** After all other fields, a field that nobody reads. */
const withField = (...parts: readonly Buffer[]) => call(1, block(RANGE), ...parts);
/** Enters the path into the dynamic table, followed by `size` bytes of other entries. */
const enterPath = literal(integer(PATH, 6, INCREMENTAL), text(RANGE_PATH));
const enter = (size: number) => block([['x', 'a'.repeat(size - 33)]], INCREMENTAL);
/** A name and a value of 1 byte each, and an entry's overhead. */
const OVERHEAD = 32;
const PATH_BYTES = ':path'.length + RANGE_PATH.length + OVERHEAD;

check('header fields as RFC 7541 represents them (section 6)', [
  {
    what: 'indexed fields of the static table',
    // POST, http
    sent: call(1, index(3), index(6), enterPath, block(RANGE.slice(3))),
    expected: OK,
  },
  ...Object.entries({ INCREMENTAL, WITHOUT_INDEXING, NEVER_INDEXED }).flatMap(([name, representation]) =>
    [text(RANGE_PATH), HUFFMAN_PATH].flatMap((path, huffmanCoded) => {
      const prefix = representation === INCREMENTAL ? 6 : 4;
      const coding = huffmanCoded === 1 ? 'Huffman-coded' : 'plain';
      return [
        {
          what: `${name}, indexed name, ${coding}`,
          sent: call(1, integer(PATH, prefix, representation), path, OTHERS),
          expected: OK,
        },
        {
          what: `${name}, new name, ${coding}`,
          sent: call(1, bytes(representation), text(':path'), path, OTHERS),
          expected: OK,
        },
      ];
    }),
  ),
  { what: 'an index of 0', sent: withField(index(0)), expected: COMPRESSION },
  {
    what: 'an index beyond an empty dynamic table',
    sent: withField(index(FIRST_DYNAMIC)),
    expected: COMPRESSION,
  },
  {
    what: 'an index beyond the dynamic table',
    sent: [call(1, enterPath, OTHERS), call(3, index(FIRST_DYNAMIC + 1), OTHERS)],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    what: 'the index of a name beyond the dynamic table',
    sent: withField(literal(integer(FIRST_DYNAMIC, 6, INCREMENTAL), text('a'))),
    expected: COMPRESSION,
  },
]);

check('the dynamic table (RFC 7541, section 4)', [
  {
    what: 'an entry of an earlier request',
    sent: [call(1, enterPath, OTHERS), call(3, index(FIRST_DYNAMIC), OTHERS)],
    stream: 3,
    expected: OK,
  },
  {
    what: 'an entry of a malformed request',
    sent: [call(1, enterPath, block([['X', '']]), OTHERS), call(3, index(FIRST_DYNAMIC), OTHERS)],
    stream: 3,
    expected: OK,
  },
  {
    what: 'an entry of the trailers of a stream that was reset',
    sent: [
      frame(HEADERS, END_HEADERS, 1, block(RANGE)),
      frame(3, 0, 1, bytes(0, 0, 0, 8)),
      call(3, enterPath, OTHERS),
      call(5, index(FIRST_DYNAMIC), OTHERS),
    ],
    stream: 5,
    expected: OK,
  },
  {
    what: 'an entry that just has room',
    sent: [
      call(1, enterPath, enter(TABLE_SIZE - PATH_BYTES), OTHERS),
      call(3, index(FIRST_DYNAMIC + 1), OTHERS),
    ],
    stream: 3,
    expected: OK,
  },
  {
    what: 'an evicted entry',
    sent: [
      call(1, enterPath, enter(TABLE_SIZE - PATH_BYTES + 1), OTHERS),
      call(3, index(FIRST_DYNAMIC + 1), OTHERS),
    ],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    what: 'an entry larger than the table, which empties it',
    sent: [call(1, enterPath, enter(TABLE_SIZE + 1), OTHERS), call(3, index(FIRST_DYNAMIC), OTHERS)],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    what: 'an entry whose name is the one it evicts',
    sent: [
      call(1, enterPath, OTHERS),
      call(3, resize(PATH_BYTES), literal(integer(FIRST_DYNAMIC, 6, INCREMENTAL), text(RANGE_PATH)), OTHERS),
      call(5, index(FIRST_DYNAMIC), OTHERS),
    ],
    stream: 5,
    expected: OK,
  },
  { what: 'two size updates', sent: call(1, resize(0), resize(TABLE_SIZE), block(RANGE)), expected: OK },
  {
    what: 'a size update of 0, which empties the table',
    sent: [call(1, enterPath, OTHERS), call(3, resize(0), resize(TABLE_SIZE), index(FIRST_DYNAMIC), OTHERS)],
    stream: 3,
    expected: COMPRESSION,
  },
  {
    what: 'a size update above SETTINGS_HEADER_TABLE_SIZE',
    sent: (connection) =>
      call(1, resize(connection.setting(HEADER_TABLE_SIZE, TABLE_SIZE) + 1), block(RANGE)),
    expected: COMPRESSION,
  },
  { what: 'a size update after a field', sent: withField(resize(0)), expected: COMPRESSION },
  {
    what: 'a client without a dynamic table',
    sent: [call(1, block(RANGE)), call(3, block(RANGE))],
    settings: [[HEADER_TABLE_SIZE, 0]],
    stream: 3,
    expected: OK,
  },
  {
    what: 'a client that gives up its dynamic table',
    sent: [
      call(1, block(RANGE)),
      settings([HEADER_TABLE_SIZE, 0], [HEADER_TABLE_SIZE, TABLE_SIZE]),
      call(3, block(RANGE)),
    ],
    stream: 3,
    expected: OK,
  },
]);

check('integers and strings (RFC 7541, section 5)', [
  {
    what: 'an integer with more zeros than it needs',
    sent: withField(bytes(0x0f, 0x80 + 2, 0x80, 0), text('a')),
    expected: `${OK} | ${COMPRESSION}`,
  },
  {
    what: 'an integer above 2^32',
    sent: withField(bytes(0xff, 0xff, 0xff, 0xff, 0xff, 0x7f)),
    expected: COMPRESSION,
  },
  {
    what: 'an integer that never ends',
    sent: withField(bytes(0xff, ...Array.from({ length: 100 }, () => 0x80))),
    expected: COMPRESSION,
  },
  { what: 'an integer that the block cuts off', sent: withField(bytes(0xff, 0x80)), expected: COMPRESSION },
  { what: 'a string that the block cuts off', sent: withField(bytes(0, 5, 0x61)), expected: COMPRESSION },
  { what: 'a name without a value', sent: withField(bytes(0, 1, 0x61)), expected: COMPRESSION },
  {
    what: 'a string of 2^32 - 1 bytes',
    sent: withField(bytes(0, 0x7f, 0x80, 0xff, 0xff, 0xff, 0x0f)),
    expected: COMPRESSION,
  },
  {
    what: 'a string in several frames',
    sent: [
      frame(HEADERS, 0, 1, Buffer.concat([block(RANGE), bytes(0, 1, 0x61, 2, 0x62)])),
      frame(CONTINUATION, END_HEADERS, 1, bytes(0x62)),
      frame(DATA, END_STREAM, 1, RANGE_K),
    ],
    expected: OK,
  },
  // `a` is 00011, and padding consists of ones.
  { what: 'Huffman: padding', sent: withField(bytes(0, 1, 0x61), huffman(0b00011111)), expected: OK },
  {
    what: 'Huffman: padding of more than 7 bits',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011111, 0xff)),
    expected: COMPRESSION,
  },
  {
    what: 'Huffman: padding of zeros',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011000)),
    expected: COMPRESSION,
  },
  {
    what: 'Huffman: the end of the string as a symbol',
    sent: withField(bytes(0, 1, 0x61), huffman(0b00011111, 0xff, 0xff, 0xff, 0b11100011)),
    expected: COMPRESSION,
  },
]);
