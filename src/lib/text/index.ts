/**
 * Pure functions on text: arbitrary bytes in strings (byte-text.ts), Go's formats, which etcd and confd use (go-*.ts),
 * and the parts of messages. Untrusted text passes through printable.ts before it reaches a terminal or a log, and through
 * shell-quote.ts before it becomes a word of a command.
 */

export { authorName, authorText, type NamedAuthor, type PauseOrigin, pauseText } from './author-text.ts';
export {
  byteLength,
  bytesOf,
  byteText,
  compareBytes,
  hasLoneBytes,
  hasSurrogates,
  sortAsBytes,
  wellFormed,
} from './byte-text.ts';
export { COLOR_CHOICES, type Colors, colored, usesColor } from './colors.ts';
export { decodeText, NotUtf8Error, withoutByteOrderMark } from './decode.ts';
export { closestMatch, didYouMean, didYouMeanClause } from './did-you-mean.ts';
export { changedLines, groupEqualFiles, withoutDiffHeader } from './equal-files.ts';
export { filesNamed, type NamedFile } from './file-names.ts';
export { type FloatVerb, formatFloat } from './go-float.ts';
export { type GoJson, type GoJsonObject, goJson, goJsonString } from './go-json.ts';
export { goQuote, goQuoteRune, isPrintable, parseBool, unquote, unquoteChar } from './go-strconv.ts';
export { humanBytes } from './human-bytes.ts';
export {
  fieldsOf,
  isRecord,
  MAX_INTEGER_DIGITS,
  parseJson,
  parseLongInteger,
  parseWithLongIntegers,
  stringifyWithLongIntegers,
} from './json.ts';
export { findJsonSyntaxError, jsonKind, locateJsonSyntaxError } from './json-syntax-error.ts';
export { lastLinesOf } from './last-lines.ts';
export { oneLine, plural } from './phrases.ts';
export { invalidUtf8Position, positionAt, type TextPosition } from './position.ts';
export { printable, printableData, printableJson, printableLine, printableLines } from './printable.ts';
export { hasPrivateKey, isKeyMaterial, isSecretName, isSecretPair, isSecretValue } from './secrets.ts';
export { shellOperand, shellQuote } from './shell-quote.ts';
export { snakeName } from './snake-name.ts';
export { TRIGGER_TEXT } from './trigger-text.ts';
export { truncated, truncatedList } from './truncate.ts';
export { withoutUserinfo } from './userinfo.ts';
export { addressesInValue, parseAddressOrUrl } from './value-addresses.ts';
export { DISCARDED_TEXT, notRevealable, REDACTION_REFERENCE, withoutVolatile } from './volatile.ts';
