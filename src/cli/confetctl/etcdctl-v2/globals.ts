import { type FlagValues, flag } from '../../../lib/flags/index.ts';
import { PASS_ENV_FLAG } from '../invocation/credentials.ts';

/** Flags of every API 2 command; in the environment they are CONFETCTL_X or ETCDCTL_X. */
export const GLOBAL_FLAGS = {
  endpoints: flag.values('endpoints of confetd or etcd, comma-separated; also --endpoint and --peers', {
    short: 'C',
    aliases: ['endpoint', 'peers'],
    default: ['http://127.0.0.1:2379', 'http://127.0.0.1:4001'],
  }),
  output: flag.string('output format: simple, extended, json', {
    short: 'o',
    default: 'simple',
    oneOf: ['simple', 'extended', 'json'],
  }),
  'no-sync': flag.boolean('use only the given endpoints, and not those that the members publish'),
  'dial-timeout': flag.duration(
    'how long to wait until an endpoint accepts a connection; 0 means no waiting',
  ),
  timeout: flag.duration('timeout for the response of one endpoint', { default: 2_000 }),
  'total-timeout': flag.duration('timeout for a request to all endpoints; watches have none', {
    default: 5_000,
  }),
  username: flag.string('user, optionally with the password, as in user:password', { short: 'u' }),
  'pass-env': PASS_ENV_FLAG,
  'ca-file': flag.string("PEM file of the CAs that verify the server's certificate", { aliases: ['cacert'] }),
  'cert-file': flag.string('PEM file of the client certificate', { aliases: ['cert'] }),
  'key-file': flag.string("PEM file of the client certificate's key", { aliases: ['key'] }),
  debug: flag.boolean('print each request as a curl command'),
  'discovery-srv': flag.string('domain whose SRV records list the endpoints', { short: 'D' }),
  'insecure-discovery': flag.boolean('accept SRV records of endpoints without TLS'),
};

export type Globals = FlagValues<typeof GLOBAL_FLAGS>;
