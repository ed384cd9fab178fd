# The text of docs/reference/functions.md: `npm run docs`. Types and optional parameters come from the registry.
# An example is an expression that gives the same result in both languages, or else a whole Go template.
# Its result is computed with the keys and the host of ../template-examples.md.

- title: Keys
  introduction: A key begins with a slash. A path without it, or with an empty part, is an error in Handlebars and a warning in Go; only `keyOrDefault`, `tree` and the `safe` functions add the slash. In a pattern, `*` matches anything but a slash, `?` one character, and `[a-z]` one of those listed.
  functions:
    - signature: exists KEY
      description: Whether the key exists; a directory isn't a key.
      example: exists "/app"
    - signature: getv KEY DEFAULT
      description: The key's value. Without a default, a missing key is an error.
      example: getv "/app/none" "x"
    - signature: get KEY
      description: 'The key with its value: `key` and `value` in Handlebars, `.Key` and `.Value` in Go. Sprig''s `get` is `index` here.'
      example: get "/app/name"
    - signature: gets PATTERN
      description: 'The matching pairs, sorted by key as text: `10` precedes `2`. For a list, use `explode` or `sortBy`.'
      example: gets "/services/api/*"
    - signature: getvs PATTERN
      description: The matching values, sorted.
      example: getvs "/services/web/*"
    - signature: ls DIRECTORY
      description: The names directly below, sorted.
      example: ls "/services/web"
    - signature: lsdir DIRECTORY
      description: Like `ls`, but only directories.
      example: lsdir "/services"
    - signature: keyOrDefault KEY DEFAULT
      description: Like `getv`, but also replaces an empty value.
      example: keyOrDefault "/app/motd" "x"
    - signature: tree DIRECTORY
      description: All pairs below, with relative keys.
      example: tree "/services/api"
    - signature: safeTree DIRECTORY
      description: Like `tree`, but fails if there are none.
      example: safeTree "/none"
      fails: true
    - signature: safeLs DIRECTORY
      description: Like `safeTree`, but only directly below.
      example: safeLs "/services/api"
    - signature: explode PAIRS
      description: Turns pairs into nested maps. Names that are 0, 1, 2 and so on become a list.
      example: explode (tree "/services/api")
    - signature: byKey PAIRS
      description: Groups pairs by the first part of their key.
      example: keys (byKey (tree "/services"))

