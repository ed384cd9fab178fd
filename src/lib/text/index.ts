/** TODO: what it is, what it guarantees, where to start reading. */

export { authorText, type NamedAuthor } from './author-text.js';
export {
  byteLength,
  bytesOf,
  byteText,
  compareBytes,
  hasLoneBytes,
  hasSurrogates,
  sortAsBytes,
  wellFormed,
} from './byte-text.js';
export { parseBool } from './go-bool.js';
export { type FloatVerb, formatFloat } from './go-float.js';
export { type GoJson, type GoJsonObject, goJson, goJsonString } from './go-json.js';
export { goQuote, goQuoteRune, isPrintable } from './go-quote.js';
export { unquote, unquoteChar } from './go-unquote.js';
export { humanBytes } from './human-bytes.js';
export { fieldsOf, isRecord, parseJson } from './json.js';
export { jsonFault, jsonFaultPlace, jsonKind } from './json-fault.js';
export { didYouMean, hintAt, nearest } from './nearest.js';
export { printable, printableData, printableJson, printableLine } from './printable.js';
export { shellOperand, shellQuote } from './shell-quote.js';
export { shortened, someOf } from './shorten.js';
export { placeAt, placeOfBadByte, type TextPlace } from './text-place.js';
export { TRIGGER_TEXT } from './trigger-text.js';
export { withoutVolatile } from './volatile.js';
