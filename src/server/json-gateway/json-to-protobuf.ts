import { findJsonSyntaxError, goQuote, jsonKind } from '../../lib/text/index.ts';
import { ENUMS, type FieldDescriptor, MESSAGES } from '../../proto/generated/descriptors.ts';
import { type BinaryWriter, takeWriter, WireType } from '../../proto/index.ts';
import { invalidJson, type Json, JsonNumber } from './json-reader.ts';

/** Types whose values are numbers in JSON, or strings with a number, with the range of the integers. */
const INTEGERS = {
  int32: { min: -(2n ** 31n), max: 2n ** 31n - 1n },
  uint32: { min: 0n, max: 2n ** 32n - 1n },
  int64: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint64: { min: 0n, max: 2n ** 64n - 1n },
} as const;
const INTEGER = /^-?(?:0|[1-9]\d*)$/;
const MAX_DIGITS = 20;

/**
 * Converts a message from JSON to its encoded form. Like etcd, ignores unknown fields, and accepts `range_end` and
 * `rangeEnd`, numbers as strings, and both alphabets of base64. Fails with invalid_argument and Go's messages.
 */
export function jsonToProtobuf(messageType: string, json: Json): Buffer {
  const writer = takeWriter();
  writeFields(writer, messageType, json);
  return writer.finish();
}

function writeFields(writer: BinaryWriter, messageType: string, json: Json): void {
  if (json === null) return;
  if (!(json instanceof Map)) throw typeMismatch(json, 'map[string]json.RawMessage');
  const oneofs = new Set<string>();
  for (const field of MESSAGES[messageType] ?? []) {
    const value: Json = json.get(field.jsonName ?? field.name) ?? json.get(field.name) ?? null;
    if (value === null) continue;
    if (field.oneof !== undefined) {
      // etcd 3.4 would execute one of them at random; 3.6 rejects the request.
      if (oneofs.has(field.oneof))
        throw invalidJson(
          `error parsing "${field.name}", oneof ${messageType}.${field.oneof} is already set`,
        );
      oneofs.add(field.oneof);
    }
    if (field.repeated !== true) {
      writeValue(writer, field, value);
    } else {
      if (!Array.isArray(value)) throw typeMismatch(value, '[]json.RawMessage');
      for (const item of value as readonly Json[]) {
        if (item === null) throw invalidJson(`unexpected null in "${field.name}"`);
        writeValue(writer, field, item);
      }
    }
  }
}

/** Default values are written too, because in a oneof they select the field. */
function writeValue(writer: BinaryWriter, field: FieldDescriptor, value: NonNullable<Json>): void {
  const { number, type, typeName = '' } = field;
  switch (type) {
    case 'message':
      writeFields(writer.tag(number, WireType.LengthDelimited).fork(), typeName, value);
      writer.join();
      break;
    case 'bytes':
      if (typeof value !== 'string') throw typeMismatch(value, '[]uint8');
      writer.tag(number, WireType.LengthDelimited).bytes(fromBase64(value));
      break;
    case 'string':
      if (typeof value !== 'string') throw typeMismatch(value, 'string');
      writer.tag(number, WireType.LengthDelimited).string(value);
      break;
    case 'bool':
      if (typeof value !== 'boolean') throw typeMismatch(value, 'bool');
      writer.tag(number, WireType.Varint).bool(value);
      break;
    case 'enum':
      writer.tag(number, WireType.Varint).int32(enumNumber(value, typeName));
      break;
    case 'double':
      if (!(value instanceof JsonNumber)) throw typeMismatch(value, 'float64');
      writer.tag(number, WireType.Bit64).double(Number(value.text));
      break;
    case 'int32':
    case 'uint32':
      writer.tag(number, WireType.Varint)[type](Number(parseInteger(value, type, type)));
      break;
    case 'int64':
    case 'uint64':
      writer.tag(number, WireType.Varint)[type](parseInteger(value, type, type));
  }
}

function enumNumber(value: NonNullable<Json>, typeName: string): number {
  const goName = typeName.replace(/(?<=\..*)\./g, '_');
  if (typeof value !== 'string') return Number(parseInteger(value, 'int32', goName));
  const numbers = ENUMS[typeName] ?? {};
  const number = Object.hasOwn(numbers, value) ? numbers[value] : undefined;
  if (number === undefined) throw invalidJson(`unknown value ${goQuote(value)} for enum ${goName}`);
  return number;
}

/** Accepts a JSON number, or a string that contains one. */
function parseInteger(value: NonNullable<Json>, type: keyof typeof INTEGERS, goType: string): bigint {
  const text =
    typeof value === 'string' ? value.trim() : value instanceof JsonNumber ? value.text : undefined;
  if (text === undefined) throw typeMismatch(value, goType);
  if (text === 'null') return 0n;
  if (INTEGER.test(text) && text.length <= MAX_DIGITS) {
    const number = BigInt(text);
    if (number >= INTEGERS[type].min && number <= INTEGERS[type].max) return number;
  }
  if (text === '' || Number.isNaN(Number(text)) || /^0\w/.test(text))
    throw invalidJson(findJsonSyntaxError(text.slice(0, 100)).message);
  throw invalidJson(`json: cannot unmarshal number ${text.slice(0, 100)} into Go value of type ${goType}`);
}

/** Decodes standard or URL-safe base64, with or without padding. */
function fromBase64(text: string): Buffer {
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0;
  const bytes = Buffer.from(text, 'base64');
  // Node ignores invalid characters, so the result is too short if there were any.
  const isComplete = padding > 0 ? text.length % 4 === 0 : text.length % 4 !== 1;
  if (isComplete && bytes.length === Math.floor(((text.length - padding) * 3) / 4)) return bytes;
  if (/[\r\n]/.test(text)) return fromBase64(text.replace(/[\r\n]/g, ''));
  const badOffset = text.search(/[^A-Za-z0-9+/_-]/);
  throw invalidJson(
    `illegal base64 data at input byte ${badOffset === -1 ? text.length - (text.length % 4) : badOffset}`,
  );
}

function typeMismatch(value: Json, goType: string): Error {
  const kind = value instanceof JsonNumber ? 'number' : jsonKind(value);
  return invalidJson(`json: cannot unmarshal ${kind} into Go value of type ${goType}`);
}
