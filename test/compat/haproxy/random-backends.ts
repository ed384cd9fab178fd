import type { Prng } from '../../../src/lib/prng.js';

interface Server {
  readonly name: string;
  readonly upstream: number;
  readonly weight: number;
  readonly disabled: boolean;
  readonly backup: boolean;
  readonly options: string;
}

/** These are drawn more often: with the others, most changes end in a reload, which tests nothing of the runtime API. */
const ORDER_INDEPENDENT = ['balance roundrobin', 'balance leastconn', 'balance random'];

/** Each list has ordinary entries, and those for which the runtime API is known to differ from a reload. */
const BALANCE = [
  '',
  ...ORDER_INDEPENDENT,
  ...ORDER_INDEPENDENT,
  ...ORDER_INDEPENDENT,
  'balance first',
  'balance uri',
  'balance uri\nhash-type consistent',
];
const DIRECTIVES = [
  'option allbackups',
  'option redispatch',
  'option httpchk',
  'cookie S insert',
  'http-response set-header set-cookie id=%[srv_id]',
];
const OPTIONS = [
  'check',
  'check rise 3 fall 4',
  'check observe layer7 error-limit 5 on-error mark-down',
  'check on-marked-down shutdown-sessions',
  'maxconn 2',
  'maxconn 20 maxqueue 9',
  'minconn 20',
  'pool-max-conn 7 pool-purge-delay 60s',
  'proto h2',
  'send-proxy',
  'send-proxy-v2 check',
  'slowstart 1h',
  'ssl verify none sni str(example.com)',
  'ssl verify none alpn h2',
];
const NAMES = ['a', 'b', 'c', 'd', 'e'];

/** Returns versions of a backend's lines, for `serverScenario`. Each differs from the last in a few servers. */
export function randomBackends(prng: Prng, changes: number): readonly string[] {
  const pick = <T>(items: readonly T[]): T => items[prng.below(items.length)] as T;
  const options = (): string => (prng.chance(0.5) ? pick(OPTIONS) : '');
  const defaults = options();
  const head = [
    pick(BALANCE),
    'http-reuse always',
    ...DIRECTIVES.filter(() => prng.chance(0.12)),
    defaults && `default-server ${defaults}`,
  ];
  const backupShare = pick([0, 0.2, 0.8]);
  const create = (name: string): Server => ({
    name,
    upstream: prng.below(4),
    weight: 1 + prng.below(3),
    disabled: prng.chance(0.15),
    backup: prng.chance(backupShare),
    options: defaults === '' ? options() : '',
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

function formatServer({ name, upstream, weight, disabled, backup, options }: Server): string {
  return [`server ${name} @${upstream} weight ${weight}`, options, backup && 'backup', disabled && 'disabled']
    .filter(Boolean)
    .join(' ');
}