- title: Validation
  introduction: Use these for [untrusted keys](templates.md#untrusted-keys); that section lists the types.
  functions:
    - signature: validGets PATTERN TYPE
      description: Like `gets`, but skips values of another type. What a wildcard matches must be a `name`, with colons allowed in the last part.
      example: validGets "/services/api/*" "ip:port"
    - signature: validGetv KEY TYPE DEFAULT
      description: Like `getv`, but an invalid value gives the default, or else an error.
      example: validGetv "/app/name" "port" "80"
    - signature: validLs DIRECTORY
      description: Like `ls`, but skips what isn't a `name`, and duplicates in another case.
      example: validLs "/nodes"
    - signature: validLsdir DIRECTORY
      description: Like `validLs`, but only directories.
      example: validLsdir "/services"

- title: Text
  functions:
    - signature: base PATH
      description: The last part.
      example: base "/a/b"
    - signature: dir PATH
      description: All but the last part.
      example: dir "/a/b"
    - signature: split TEXT SEPARATOR
      description: Splits text into a list, like Sprig's `splitList`. Empty text gives one empty item, which `compact` removes.
      example: split "a,b" ","
    - signature: join LIST SEPARATOR
      description: Joins a list.
      example: join (ls "/services") ","
    - signature: splitToMap BETWEEN WITHIN TEXT
      description: Splits text into map entries.
      example: splitToMap ";" "=" "a=1;b=2"
    - signature: replace TEXT OLD NEW COUNT
      description: Replaces `COUNT` occurrences; -1 means all. Sprig's has no count.
      example: replace "a.b.c" "." "-" 1
    - signature: toUpper TEXT
      alias: upper
      description: Upper case.
      example: toUpper "eu"
    - signature: toLower TEXT
      alias: lower
      description: Lower case.
      example: toLower "EU"
    - signature: title TEXT
      description: Capitalizes each word.
      example: title "web-shop"
    - signature: snakecase TEXT
      description: Joins words with `_`. Unlike in Sprig, a digit begins no word, and only `_`, `-`, spaces and capitals separate words.
      example: snakecase "maxConns"
    - signature: kebabcase TEXT
      description: Like `snakecase`, with `-`.
      example: kebabcase "maxConns"
    - signature: camelcase TEXT
      description: Joins the same words with capitals. Unlike in Sprig, the first is lower-case.
      example: camelcase "max_conns"
    - signature: contains TEXT PART
      description: Whether the part occurs.
      example: contains "shop" "ho"
    - signature: hasPrefix PREFIX TEXT
      description: Tests the beginning. The text comes last.
      example: hasPrefix "db" "db1"
    - signature: hasSuffix SUFFIX TEXT
      description: Tests the end. The text comes last.
      example: hasSuffix ".conf" "a.txt"
    - signature: trim TEXT
      description: Removes white space at both ends.
      example: trim " a"
    - signature: trimPrefix TEXT PREFIX
      description: Removes a prefix once.
      example: trimPrefix "www.shop" "www."
    - signature: trimSuffix TEXT SUFFIX
      description: Removes a suffix once.
      example: trimSuffix "a.conf" ".conf"
    - signature: repeat COUNT TEXT
      description: Repeats text.
      example: repeat 3 "ab"
    - signature: trunc LENGTH TEXT
      description: The first bytes, or the last if `LENGTH` is negative.
      example: trunc 3 "abcdef"
    - signature: nospace TEXT
      description: Removes all white space. Unlike Sprig's, keeps characters outside of ASCII intact.
      example: nospace "a b"
    - signature: indent SPACES TEXT
      description: Indents each line. Unlike in Sprig, empty text stays empty.
      example: indent 1 "a"
    - signature: nindent SPACES TEXT
      description: Like `indent`, after a line break.
      example: nindent 1 "a"
    - signature: quote TEXT
      description: Double quotes, with Go's escapes.
      example: quote "a\"b"
    - signature: squote TEXT
      description: Single quotes, for YAML and SQL. Unlike Sprig's, doubles those in the text.
      example: squote "it's"
    - signature: shquote TEXT
      description: One shell word.
      example: shquote "it's"
    - signature: toString VALUE
      description: Converts to text.
      example: toString 80
    - signature: print VALUE
      description: Concatenates, with a space between values that aren't text.
      example: print "db" 1
    - signature: println VALUE
      description: Joins with spaces, and adds a line break.
      example: println "a"
    - signature: printf FORMAT VALUE
      description: Formats with Go's verbs. A mismatch is an error in Handlebars; Go prints it into the file.
      example: printf "%03d" 7

- title: Numbers
  introduction: In Handlebars, a result beyond 2^53 is an error. In Go, whole numbers have 64 bits and wrap around.
  functions:
    - signature: add A B
      description: Adds.
      example: add 7 2
    - signature: sub A B
      description: Subtracts.
      example: sub 7 2
    - signature: mul A B
      description: Multiplies.
      example: mul 7 2
    - signature: div A B
      description: Divides, rounding towards zero.
      example: div -7 2
    - signature: mod A B
      description: The remainder, with the sign of `A`.
      example: mod -7 2
    - signature: int VALUE
      description: Converts to a whole number. Fails where Sprig guesses, as for `010`, other text and absent values.
      example: int "3"
    - signature: max VALUE OTHER
      description: The largest, converted as by `int`.
      example: max 1 "3"
    - signature: min VALUE OTHER
      description: The smallest, converted as by `int`.
      example: min 1 "3"
    - signature: atoi TEXT
      description: Parses a whole number.
      example: atoi "12"
    - signature: parseInt TEXT
      description: Like `atoi`, but empty text is 0.
      example: parseInt ""
    - signature: parseFloat TEXT
      description: Parses a number; empty text is 0.
      example: parseFloat "2.50"
    - signature: seq FIRST LAST
      description: Counts up to and including `LAST`. Unlike Sprig's, gives a list, and never counts down.
      example: seq 1 3
    - signature: until END
      description: Counts from 0 towards `END`, which is excluded.
      example: until 3
    - signature: loop FROM-OR-END END
      description: Counts up to but excluding `END`, by default from 0.
      example: loop 3

- title: Lists and maps
  functions:
    - signature: list VALUE
      description: Builds a list.
      example: list "a" 1
    - signature: append LIST VALUE
      description: Adds an item. In Go, use `concat` for the results of `split` or `ls`.
      example: append (list 1) 2
    - signature: concat LIST OTHER
      description: Concatenates lists.
      example: concat (list 1) (list 2)
    - signature: first LIST
      description: The first item, or absent.
      example: first (ls "/services")
    - signature: last LIST
      description: The last item, or absent.
      example: last (ls "/services")
    - signature: has VALUE LIST
      description: Whether the list contains the value. Unlike in Sprig, a number from JSON equals the same number in the template.
      example: has "web" (ls "/services")
    - signature: uniq LIST
      description: Omits duplicates.
      example: uniq (list 1 1)
    - signature: without LIST VALUE
      description: Omits these values.
      example: without (ls "/services") "api"
    - signature: compact LIST
      description: Omits empty items.
      example: compact (split "a,,b" ",")
    - signature: reverse LIST
      description: Reverses the order.
      example: reverse (ls "/services")
    - signature: sortAlpha LIST
      description: Sorts as text. Unlike Sprig's, omits absent items.
      example: sortAlpha (list 9 10)
    - signature: sortBy FIELD ITEMS
      description: Sorts a list, or the values of a map, by a field such as `meta.weight`, or pairs by `key` or `value`. Numbers are compared as numbers, also within text. Equal items keep their order.
      example: sortBy "n" (list (dict "n" "10") (dict "n" "9"))
    - signature: sortByLength LIST
      description: Sorts texts, shortest first.
      example: sortByLength (split "aa,b" ",")
    - signature: sortKVByLength PAIRS
      description: Sorts pairs, shortest key first.
      example: first (sortKVByLength (gets "/app/*"))
    - signature: len VALUE
      description: Counts items, entries or bytes.
      example: len "ä"
    - signature: index VALUE STEP
      description: An item, counted from 0, or a map entry. Further steps go deeper.
      example: index (ls "/services") 1
    - signature: slice VALUE FROM TO
      description: Part of a list or text, excluding `TO`. Sprig's takes only lists.
      example: slice "abcdef" 2 4
    - signature: dict KEY-AND-VALUE
      alias: map
      description: Builds a map.
      example: dict "port" 80
    - signature: hasKey MAP KEY
      description: Whether the entry exists.
      example: hasKey (dict) "a"
    - signature: keys MAP
      description: The keys; unlike in Sprig, sorted.
      example: keys (dict "a" 1)
    - signature: values MAP
      description: The values; unlike in Sprig, sorted by key.
      example: values (dict "a" 1)
    - signature: pluck KEY MAP
      description: This entry of each map that has it.
      example: pluck "a" (dict "a" 1)
    - signature: dig KEY OTHER… FALLBACK MAP
      description: Follows keys through nested maps. Unlike in Sprig, `null` gives the fallback.
      example: dig "port" 80 (dict)
    - signature: merge MAP DEFAULTS
      description: Fills in absent entries, at any depth. Unlike Sprig, keeps empty ones and changes no argument.
      example: merge (dict "a" 0) (dict "a" 1)

- title: Logic
  introduction: A value is *absent* if it is a missing field or `null`. It is *empty* if it is absent, `false`, 0, or has no length. Only values of the same type can be compared. The texts `false`, `off`, `no` and `0`, in any case, aren't empty, so using one as a condition is an error in Handlebars and a warning in Go.
  functions:
    - signature: eq A B OTHER
      description: Whether `A` equals any other.
      example: eq 1 2 1
    - signature: ne A B
      description: Not equal.
      example: ne 1 2
    - signature: lt A B
      description: Less than. Text is compared by bytes, but two numbers as text are an error in Handlebars, and a warning in Go if that changes the result. Convert them with `atoi`.
      example: lt (atoi "9") 10
    - signature: le A B
      description: Less or equal.
      example: le 2 2
    - signature: gt A B
      description: Greater than.
      example: gt 1 2
    - signature: ge A B
      description: Greater or equal.
      example: ge 1 2
    - signature: and VALUE OTHER
      description: The first empty value, or the last.
      example: and true false
    - signature: or VALUE OTHER
      description: The first nonempty value, or the last. Only Go's `and` and `or` stop evaluating early.
      example: or "" "x"
    - signature: not VALUE
      description: Negates a condition.
      example: not true
    - signature: empty VALUE
      description: Whether the value is empty.
      example: empty ""
    - signature: ifAbsent FALLBACK VALUE
      description: Replaces an absent value. For missing keys, use `getv`'s default.
      example: ifAbsent 1 0
    - signature: default FALLBACK VALUE
      description: 'Replaces an empty value. Avoid it for numbers: weight 0 would be lost.'
      example: default 1 0
    - signature: coalesce VALUE
      description: The first nonempty value.
      example: coalesce "" "x"
    - signature: required MESSAGE VALUE
      description: The value; fails if it is absent or empty text.
      example: required "unset" ""
      fails: true
    - signature: fail MESSAGE
      description: Fails the render.
      example: fail "unset"
      fails: true
    - signature: ternary YES NO CONDITION
      description: Selects a value; both are evaluated.
      example: ternary "on" "off" true
    - signature: parseBool TEXT
      description: Parses `1`, `t`, `T`, `true`, `True`, `TRUE` and their opposites. In Handlebars, also `on`, `off`, `yes` and `no`, in any case.
      example: parseBool "0"

- title: Data formats
  introduction: Invalid input is an error. Output has sorted keys.
  functions:
    - signature: json TEXT
      description: Parses a JSON object.
      example: json "{\"a\":1}"
    - signature: jsonArray TEXT
      description: Parses a JSON array.
      example: jsonArray "[1,2]"
    - signature: fromJson TEXT
      description: Parses any JSON value.
      example: fromJson "12"
    - signature: parseJSON TEXT
      description: Like `fromJson`, but accepts empty text.
      example: parseJSON ""
    - signature: toJson VALUE
      alias: toJSON
      description: Writes JSON, and escapes `<`, `>` and `&`.
      example: toJson (ls "/services")
    - signature: toPrettyJson VALUE
      description: Writes indented JSON.
      example: toPrettyJson (list 1)
    - signature: parseYAML TEXT
      description: Parses any YAML value.
      example: parseYAML "[a,b]"
    - signature: toYAML VALUE
      alias: toYaml
      description: Writes YAML, and quotes ambiguous text.
      example: toYAML (dict "debug" "off")
    - signature: toTOML MAP
      description: Writes TOML. In Go, numbers from JSON become floats.
      example: toTOML (dict "port" 80)

- title: Regular expressions
  introduction: The syntax is RE2, as in Go. Inside double quotes, write a backslash twice in Go and once in Handlebars.
  functions:
    - signature: regexMatch PATTERN TEXT
      description: Whether it matches anywhere.
      example: regexMatch "^db" "db1"
    - signature: regexFind PATTERN TEXT
      description: The first match, or empty text.
      example: regexFind "[0-9]+" "db22"
    - signature: regexReplaceAll PATTERN TEXT NEW
      description: Replaces all matches; `$1` is the first group.
      example: regexReplaceAll "db(.)" "db1" "$1"

- title: Hashes and encodings
  functions:
    - signature: sha256sum TEXT
      alias: sha256Hex
      description: SHA-256, in hexadecimal.
      example: slice (sha256sum "shop") 0 8
    - signature: md5sum TEXT
      description: MD5, in hexadecimal.
      example: md5sum "shop"
    - signature: hmacSHA256Hex MESSAGE KEY
      description: HMAC, in hexadecimal.
      example: slice (hmacSHA256Hex "message" "secret") 0 8
    - signature: base64Encode TEXT
      alias: b64enc
      description: Encodes standard Base64.
      example: base64Encode "shop"
    - signature: base64Decode TEXT
      alias: b64dec
      description: Decodes it; padding is required. Invalid input is an error, where Sprig returns the message as text.
      example: base64Decode "c2hvcA=="
    - signature: html VALUE
      description: Escapes for HTML.
      example: html "a&b"
    - signature: js VALUE
      description: Escapes for a JavaScript string.
      example: js "it's"
    - signature: urlquery VALUE
      description: Escapes for a URL query.
      example: urlquery "a&b"

- title: Time
  introduction: 'Avoid these: hosts get different files, and each put of one of the template''s keys reloads the service, even with the same value. The time is in UTC. A layout shows how to write 15:04:05 on Monday, 2 January 2006.'
  functions:
    - signature: datetime LAYOUT
      description: The time. In Go, it has the methods `Format`, `String`, `Unix`, `UnixMilli`, `UnixNano`, `Year`, `Month`, `Day`, `Weekday`, `YearDay`, `Hour`, `Minute`, `Second`, `Nanosecond`, `Add`, `AddDate`, `After`, `Before`, `UTC` and `Local`.
      example: datetime "2006-01-02"
    - signature: timestamp LAYOUT
      description: The time in RFC 3339 format, or seconds for `"unix"`.
      example: timestamp

- title: Network
  introduction: Addresses are sorted, and an unknown host has none. A failed lookup is an error in Handlebars, but an empty list in Go, as in confd.
  functions:
    - signature: urlParse URL
      description: A map with `scheme`, `userinfo`, `host`, `hostname`, `path`, `query`, `fragment` and `opaque`. They may contain `;`.
      example: index (urlParse "http://db:80/") "host"
    - signature: splitHostPort ADDRESS
      description: A map with `host` and `port`.
      example: splitHostPort "[fd00::7]:80"
    - signature: joinHostPort HOST PORT
      description: The reverse; adds brackets for IPv6.
      example: joinHostPort "fd00::7" 80
    - signature: hostname
      description: This host's name.
      example: hostname
    - signature: lookupIP HOST
      description: All addresses.
      example: lookupIP "db.internal"
    - signature: lookupIPV4 HOST
      description: The IPv4 addresses.
      example: lookupIPV4 "db.internal"
    - signature: lookupIPV6 HOST
      description: The IPv6 addresses.
      example: lookupIPV6 "db.internal"
    - signature: lookupSRV SERVICE PROTOCOL DOMAIN
      description: The records of `_SERVICE._PROTOCOL.DOMAIN`, with `target`, `port`, `priority` and `weight`. Go capitalizes these, and ends targets with a dot.
      example: len (lookupSRV "http" "tcp" "internal")
    - signature: lookupIfaceIPV4 INTERFACE
      description: Its first IPv4 address, or empty text.
      example: lookupIfaceIPV4 "eth0"
    - signature: lookupIfaceIPV6 INTERFACE
      description: The same for IPv6.
      example: lookupIfaceIPV6 "eth0"

- title: Files and environment
  introduction: The environment and the working directory are the daemon's.
  functions:
    - signature: getenv NAME DEFAULT
      description: A variable, or the default if it is unset or empty.
      example: getenv "REGION"
    - signature: env NAME
      description: A variable, or empty text.
      example: env "REGION"
    - signature: envOrDefault NAME DEFAULT
      description: Like `getenv`, but keeps an empty value.
      example: envOrDefault "NONE" "x"
    - signature: mustEnv NAME
      description: A variable; fails if it is unset or empty.
      example: mustEnv "REGION"
    - signature: fileExists PATH
      description: Whether the path exists.
      example: fileExists "/etc/none"
    - signature: file PATH
      description: A file's content, read again every `--interval`. Refuses links that other accounts could have placed.
      example: file "/etc/region"
    - signature: include NAME DATA
      description: Renders another file below `templates/`. The name must be a literal.
      example: include "item" "shop"
    - signature: executeTemplate NAME DATA
      description: 'Go only: renders a part that `define` has named.'
      example: '{{define "a"}}x{{end}}{{executeTemplate "a"}}'
    - signature: call FUNCTION VALUE
      description: 'Go only: always fails, as there are no function values.'
      example: '{{call "x"}}'
      fails: true
