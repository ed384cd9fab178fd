/** A template resource and its template, as users of confd write them. */
export interface ResourceCase {
  /** Lines of `[template]` besides `src` and `dest`. */
  readonly toml: string;
  readonly tmpl: string;
  /** The existing file, if there is one. */
  readonly before?: { readonly text: string; readonly mode: number };
}

export const BACKENDS = ['env', 'file', 'etcdv3'] as const;
export type Backend = (typeof BACKENDS)[number];

/** `VARIABLES`, `YAML` and `PAIRS` give each backend the same keys, as far as it can represent them. */
export const VARIABLES = {
  SERVERS: 'one',
  BROKER_ID: '7',
  APP_NAME: 'shop',
  APP_DB_HOST: 'db1',
  APP_EMPTY: '',
  BIND: '::',
} as const;

export const YAML = `servers: one
broker: {id: 0o7}
app: {name: shop, db: {host: db1}, empty: "", active: yes, list: [a, 1_000, 2.50]}
bind: "::"
`;

export const PAIRS: readonly (readonly [string, string])[] = [
  ['/servers', 'one'],
  ['/broker/id', '7'],
  ['/app/name', 'shop'],
  ['/app/db/host', 'db1'],
  ['/app/empty', ''],
  ['/bind', '::'],
];

const SETTINGS: readonly (readonly string[])[] = [
  [
    ...['["/"]', '["/app"]', '["app/"]', '["/broker/id", "/bind"]', '[""]', '["/app/../bind"]', '["/nope"]'],
    ...['["/app/name"]', '["."]', '[]', '["/app", "/app/db"]'],
  ].flatMap((keys) => [`keys = ${keys}`, `Keys = ${keys}`]),
  ['', '', '', 'prefix = "/app"', 'prefix = "app"', 'prefix = "/app/"', 'prefix = ""', 'prefix = "/"'],
  [
    ...['', '', '', 'mode = ""', 'mode = "0600"', 'mode = "0o640"', 'mode = "0x1a4"', 'mode = "0_755"'],
    ...['mode = "0888"', 'mode = "u+x"', 'mode = 420'],
  ],
  [
    ...['', '', '', 'check_cmd = ""', 'check_cmd = " "', 'check_cmd = "true"', 'check_cmd = "exit 3"'],
    ...[
      'check_cmd = "grep -q shop {{.src}}"',
      'check_cmd = "test -s {{ .src }}"',
      'check_cmd = "test {{.src"',
    ],
  ],
  ['', '', '', 'reload_cmd = ""', 'reload_cmd = "true"', 'reload_cmd = "exit 3"', 'RELOAD_CMD = "true"'],
  ['', '', 'owner = ""', 'uid = -1', 'gid = -1'],
];

const TEMPLATES = [
  '{{range gets "/*"}}{{.Key}}={{.Value}} {{end}}{{range gets "/*/*"}}{{.Key}}={{.Value}} {{end}}{{range gets "/*/*/*"}}{{.Key}}={{.Value}} {{end}}',
  '{{getv "/name" "none"}} {{getv "/app/name" "none"}} {{exists "/bind"}}',
  '{{getv "/app/name"}}',
  '{{ls "/app"}} {{lsdir "/app"}} {{ls "/"}} {{ls "/db"}}',
  '{{range $i, $v := getvs "/*"}}{{$i}}{{$v}}{{end}}',
  '{{nope}}',
  '',
];

/** Random resources; `below` gives a random integer below its argument. */
export function randomCases(count: number, below: (limit: number) => number): readonly ResourceCase[] {
  const pick = <T>(list: readonly T[]): T => list[below(list.length)] as T;
  return Array.from({ length: count }, () => {
    const toml = SETTINGS.map(pick).filter((line) => line !== '');
    const before = pick([undefined, undefined, { text: 'old', mode: 0o600 }, { text: '', mode: 0o640 }]);
    return { toml: toml.join('\n'), tmpl: pick(TEMPLATES), ...(before === undefined ? {} : { before }) };
  });
}
