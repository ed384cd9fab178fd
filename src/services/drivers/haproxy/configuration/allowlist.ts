// What the differential test in test/compat/haproxy has shown to be no worse through the runtime API than through
// a reload. Everything else takes a reload. Before you add an entry, add it to that test, and run it on all branches.
import type { Version } from './version.ts';

/** What the runtime API may do to the servers of one branch of HAProxy. */
export interface Allowlist {
  /** Such as `3.0`. */
  readonly branch: string;
  /**
   * Those of `balance` that depend on neither the position nor the ID of a server. The branch's default must be among
   * them: `roundrobin` up to 3.2, and `random` in 3.4.
   */
  readonly algorithms: readonly string[];
  /** The keywords that the servers of a changed backend may have. */
  readonly keywords: ReadonlySet<string>;
  /** The keywords of a server that is added. */
  readonly addKeywords: ReadonlySet<string>;
  /**
   * Whether the address of an HTTP server can change. Without this, a connection that is busy during the change returns
   * to the pool, and takes requests to the previous address for as long as they keep coming (HAProxy 2.6.12).
   */
  readonly movesHttpServers: boolean;
  /** Whether an added or moved server gets the dynamic cookie and the hash key that follow from its address. */
  readonly derivesFromAddress: boolean;
}

/** The keywords that every branch can add a server with, each with its number of arguments. */
const ADD_KEYWORDS = {
  'ca-file': 1,
  check: 0,
  'check-send-proxy': 0,
  'check-sni': 1,
  'check-ssl': 0,
  disabled: 0,
  downinter: 1,
  enabled: 0,
  'error-limit': 1,
  fall: 1,
  fastinter: 1,
  'init-addr': 1,
  inter: 1,
  observe: 1,
  'on-error': 1,
  'on-marked-down': 1,
  'pool-max-conn': 1,
  'pool-purge-delay': 1,
  port: 1,
  rise: 1,
  'send-proxy': 0,
  'send-proxy-v2': 0,
  slowstart: 1,
  sni: 1,
  ssl: 0,
  verify: 1,
  verifyhost: 1,
  weight: 1,
};

/** The keywords with which requests queue or depend on the order of servers. */
const BRANCH_3_KEYWORDS = { backup: 0, maxconn: 1, maxqueue: 1, minconn: 1 };

/** The algorithms of `balance` to which `hash-type` applies. */
export const HASH_ALGORITHMS: readonly string[] = ['hash', 'hdr', 'rdp-cookie', 'source', 'uri', 'url_param'];

/** The keywords of all branches. Left out on purpose is `resolvers`, with which HAProxy 2.6 to 3.4 can't delete a server. */
export const SERVER_KEYWORDS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    ...ADD_KEYWORDS,
    ...BRANCH_3_KEYWORDS,
    alpn: 1,
    cookie: 1,
    crt: 1,
    guid: 1,
    'hash-key': 1,
    id: 1,
    'init-state': 1,
    'max-reuse': 1,
    'no-check': 0,
    proto: 1,
  }),
);

/** With `balance random`, added servers displace each other in 2.6.12 (HAProxy issue 3413). */
const BRANCH_2: Omit<Allowlist, 'branch'> = {
  algorithms: ['roundrobin', 'leastconn'],
  keywords: new Set([...SERVER_KEYWORDS.keys()].filter((keyword) => !(keyword in BRANCH_3_KEYWORDS))),
  addKeywords: new Set(Object.keys(ADD_KEYWORDS)),
  movesHttpServers: false,
  derivesFromAddress: false,
};

const BRANCH_3: Omit<Allowlist, 'branch'> = {
  algorithms: ['roundrobin', 'leastconn', 'random'],
  keywords: new Set(SERVER_KEYWORDS.keys()),
  addKeywords: new Set([
    ...BRANCH_2.addKeywords,
    ...Object.keys(BRANCH_3_KEYWORDS),
    // HAProxy 2.6 doesn't reuse the HTTP/2 connections of an added server.
    'alpn',
    'proto',
    'cookie',
    'guid',
    'hash-key',
    'init-state',
  ]),
  movesHttpServers: true,
  derivesFromAddress: true,
};

