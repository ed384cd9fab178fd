/**
 * Pure functions on text: arbitrary bytes in strings (byte-text.ts), Go's formats, which etcd and confd use (go-*.ts),
 * and the parts of messages. Untrusted text passes through printable.ts before it reaches a terminal or a log, and through
 * shell-quote.ts before it becomes a word of a command.
 */

export { authorName, authorText, type NamedAuthor, type PauseOrigin, pauseText } from './author-text.js';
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
export { COLOR_CHOICES, type Colors, colored, usesColor } from './colors.js';
export { decodeText, NotUtf8Error, withoutByteOrderMark } from './decode.js';
export { closestMatch, didYouMean, didYouMeanClause } from './did-you-mean.js';
export { changedLines, groupEqualFiles, withoutDiffHeader } from './equal-files.js';
export { filesNamed, type NamedFile } from './file-names.js';
export { type FloatVerb, formatFloat } from './go-float.js';
export { type GoJson, type GoJsonObject, goJson, goJsonString } from './go-json.js';
export { goQuote, goQuoteRune, isPrintable, parseBool, unquote, unquoteChar } from './go-strconv.js';
export { humanBytes } from './human-bytes.js';
export {
  fieldsOf,
  isRecord,
  MAX_INTEGER_DIGITS,
  parseJson,
  parseLongInteger,
  parseWithLongIntegers,
  stringifyWithLongIntegers,
} from './json.js';
export { findJsonSyntaxError, jsonKind, locateJsonSyntaxError } from './json-syntax-error.js';
export { lastLinesOf } from './last-lines.js';
export { oneLine, plural } from './phrases.js';
export { invalidUtf8Position, positionAt, type TextPosition } from './position.js';
export { printable, printableData, printableJson, printableLine, printableLines } from './printable.js';
export { hasPrivateKey, isSecretName, isSecretPair } from './secrets.js';
export { shellOperand, shellQuote } from './shell-quote.js';
export { snakeName } from './snake-name.js';
export { TRIGGER_TEXT } from './trigger-text.js';
export { truncated, truncatedList } from './truncate.js';
export { withoutUserinfo } from './userinfo.js';
export { addressesInValue, parseAddressOrUrl } from './value-addresses.js';
export { DISCARDED_TEXT, notRevealable, REDACTION_REFERENCE, withoutVolatile } from './volatile.js';
