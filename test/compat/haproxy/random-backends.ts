import type { Prng } from '../../../src/store/raft/prng.ts';

interface Server {
  readonly name: string;
  readonly upstream: number;
  readonly weight: number;
  readonly disabled: boolean;
  readonly options: string;
}

/** Each pair of lists has the entries of the allowlist, and those that are known to differ from a reload. */
const BALANCE = [
  '',
  'balance roundrobin',
  'balance roundrobin',
  'balance leastconn',
  'balance leastconn',
  'balance random',
];
const OTHER_BALANCE = ['balance first', 'balance uri', 'balance uri\nhash-type consistent'];
const DIRECTIVES = ['option allbackups', 'option redispatch', 'option httpchk'];
const OTHER_DIRECTIVES = ['http-response set-header set-cookie id=%[srv_id]'];
const OPTIONS = [
  'check',
  'check rise 3 fall 4',
  'check observe layer7 error-limit 5 on-error mark-down',
  'pool-max-conn 7 pool-purge-delay 60s',
  'proto h2',
  'send-proxy',
  'send-proxy-v2 check',
  'ssl verify none sni str(example.com)',
  'ssl verify none alpn h2',
];
const OTHER_OPTIONS = ['backup', 'maxconn 2', 'check on-marked-down shutdown-sessions', 'slowstart 1h'];
const LIMITS = ['maxconn 2', 'maxconn 2', 'maxconn 20 maxqueue 9', 'minconn 20', 'minconn 9 maxconn 20'];
const NAMES = ['a', 'b', 'c', 'd', 'e'];

/**
 * Returns versions of a backend's lines, for `serverScenario`. Each differs from the last in a few servers. With
 * `hasQueues`, limits and backup servers are frequent.
 */
export function randomBackends(prng: Prng, changes: number, hasQueues: boolean): readonly string[] {
  const pick = <T>(items: readonly T[]): T => items[prng.below(items.length)] as T;
  // Most backends keep to the allowlist: a reload tests nothing of the runtime API.
  const isPlain = prng.chance(0.8);
  const draw = (plain: readonly string[], other: readonly string[]): string =>
    pick(isPlain || prng.chance(0.5) ? plain : other);
  const options = (): string => (prng.chance(0.5) ? draw(OPTIONS, OTHER_OPTIONS) : '');
  const defaults = options();
  const hasCookies = prng.chance(0.25);
  const hasBackups = hasQueues && prng.chance(0.4);
  const head = [
    draw(BALANCE, OTHER_BALANCE),
    'http-reuse always',
    prng.chance(0.4) && draw(DIRECTIVES, OTHER_DIRECTIVES),
    hasCookies && 'cookie S insert indirect',
    hasQueues && prng.chance(0.6) && `default-server ${pick(LIMITS)}`,
    defaults && `default-server ${defaults}`,
  ];
  const create = (name: string): Server => ({
    name,
    upstream: prng.below(4),
    weight: 1 + prng.below(3),
    disabled: prng.chance(0.1),
    options: [
      defaults === '' && options(),
      hasBackups && prng.chance(0.4) && 'backup',
      hasCookies && `cookie ${name}`,
    ]
      .filter(Boolean)
      .join(' '),
  });
  const servers = NAMES.slice(0, 3).map(create);
  const insert = (server: Server): unknown => servers.splice(prng.below(servers.length + 1), 0, server);
  const add = (): void => {
    const free = NAMES.filter((name) => servers.every((server) => server.name !== name));
    if (free.length > 0) insert(create(pick(free)));
  };
  const edit = (): unknown => {
    const index = prng.below(servers.length || 1);
    const server = servers[index];
    if (server === undefined) return add();
    const replace = (change: Partial<Server>) => () => servers.splice(index, 1, { ...server, ...change });
    return pick<() => unknown>([
      add,
      add,
      () => servers.splice(index, 1),
      () => servers.splice(index, 1) && insert(server),
      replace({ upstream: prng.below(4) }),
      replace({ weight: prng.below(4) }),
      replace({ weight: prng.below(4) }),
      replace({ disabled: !server.disabled }),
      replace({ disabled: !server.disabled }),
    ])();
  };
  const format = (): string => [...head, ...servers.map(formatServer)].filter(Boolean).join('\n');
  const versions = [format()];
  while (versions.length <= changes) {
    do edit();
    while (prng.chance(0.3));
    if (format() !== versions.at(-1)) versions.push(format());
  }
  return versions;
}

function formatServer({ name, upstream, weight, disabled, options }: Server): string {
  return [`server ${name} @${upstream} weight ${weight}`, options, disabled && 'disabled']
    .filter(Boolean)
    .join(' ');
}
