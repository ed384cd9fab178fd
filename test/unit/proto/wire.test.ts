import * as reference from '@bufbuild/protobuf/wire';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PutRequest, TxnRequest } from '../../../src/proto/generated/etcd_rpc.ts';
import { BinaryReader, BinaryWriter, takeWriter } from '../../../src/proto/wire.ts';
import { anyText } from '../../support/any-text.ts';

const signed = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const unsigned = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const VALUES = {
  uint32: fc.oneof(fc.nat(300), fc.nat(2 ** 32 - 1)),
  int32: fc.oneof(fc.nat(300), fc.integer({ min: -(2 ** 31), max: 2 ** 31 - 1 })),
  bool: fc.boolean(),
  int64: fc.oneof(fc.nat(300).map(BigInt), signed),
  uint64: fc.oneof(fc.nat(300).map(BigInt), unsigned),
  double: fc.double(),
  string: anyText(200),
  bytes: fc.uint8Array({ maxLength: 2000 }),
} as const;
type Type = keyof typeof VALUES;

interface Field {
  readonly type: Type | 'message';
  readonly value: unknown;
}

const { fields } = fc.letrec<{ fields: Field[] }>((tie) => ({
  fields: fc.array(
    fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      ...(Object.keys(VALUES) as Type[]).map((type) =>
        fc.record({ type: fc.constant(type), value: VALUES[type] as fc.Arbitrary<unknown> }),
      ),
      fc.record({ type: fc.constant('message' as const), value: tie('fields') }),
    ),
    { maxLength: 8 },
  ),
}));

type Writer = BinaryWriter | reference.BinaryWriter;
type Reader = BinaryReader | reference.BinaryReader;

function write(writer: Writer, message: readonly Field[]): void {
  for (const { type, value } of message) {
    writer.tag(5, 2);
    if (type !== 'message') {
      writer[type](value as never);
    } else {
      writer.fork();
      write(writer, value as readonly Field[]);
      writer.join();
    }
  }
}

function written(writer: Writer, message: readonly Field[]): Buffer {
  write(writer, message);
  return Buffer.from(writer.finish());
}

/** Steps that begin with a tag or a length. */
const WITH_UINT32: ReadonlySet<Type | number> = new Set(['uint32', 'string', 'bytes', 2]);

/** The package would only read the lower 32 bits. */
function refuseLonger(reader: reference.BinaryReader): void {
  const { pos } = reader;
  if (BigInt(reader.uint64()) >= 2n ** 32n) throw new RangeError('more than 32 bits');
  reader.pos = pos;
}

/** What each step returns, until one throws. */
function outcomes(reader: Reader, steps: readonly (Type | number)[]): unknown[] {
  const found: unknown[] = [];
  try {
    for (const step of steps) {
      if (reader instanceof reference.BinaryReader && WITH_UINT32.has(step)) refuseLonger(reader);
      if (typeof step === 'number') reader.skip(step, 1);
      else found.push(step === 'bytes' ? Buffer.from(reader.bytes()) : reader[step]());
      found.push(reader.pos);
    }
  } catch {
    found.push('throws');
  }
  return found;
}

test('writes the same bytes as the package that it extends', async () => {
  await fc.assert(
    fc.property(fields, (message) => {
      const bytes = written(takeWriter(), message);
      expect(bytes).toEqual(written(new reference.BinaryWriter(), message));
    }),
  );
});

test('reads any bytes like that package', async () => {
  // It also skips varints of more than ten bytes.
  const step = fc.constantFrom(...(Object.keys(VALUES) as Type[]), 1, 2, 4, 5, 6, 7);
  const message = fields.map((found) => written(new BinaryWriter(), found));
  const noise = fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes));
  await fc.assert(
    fc.property(fc.oneof(message, noise), fc.array(step), fc.boolean(), (bytes, steps, shares) => {
      const expected = outcomes(new reference.BinaryReader(bytes), steps);
      expect(outcomes(new BinaryReader(bytes, shares), steps)).toEqual(expected);
    }),
    { numRuns: 2000 },
  );
});

test('skips varints and groups', () => {
  const group = new BinaryWriter()
    .tag(1, 0)
    .int64(-1n)
    .tag(2, 3)
    .tag(3, 2)
    .string('x')
    .tag(2, 4)
    .tag(1, 4)
    .finish();
  const reader = new BinaryReader(Buffer.concat([Buffer.alloc(1, 7), group]));
  reader.skip(0, 1);
  expect(reader.pos).toBe(1);
  reader.skip(3, 1);
  expect(reader.pos).toBe(group.length + 1);
  expect(() => new BinaryReader(Buffer.alloc(11, 0xff)).skip(0, 1)).toThrow('invalid varint');
  const inGroup = Buffer.from([0x08, ...Buffer.alloc(10, 0xff), 0, 0x0c]);
  expect(() => new BinaryReader(inGroup).skip(3, 1)).toThrow('invalid varint');
  expect(() => new BinaryReader(Buffer.alloc(200, 0x0b)).skip(3, 1)).toThrow('recursion');
});

