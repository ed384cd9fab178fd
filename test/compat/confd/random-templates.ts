/** Edge-case arguments, as Go literals or calls, by the kind of value. */
const VALUES = {
  text: [
    ...[
      '""',
      '" "',
      '"a"',
      '"a,b,,c"',
      '"/"',
      '"//"',
      '"."',
      '".."',
      '"/a/../b"',
      '"a//b/"',
      '"é☃"',
      '"İSTANBUL"',
    ],
    ...[
      '"ß"',
      '"ΑΣ"',
      '"ǆ"',
      '"\\xff"',
      '"a\\x00b"',
      '"*"',
      '"["',
      '"[a-"',
      '"\\\\"',
      '"{{"',
      '"%d"',
      '"\\n"',
      '"-1"',
    ],
    ...[
      '"+7"',
      '"0x10"',
      '"1_000"',
      '"9223372036854775808"',
      '"T"',
      '"tRUE"',
      '"f"',
      '"0"',
      '"YQ"',
      '"YQ=="',
    ],
    ...[
      '"YQ==\\n"',
      '"Y Q="',
      '"_-8="',
      '"{}"',
      '"[]"',
      '"null"',
      '"\\"x\\""',
      '"{\\"a\\":1,\\"a\\":[2]}"',
      '"[1,2"',
    ],
    ...['"[1.0,-0,1E3,\\"\\\\ud800\\"]"', '" [] "', '"[]x"', '"<&>"'],
    ...['"GOLD_X"', '"GOLD_EMPTY"', '"a=b"', '"1"', '"٣"'],
  ],
  key: [
    ...['"/key"', '"/key/"', '"key"', '"/nested"', '"/nested/"', '""'],
    ...['"/nested/west/deep/x"', '"/nest"', '"/upstream/*"', '"/*"', '"*"', '"/*/*"', '"/upstream/app?"'],
    ...[
      '"/upstream/app[12]"',
      '"/upstream/app[^1]*"',
      '"/upstream/["',
      '"/\\\\key"',
      '"/upstream/app1*"',
      '"/"',
      '"/nope"',
    ],
    ...['"/services/*/a"', '"/key*"', '"/[a-k]*"', '"/[k-a]*"', '"/upstream/app[1-"'],
  ],
  int: [
    '0',
    '1',
    '-1',
    '3',
    '7',
    '9223372036854775807',
    '-9223372036854775808',
    "'a'",
    '1.0',
    '1.5',
    '(atoi "5")',
  ],
  list: [
    ...[
      '(split "ccc,a,bb,a" ",")',
      '(split "" ",")',
      '(getvs "/upstream/*")',
      '(gets "/upstream/*")',
      '(gets "/nope/*")',
    ],
    ...[
      '(ls "/upstream")',
      '(seq 3 1)',
      '(seq 1 3)',
      '(jsonArray "[\\"b\\",\\"a\\"]")',
      '(jsonArray "null")',
    ],
    ...[
      '(sortKVByLength (gets "/upstream/*"))',
      '(sortByLength (getvs "/upstream/*"))',
      '(reverse (getvs "/upstream/*"))',
    ],
  ],
  any: ['nil', 'true', '(get "/key")', '(json "{\\"a\\":null}")', '(map "a" 1)', '.', '$'],
} as const;

type Kind = keyof typeof VALUES;

/** confd's functions with the kinds of their arguments, except those whose results depend on the host. */
const FUNCTIONS: Readonly<Record<string, readonly Kind[]>> = {
  ...{
    add: ['int', 'int'],
    sub: ['int', 'int'],
    mul: ['int', 'int'],
    div: ['int', 'int'],
    mod: ['int', 'int'],
  },
  ...{ atoi: ['text'], parseBool: ['text'], base64Encode: ['text'], base64Decode: ['text'] },
  ...{
    base: ['text'],
    dir: ['text'],
    toUpper: ['text'],
    toLower: ['text'],
    json: ['text'],
    jsonArray: ['text'],
  },
  ...{
    split: ['text', 'text'],
    contains: ['text', 'text'],
    trimSuffix: ['text', 'text'],
    join: ['list', 'text'],
  },
  ...{ replace: ['text', 'text', 'text', 'int'], map: ['text', 'any'], getenv: ['text', 'text'] },
  ...{
    exists: ['key'],
    get: ['key'],
    getv: ['key', 'text'],
    gets: ['key'],
    getvs: ['key'],
    ls: ['key'],
    lsdir: ['key'],
  },
  ...{
    reverse: ['list'],
    sortByLength: ['list'],
    sortKVByLength: ['list'],
    len: ['list'],
    index: ['list', 'int'],
  },
  ...{
    print: ['any', 'text'],
    html: ['text'],
    js: ['text'],
    urlquery: ['text'],
    not: ['any'],
    slice: ['text', 'int'],
  },
  ...{ and: ['text', 'any'], or: ['text', 'any'], eq: ['text', 'text'], lt: ['text', 'text'] },
};

/** Templates that print the result of a call. The last one also shows whether the call mutates its first argument. */
const SHAPES = [
  (call: string) => `{{${call}}}`,
  (call: string) => `{{printf "%v|%q|%T|%#v" (${call}) (${call}) (${call}) (${call})}}`,
  (call: string) => `{{range $i, $x := ${call}}}{{$i}}={{$x}};{{else}}none{{end}}`,
  (call: string) => `{{if ${call}}}yes{{else}}no{{end}}{{with ${call}}}{{.}}{{end}}`,
  (call: string, first: string) => `{{$x := ${first}}}{{$y := ${call.replace(first, '$x')}}}{{$x}}|{{$y}}`,
];

/** Random calls of confd's functions; `below` gives a random integer below its argument. */
export function randomTemplates(count: number, below: (limit: number) => number): string[] {
  const pick = <T>(list: readonly T[]): T => list[below(list.length)] as T;
  const names = Object.keys(FUNCTIONS);
  const value = (kind: Kind): string =>
    pick(VALUES[below(12) === 0 ? pick(Object.keys(VALUES) as Kind[]) : kind]);
  return Array.from({ length: count }, () => {
    const name = pick(names);
    const args = (FUNCTIONS[name] ?? []).map(value);
    if (below(20) === 0) args.pop();
    if (below(20) === 0) args.push(value('text'));
    return pick(SHAPES)([name, ...args].join(' '), args[0] ?? '""');
  });
}
