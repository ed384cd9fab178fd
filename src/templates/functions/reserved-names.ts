/**
 * The functions of release 0.1.0, whose names no helper may have, and which in Handlebars may hide a key or a field.
 *
 * Never add a name, because users may have it already. Every other function gives way: a helper of the same name replaces
 * the function, and in Handlebars the name means data unless it has arguments or parentheses.
 */
export const RESERVED_NAMES: ReadonlySet<string> = new Set(
  `add and append atoi b64dec b64enc base base64Decode base64Encode byKey camelcase coalesce compact concat
  contains datetime default dict dig dir div empty env envOrDefault eq executeTemplate exists explode fail file
  fileExists first fromJson ge get getenv gets getv getvs gt has hasKey hasPrefix hasSuffix hmacSHA256Hex
  hostname html ifAbsent include indent index int join joinHostPort js json jsonArray kebabcase keyOrDefault keys
  last le len list lookupIP lookupIPV4 lookupIPV6 lookupIfaceIPV4 lookupIfaceIPV6 lookupSRV loop lower ls lsdir
  lt map max md5sum merge min mod mul mustEnv ne nindent nospace not or parseBool parseFloat parseInt parseJSON
  parseYAML pluck print printf println quote regexFind regexMatch regexReplaceAll repeat replace required reverse
  safeLs safeTree seq sha256Hex sha256sum shquote slice snakecase sortAlpha sortBy sortByLength sortKVByLength
  split splitHostPort splitToMap squote sub ternary timestamp title toJSON toJson toLower toPrettyJson toString
  toTOML toUpper toYAML toYaml tree trim trimPrefix trimSuffix trunc uniq until upper urlParse urlquery valid
  validGets validGetv validLs validLsdir values without`.split(/\s+/),
);