test('reads numbers that are too large as the nearest safe integer', () => {
  const read = (value: bigint) => {
    const bytes = new BinaryWriter().int64(value).finish();
    return [new BinaryReader(bytes).int64Number(), new BinaryReader(bytes).uint64Number()];
  };
  const { MAX_SAFE_INTEGER: most, MIN_SAFE_INTEGER: least } = Number;
  expect(read(2n ** 53n)).toEqual([most, most]);
  expect(read(2n ** 63n - 1n)).toEqual([most, most]);
  expect(read(-(2n ** 63n))).toEqual([least, most]);
  expect(read(-5n)).toEqual([-5, most]);
  expect(read(2n ** 40n + 7n)).toEqual([2 ** 40 + 7, 2 ** 40 + 7]);
});

test('writes the whole part of a number, and the lower 64 bits of a bigint', () => {
  const again = (value: number | bigint) => new BinaryReader(takeWriter().uint64(value).finish()).int64();
  expect([1.9, 2 ** 32 - 0.5, 2 ** 40 + 0.5, -1.5].map(again)).toEqual([1n, 2n ** 32n - 1n, 2n ** 40n, -1n]);
  expect([-1n, 2n ** 64n - 1n, 2n ** 64n + 3n].map(again)).toEqual([-1n, -1n, 3n]);
});

test('copies bytes unless the reader may share them', () => {
  const bytes = new BinaryWriter().bytes(Buffer.from('abc')).finish();
  const copy = new BinaryReader(bytes).bytes();
  const view = new BinaryReader(bytes, true).bytes();
  bytes.fill('x');
  expect([copy.toString(), view.toString()]).toEqual(['abc', 'xxx']);
});

test.each<[string, number[]]>([
  ['illegal tag 0', [0x0a, 1, 97, 0, 0, 0x12, 1, 49]],
  ['wrong wireType = 4 for field 1', [0x0a, 1, 97, 0x0c, 0x12, 1, 49]],
  ['wrong wireType = 0 for field 2', [0x0a, 1, 97, 0x10, 5]],
  ['premature EOF', [0x0a, 2, 97]],
])('refuses a put like etcd, instead of storing an empty value: %s', (message, bytes) => {
  expect(() => PutRequest.decode(Buffer.from(bytes))).toThrow(message);
});

test('refuses tags and lengths that are longer than 32 bits, instead of reading their lower half', () => {
  const length = (value: bigint) => new BinaryWriter().int64(value).finish();
  const key = (bytes: bigint) => Buffer.concat([Buffer.from([0x0a]), length(bytes), Buffer.from('a')]);
  expect(PutRequest.decode(key(1n)).key.toString()).toBe('a');
  for (const bytes of [2n ** 32n + 1n, 2n ** 63n + 1n - 2n ** 64n])
    expect(() => PutRequest.decode(key(bytes))).toThrow('more than 32 bits');
  const tag = Buffer.concat([length(2n ** 32n + 0x0an), Buffer.from([1, 97])]);
  expect(() => PutRequest.decode(tag)).toThrow('more than 32 bits');
  const reader = new BinaryReader(Buffer.concat([length(2n ** 32n), Buffer.alloc(8)]));
  expect(() => reader.skip(2, 1)).toThrow('more than 32 bits');
});

test.each(['uint32', 'int32', 'bool', 'int64', 'uint64', 'string', 'bytes'] as const)(
  'refuses a varint of eleven bytes: %s',
  (type) => {
    const bytes = Buffer.concat([Buffer.alloc(10, 0x80), Buffer.alloc(2)]);
    expect(() => new BinaryReader(bytes)[type]()).toThrow('invalid varint');
  },
);

test('refuses a field that is longer than its message', () => {
  // The key's length is 3, but its message ends after one more byte.
  const bytes = [0x12, 5, 0x12, 3, 0x0a, 3, 97, 0x12, 0, 0x12, 0];
  expect(() => TxnRequest.decode(Buffer.from(bytes))).toThrow('premature EOF');
});

test('refuses messages that are nested too deeply', () => {
  let bytes: Buffer = Buffer.alloc(0);
  for (let depth = 0; depth < 60; depth++)
    bytes = new BinaryWriter().tag(2, 2).bytes(new BinaryWriter().tag(4, 2).bytes(bytes).finish()).finish();
  expect(() => TxnRequest.decode(bytes)).toThrow('recursion limit');
});

test('a writer that was abandoned does not disturb the next ones', () => {
  const abandoned = takeWriter().uint32(1);
  const other = takeWriter().uint32(2);
  abandoned.uint32(3);
  expect(other.uint32(4).finish()).toEqual(Buffer.from([2, 4]));
  expect(abandoned.finish()).toEqual(Buffer.from([1, 3]));
});

test.each([10, 1_000])('a message of %i bytes stays as it is when its writer is reused', (length) => {
  const writer = takeWriter();
  const first = writer.raw(Buffer.alloc(length, 1)).finish();
  expect(takeWriter()).toBe(writer);
  expect(writer.raw(Buffer.alloc(length, 2)).finish()).toEqual(Buffer.alloc(length, 2));
  expect(first).toEqual(Buffer.alloc(length, 1));
});

test("a writer isn't kept after a long message", () => {
  const writer = takeWriter();
  writer.raw(Buffer.alloc(3 * 1024 * 1024)).finish();
  expect(takeWriter()).not.toBe(writer);
});
