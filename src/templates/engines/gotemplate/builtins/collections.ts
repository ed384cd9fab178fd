import { byteLength, bytesOf, byteText } from '../../../../lib/text/index.ts';
import { typeName } from '../../../fmt/format.ts';
import { FunctionError } from '../../../function.ts';
import { phrase, plain } from '../../../phrase.ts';
import { isAbsent, isList, isMap, listType, typedList, Uint, type Value } from '../../../values.ts';
import { goFunction } from '../signature.ts';

/** Returns an index as a number from 0 to `capacity` inclusive, or throws Go's error. */
function checkIndex(index: Value, capacity: number): number {
  const position = index instanceof Uint ? index.value : index;
  if (isAbsent(position)) throw new FunctionError(phrase`cannot index slice/array with nil`);
  if (typeof position === 'bigint') throw new FunctionError(phrase`index out of range: ${position}`);
  if (typeof position !== 'number' || !Number.isInteger(position)) {
    throw new FunctionError(phrase`cannot index slice/array with type ${plain(typeName(position))}`);
  }
  if (position < 0 || position > capacity) throw new FunctionError(phrase`index out of range: ${position}`);
  return position;
}

function indexOnce(item: Value, index: Value): Value {
  if (isAbsent(item)) throw new FunctionError(phrase`index of nil pointer`);
  if (typeof item === 'string') {
    const bytes = bytesOf(item);
    const byte = bytes[checkIndex(index, bytes.length)];
    if (byte === undefined) throw new FunctionError(phrase`reflect: string index out of range`);
    return new Uint(byte, 8);
  }
  if (isList(item)) {
    const position = checkIndex(index, item.length);
    if (position === item.length) throw new FunctionError(phrase`reflect: slice index out of range`);
    return item[position];
  }
  if (!isMap(item)) throw new FunctionError(phrase`can't index item of type ${plain(typeName(item))}`);
  if (isAbsent(index)) throw new FunctionError(phrase`value is nil; should be of type string`);
  if (typeof index !== 'string')
    throw new FunctionError(phrase`value has type ${plain(typeName(index))}; should be string`);
  return Object.hasOwn(item, index) ? item[index] : null;
}

function slice(item: Value, indexes: readonly Value[]): Value {
  if (isAbsent(item)) throw new FunctionError(phrase`slice of untyped nil`);
  if (indexes.length > 3) throw new FunctionError(phrase`too many slice indexes: ${indexes.length}`);
  const content = typeof item === 'string' ? bytesOf(item) : item;
  if (typeof item === 'string' && indexes.length === 3)
    throw new FunctionError(phrase`cannot 3-index slice a string`);
  if (!Buffer.isBuffer(content) && !isList(content)) {
    throw new FunctionError(phrase`can't slice item of type ${plain(typeName(item))}`);
  }
  const { length } = content;
  const [from = 0, to = length, capacity = length] = indexes.map((index) => checkIndex(index, length));
  if (from > to) throw new FunctionError(phrase`invalid slice index: ${from} > ${to}`);
  if (to > capacity) throw new FunctionError(phrase`invalid slice index: ${to} > ${capacity}`);
  if (Buffer.isBuffer(content)) return byteText(content.subarray(from, to));
  return typedList(listType(content), content.slice(from, to));
}

export const collectionBuiltins = [
  goFunction('index', ['value', 'value...'], (_, [item, ...indexes]) => {
    if (isAbsent(item)) throw new FunctionError(phrase`index of untyped nil`);
    return indexes.reduce<Value>(indexOnce, item);
  }),
  goFunction('slice', ['value', 'value...'], (_, [item, ...indexes]) => slice(item, indexes)),
  goFunction('len', ['value'], (_, [item]) => {
    if (typeof item === 'string') return byteLength(item);
    if (item === null) throw new FunctionError(phrase`len of nil pointer`);
    if (item === undefined)
      throw new FunctionError(phrase`reflect: call of reflect.Value.Type on zero Value`);
    if (isList(item)) return item.length;
    if (isMap(item)) return Object.keys(item).length;
    throw new FunctionError(phrase`len of type ${plain(typeName(item))}`);
  }),
  // As in confd, []string and []memkv.KVPair are reversed in place, and values that aren't lists are returned
  // unchanged. Unlike in confd, other lists, such as the results of `gets`, are reversed too.
  goFunction('reverse', ['interface {}'], (_, [list]) => {
    if (!isList(list)) return list;
    const type = listType(list);
    if (type === '[]string' || type === '[]memkv.KVPair') return (list as Value[]).reverse();
    return typedList(type, list.toReversed());
  }),
  /**
   * `call FUNCTION VALUE`: Go only: always fails, as there are no function values.
   * @section Files and environment
   * @failingExample {{call "x"}}
   */
  goFunction('call', ['value', 'value...'], (_, [item]) => {
    if (isAbsent(item)) throw new FunctionError(phrase`call of nil`);
    throw new FunctionError(phrase`non-function of type ${plain(typeName(item))}`);
  }),
];
