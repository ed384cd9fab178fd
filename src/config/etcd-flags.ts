import { type FlagSet, flag } from '../lib/flags/index.ts';
import { MAX_BCRYPT_COST, MIN_BCRYPT_COST } from '../store/auth/index.ts';
import { ETCD_IGNORED_FLAGS } from './etcd-ignored-flags.ts';
import { under } from './headings.ts';

/** Other flags of etcd, for existing command lines and unit files. */
export const ETCD_FLAGS = {
  ...under('Member and cluster', {
    'wal-dir': flag.string(
      'directory for the write-ahead log, for example on another disk; default DATA-DIR/member/wal',
    ),
    'listen-client-http-urls': flag.values('additional URLs to listen on for clients'),
  }),
  ...under('Serving clients', {
    cors: flag.values(
      'origins whose web pages may use the HTTP API, such as http://example.com; *: all. By default, none',
    ),
    'enable-v2': flag.boolean("serve etcd's v2 API", { default: true }),
    'grpc-keepalive-interval': flag.seconds('interval between pings to a gRPC client; 0: none', 7_200),
    'grpc-keepalive-timeout': flag.seconds(
      'how long to wait for the response to a ping before the connection is closed',
      20,
    ),
    'max-concurrent-streams': flag.integer('maximum concurrent gRPC calls on one connection', {
      min: 1,
      max: 2 ** 32 - 1,
      default: 16_384,
    }),
    'experimental-watch-progress-notify-interval': flag.seconds(
      'interval between progress notifications to watchers that request them',
      600,
      { aliases: ['watch-progress-notify-interval'] },
    ),
    'bcrypt-cost': flag.integer('cost of password hashes; each increment doubles the time of a login', {
      min: MIN_BCRYPT_COST,
      max: MAX_BCRYPT_COST,
      default: 10,
    }),
    'auth-token-ttl': flag.integer('seconds for which a simple token stays valid without being used', {
      min: 1,
      default: 300,
    }),
    'host-whitelist': flag.values(
      "hosts to which HTTP clients may send requests without TLS; *: all. By default, IP addresses, names without a dot, names that end in .svc or .svc.cluster.local, and this host's own and advertised names",
    ),
    'enable-grpc-gateway': flag.boolean('serve the v3 API as JSON, too', { default: true }),
  }),
  ...under('Logs and monitoring', {
    'log-outputs': flag.values('where to log: stderr (default), stdout, or files', {
      aliases: ['log-output'],
      default: ['default'],
    }),
    'listen-metrics-urls': flag.values(
      "like --metrics-addr, but takes URLs, and on a member also serves etcd's /livez and /readyz; https:// uses --cert-file",
    ),
  }),
  ...ETCD_IGNORED_FLAGS,
  'feature-gates': flag.string('no effect', { hidden: true }),
} satisfies FlagSet;

/** etcd's flags for finding the initial members of a cluster. Like --initial-cluster, they apply to the first start. */
export const DISCOVERY_FLAGS = {
  ...under('Discovery', {
    discovery: flag.string('URL of a discovery token with which the initial members find each other'),
    'discovery-fallback': flag.string(
      'what to do if the cluster already has all of its initial members: exit or proxy',
      { default: 'proxy', oneOf: ['exit', 'proxy'] },
    ),
    'discovery-proxy': flag.string('HTTP proxy for requests to the discovery service'),
    'discovery-srv': flag.string(
      'domain whose SRV records _etcd-server-ssl._tcp and _etcd-server._tcp list the initial members',
    ),
    'discovery-srv-name': flag.string('suffix of these SRV records: _etcd-server-SUFFIX._tcp'),
  }),
  'discovery-token': flag.string('not supported', { hidden: true }),
  'discovery-endpoints': flag.string('not supported', { hidden: true }),
} satisfies FlagSet;

/** etcd's flags for a daemon that forwards requests to a cluster instead of being a member. */
export const PROXY_FLAGS = under('Store proxy', {
  proxy: flag.string(
    'run as a store proxy, which holds no keys and forwards requests to the cluster, or to the etcd at --node: off, readonly or on',
    {
      default: 'off',
      oneOf: ['off', 'readonly', 'on'],
    },
  ),
  'proxy-failure-wait': flag.milliseconds('how long a store proxy avoids a member that failed', 5_000),
  'proxy-refresh-interval': flag.milliseconds('how often a store proxy updates its list of members', 30_000),
  'proxy-dial-timeout': flag.milliseconds(
    'how long a store proxy waits for a connection to a member; 0: no limit',
    1000,
  ),
  'proxy-write-timeout': flag.milliseconds(
    'time limit for a store proxy to send a request to a member; 0: no limit',
    5000,
    { aliases: ['proxy-writer-timeout'] },
  ),
  'proxy-read-timeout': flag.milliseconds(
    "how long a store proxy waits for a member's response; 0: no limit",
  ),
});
