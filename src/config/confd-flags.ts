import { type FlagSet, flag } from '../lib/flags/index.ts';
import { COLOR_CHOICES } from '../lib/text/index.ts';
import {
  BUILT_IN_DEFAULTS,
  CONFD_DIRECTORY,
  CONFETD_DIRECTORY,
  MAX_OUTPUT_BYTES,
  PREFIX_MODES,
} from '../render/confdir/index.ts';
import { under } from './headings.ts';

/** All supported backends; only `embedded` runs a member. */
export const BACKENDS = [
  'embedded',
  'etcdv3',
  'etcd',
  'env',
  'file',
  'directory',
  'command',
  'consul',
  'redis',
  'vault',
] as const;

/** How to reach the backend and log in to it. */
export const BACKEND_FLAGS = {
  ...under('Backend', {
    node: flag.list('address of a backend node; may be repeated', {
      aliases: ['n', 'nodes'],
      synonyms: ['endpoints'],
      separator: ',',
    }),
    scheme: flag.string('URL scheme for nodes without one (consul) and for nodes from SRV records (etcd)', {
      default: 'http',
      oneOf: ['http', 'https'],
    }),
    'srv-domain': flag.string('domain in which to look up the SRV record _BACKEND._tcp.DOMAIN.'),
    'srv-record': flag.string('SRV record to look up nodes in'),
    separator: flag.string('character that replaces / in redis keys', { default: '/' }),
    file: flag.list('YAML or JSON file, or directory of such files, for the file backend; may be repeated'),
    filter: flag.string('pattern of the file names that the file backend reads in a directory', {
      default: '*',
    }),
  }),
  ...under('Logging in to the backend', {
    'client-cert': flag.string('client certificate for the backend (PEM)', { synonyms: ['cert'] }),
    'client-key': flag.string('private key of --client-cert (PEM)', { synonyms: ['key'] }),
    'client-ca-keys': flag.string('CA certificates to verify the backend with (PEM)', {
      aliases: ['client-cakeys'],
      synonyms: ['cacert'],
    }),
    'client-insecure': flag.boolean('do not verify the certificate of the backend', {
      synonyms: ['insecure-skip-tls-verify'],
    }),
    'basic-auth': flag.boolean('authenticate with --username and --password'),
    username: flag.string('user name for etcd, consul, redis or vault, or NAME:PASSWORD', {
      synonyms: ['user'],
    }),
    password: flag.string('password for --username'),
    'auth-token': flag.string(
      "for the vault or consul backend, the secret token, as in confd; for confetd's own store, the type of its login tokens, as in etcd: simple (default) or jwt,…",
    ),
    'auth-type': flag.string('authentication method for vault', {
      oneOf: ['', 'token', 'app-role', 'app-id', 'github', 'userpass', 'kubernetes', 'cert'],
    }),
    'app-id': flag.string("app ID for vault's app-id method"),
    'user-id': flag.string("user ID for vault's app-id method"),
    'role-id': flag.string("role ID for vault's app-role and kubernetes methods"),
    'secret-id': flag.string("secret ID for vault's app-role method"),
    path: flag.string("mount path of vault's authentication method"),
  }),
} satisfies FlagSet;

/** confd's flags for the source and for rendering. */
export const CONFD_FLAGS = {
  ...under('Backend', {
    backend: flag.list(
      `backend that templates read keys from, as NAME[=LOCATION]: ${BACKENDS.join(', ')}; may be repeated, and the later one wins; also as the first argument: confetd env --onetime`,
      { default: ['embedded'], suggestions: BACKENDS },
    ),
  }),
  ...BACKEND_FLAGS,
  ...under('Rendering', {
    confdir: flag.string(
      `directory that contains conf.d/ and templates/; ${CONFD_DIRECTORY} if only that has resources`,
      {
        default: CONFETD_DIRECTORY,
      },
    ),
    'config-file': flag.string(
      `configuration file (TOML or YAML), which flags and environment variables override; also searched for in ${CONFD_DIRECTORY}`,
      { default: `${CONFETD_DIRECTORY}/confd.toml` },
    ),
    prefix: flag.string('replaces the prefix of every resource; see --prefix-mode'),
    'template-set': flag.string(
      'take the templates from the keys below /_templates/NAME/ instead of CONFDIR/templates; whoever may write these keys, as any role for / may, can then act as root on this host, even by a dry run',
    ),
    'prefix-mode': flag.string(
      "replace: --prefix replaces the prefix of every resource; join: --prefix is put before the resource's prefix; join is the default if the backend is the first argument",
      { default: 'replace', oneOf: PREFIX_MODES },
    ),
    interval: flag.seconds(
      'how often all files are rendered again, which also repairs edits by hand, and how often the command, vault and file backends are read',
      600,
    ),
    watch: flag.boolean('watch the backend for changes; false: only poll it every --interval', {
      default: true,
    }),
    onetime: flag.boolean('render everything once, and exit 1 if any resource fails'),
    reveal: flag.boolean('show the content and errors of sensitive files too; not for a daemon'),
    'diff-context': flag.integer('lines of context in diffs', { default: 3, min: 0, max: 1000 }),
    // In the fork abtreece/confd, this flag takes no value.
    color: flag.string('when to color diffs', { default: 'auto', oneOf: COLOR_CHOICES, bare: 'always' }),
    'sync-only': flag.boolean('do not run check, verify and reload commands'),
    'render-timeout': flag.seconds(
      'time limit for rendering a template, unless the resource sets one',
      BUILT_IN_DEFAULTS.renderTimeoutMs / 1_000,
    ),
    'max-output-bytes': flag.integer(
      'size limit for the output of a template, unless the resource sets one',
      {
        default: BUILT_IN_DEFAULTS.maxOutputBytes,
        min: 1,
        max: MAX_OUTPUT_BYTES,
      },
    ),
    'keep-stage-file': flag.boolean(
      "keep the temporary copy of a new file that didn't replace its destination, so that you can inspect it",
    ),
  }),
  ...under("confd's spellings of render and validate", {
    noop: flag.boolean('alias of confetd render --diff'),
    diff: flag.boolean('alias of confetd render --diff', { isAction: true }),
  }),
} satisfies FlagSet;