/** Undefined for a branch that wasn't tested. */
export function allowlistOf({ major, minor, patch }: Version): Allowlist | undefined {
  const branch = `${major}.${minor}`;
  if (branch === '2.6' || branch === '2.8') return { ...BRANCH_2, branch };
  const withoutQueues = { ...BRANCH_3, branch, keywords: BRANCH_2.keywords };
  if (branch === '3.0' && patch < 11)
    return {
      ...withoutQueues,
      addKeywords: new Set([...BRANCH_2.addKeywords, 'cookie', 'guid']),
      movesHttpServers: false,
      derivesFromAddress: false,
    };
  // HAProxy 3.2.0 to 3.2.8 can crash after the deletion of a server that has served a queue (HAProxy issue 3177).
  if (branch === '3.2' && patch < 9) return withoutQueues;
  return ['3.0', '3.2', '3.4'].includes(branch) ? { ...BRANCH_3, branch } : undefined;
}

/**
 * The lines of a backend or a `defaults` section that treat a server alike whether it comes from the file or from the
 * runtime API. With any other line, every change of the backend is a reload. Among those left out on purpose are
 * `load-server-state-from-file`, `server-template`, `force-persist` and `option persist`.
 */
const DIRECTIVES: ReadonlySet<string> = new Set([
  'acl',
  'backlog',
  'balance',
  'bind',
  'capture',
  'compression',
  'default-server',
  'default_backend',
  'description',
  'dynamic-cookie-key',
  'error-log-format',
  'errorfile',
  'errorfiles',
  'errorloc',
  'fullconn',
  'guid',
  'hash-type',
  'http-after-response',
  'http-check',
  'http-error',
  'http-request',
  'http-response',
  'http-reuse',
  'http-send-name-header',
  'log',
  'log-format',
  'log-format-sd',
  'log-tag',
  'maxconn',
  'monitor',
  'monitor-uri',
  'rate-limit',
  'redirect',
  'retries',
  'retry-on',
  'stats',
  'stick',
  'stick-table',
  'tcp-check',
  'tcp-request',
  'tcp-response',
  'timeout',
  'unique-id-format',
  'unique-id-header',
  'use-server',
  'use_backend',
]);

/** The same for the arguments of `option` and `no option`. */
const OPTIONS: ReadonlySet<string> = new Set([
  'abortonclose',
  'allbackups',
  'clitcpka',
  'contstats',
  'dontlog-normal',
  'dontlognull',
  'forwarded',
  'forwardfor',
  'http-buffer-request',
  'http-ignore-probes',
  'http-keep-alive',
  'http-server-close',
  'httpchk',
  'httpclose',
  'httplog',
  'httpslog',
  'idle-close-on-response',
  'log-health-checks',
  'log-separate-errors',
  'logasap',
  'mysql-check',
  'originalto',
  'pgsql-check',
  'prefer-last-server',
  'redis-check',
  'redispatch',
  'socket-stats',
  'splice-auto',
  'splice-request',
  'splice-response',
  'srvtcpka',
  'ssl-hello-chk',
  'tcp-check',
  'tcp-smart-accept',
  'tcp-smart-connect',
  'tcpka',
  'tcplog',
]);

/** Whether a changed backend, or its defaults, may have a line with these words. */
export function isAllowedDirective(words: readonly string[], allowlist: Allowlist): boolean {
  const [keyword = '', argument = ''] = words[0] === 'no' ? words.slice(1) : words;
  if (keyword === 'mode') return argument === 'http' || argument === 'tcp';
  if (keyword === 'filter') return argument === 'compression';
  if (keyword === 'cookie') return allowlist.derivesFromAddress || !words.includes('dynamic');
  return keyword === 'option' ? OPTIONS.has(argument) : DIRECTIVES.has(keyword);
}
