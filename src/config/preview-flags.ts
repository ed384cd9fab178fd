import type { Credential } from '../lib/credentials/index.ts';
import { type FlagSet, type FlagValues, flag, parseFlags, resolveSettings } from '../lib/flags/index.ts';
import { ConfetdError } from '../lib/index.ts';
import { SYNTAXES } from '../lib/syntax/index.ts';
import type { RevisionRange } from '../render/preview/index.ts';
import { BACKEND_FLAGS, BACKENDS } from './confd-flags.ts';
import { DAEMON_FLAGS, type DaemonFlags } from './flags.ts';
import { backendArgument, readSettings } from './settings.ts';

const { backend, reveal, 'state-dir': stateDir, timeout } = DAEMON_FLAGS;

const OUTPUT = flag.string('output format: text, or json for one JSON document', {
  default: 'text',
  oneOf: ['text', 'json'],
  short: 'w',
  synonyms: ['write-out'],
  valueSynonyms: new Map([['simple', 'text']]),
});
const MOCK = flag.list(
  'YAML or JSON file of keys to render with, instead of a store; may be repeated, and the later one wins',
);
const STRICT = flag.boolean('treat warnings as errors');

const CONFDIR_FLAGS = {
  ...daemonFlags('confdir', 'config-file', 'prefix', 'prefix-mode'),
  strict: STRICT,
  ...daemonFlags('render-timeout', 'max-output-bytes', 'pass-env'),
  reveal: { ...reveal, usage: 'show the content and errors of sensitive files too' },
} as const;

const CONNECTION_FLAGS = {
  timeout: { ...timeout, usage: 'how long to wait for the backend' },
  ...daemonFlags('dial-timeout', 'read-timeout'),
  backend: {
    ...backend,
    usage: `backend to read the keys from, as NAME[=LOCATION]: ${BACKENDS.join(', ')}; may be repeated; also as the first argument after the command; embedded: the member on this host`,
  },
  ...BACKEND_FLAGS,
} as const;

export const RENDER_FLAGS = {
  template: flag.list(
    'render IN instead of conf.d: a template, a directory, or - for standard input; print it, or with IN:OUT, write OUT; may be repeated',
  ),
  language: flag.string('the language of a template on standard input: handlebars or go', {
    default: 'handlebars',
    oneOf: ['handlebars', 'go'],
  }),
  syntax: flag.string('with --template: the syntax of the result, such as nginx or json', {
    oneOf: SYNTAXES,
  }),
  mode: flag.string('with --template IN:OUT: the permissions of OUT, such as 0640'),
  diff: flag.boolean('show how the files on disk would change'),
  'at-revision': flag.integer('render the keys of this revision instead of the latest', { min: 1 }),
  between: flag.string('compare each file at two revisions, as in --between 5 9'),
  mock: MOCK,
  'exit-code': flag.boolean('exit 2 if a file would change'),
  output: OUTPUT,
  ...daemonFlags('color', 'diff-context'),
  resource: flag.string('only use this file of conf.d'),
  ...CONFDIR_FLAGS,
  'state-dir': {
    ...stateDir,
    usage:
      "the renderer's state directory (for a member DATA-DIR/render), to show files that are paused or would be removed",
  },
  ...CONNECTION_FLAGS,
} satisfies FlagSet;

export const VALIDATE_FLAGS = {
  mock: MOCK,
  'sync-only': flag.boolean('do not run the check commands'),
  'skip-missing-programs': flag.boolean('only warn if the program of a check is not installed'),
  'disposable-host': flag.boolean(
    'without a sandbox, write the files to their real destinations for the checks; only for a CI container',
  ),
  'check-dest': flag.boolean('also check that the directory of each dest exists on this host'),
  'check-backend': flag.boolean(
    'also render with the keys of the backend, run the check commands, and report missing keys and every tag whose value would become syntax',
  ),
  'state-dir': {
    ...stateDir,
    usage: "with --check-backend: the renderer's state directory, if it isn't in its default place",
  },
  output: OUTPUT,
  resource: flag.string('only check this file; one outside conf.d replaces the resource with the same dest'),
  ...daemonFlags('check-cmd-timeout'),
  ...CONFDIR_FLAGS,
  ...CONNECTION_FLAGS,
} satisfies FlagSet;

/** Picks flags of the daemon that these commands have, too. */
function daemonFlags<Name extends keyof typeof DAEMON_FLAGS>(
  ...names: readonly Name[]
): Pick<typeof DAEMON_FLAGS, Name> {
  const picked = Object.fromEntries(names.map((name) => [name, DAEMON_FLAGS[name]]));
  return picked as Pick<typeof DAEMON_FLAGS, Name>;
}

/** The parsed command line of `confetd render` or `confetd validate`. */
export interface PreviewCommandLine<Flags extends FlagSet> {
  /** The flags shared with the daemon, from the command line, the environment and the file. */
  readonly flags: DaemonFlags;
  /** The command's own flags, from the command line only. */
  readonly commandFlags: FlagValues<Flags>;
  /** The arguments that aren't flags. */
  readonly args: readonly string[];
  /** With --template: the words after `--`, if it is there. */
  readonly command?: readonly string[] | undefined;
  /** Whether no flag, variable or file says where the keys come from. */
  readonly isBackendImplied?: boolean;
  /** The passwords and tokens among the settings. */
  readonly credentials: readonly Credential[];
  /** Messages to show to the user. */
  readonly warnings: readonly string[];
}

/**
 * Returns undefined if help was requested.
 * @throws `usage` or `config`, naming the flag, the variable or the file.
 */
export function parsePreviewCommandLine<Flags extends FlagSet>(
  flagSet: Flags,
  argv: readonly string[],
  env: NodeJS.ProcessEnv,
): PreviewCommandLine<Flags> | undefined {
  const given = parseFlags(flagSet, 'between' in flagSet ? joinRevisionRange(argv) : argv, {
    interspersed: true,
  });
  if (given.help) return undefined;
  const dashes = given.given.has('template') ? given.restBeforeDashes : undefined;
  const rest = given.rest.slice(0, dashes);
  // A file with the same name as a backend must be written as `./env`.
  const backendName = backendArgument({ ...given, rest });
  const withBackend =
    backendName === undefined
      ? given
      : { ...given, given: new Map([...given.given, ['backend', [backendName]]]) };
  const { values, origins, implied, credentials, warnings } = readSettings(
    withBackend,
    env,
    backendName !== undefined,
  );
  const flags = withEtcdctlEndpoints({ ...values, ...implied }, env);
  return {
    flags,
    isBackendImplied:
      origins.backend === 'default' &&
      flags.layers.every((layer) => layer.backend === 'embedded' && layer.node.length === 0),
    commandFlags: resolveSettings(flagSet, given).values,
    args: backendName === undefined ? rest : rest.slice(1),
    command: dashes === undefined ? undefined : given.rest.slice(dashes),
    credentials,
    warnings,
  };
}

/** Without a node, these commands read from the cluster that confetctl would talk to. */
function withEtcdctlEndpoints(
  flags: DaemonFlags,
  { ETCDCTL_ENDPOINTS: endpoints }: NodeJS.ProcessEnv,
): DaemonFlags {
  const layers = flags.layers.map((layer) => {
    const readsEtcd = layer.backend === 'embedded' || layer.backend === 'etcdv3';
    const hasNodes = layer.node.length > 0 || layer['srv-domain'] !== '' || layer['srv-record'] !== '';
    return endpoints && readsEtcd && !hasNodes ? { ...layer, node: endpoints.split(',') } : layer;
  });
  return { ...flags, layers };
}

/** Rewrites `--between 5 9` as `--between=5..9`, because a flag takes one value. */
function joinRevisionRange(argv: readonly string[]): readonly string[] {
  const rewritten: string[] = [];
  for (let index = 0; index < argv.length; index++) {
    const [arg = '', from = '', to = ''] = argv.slice(index, index + 3);
    const isPair = /^--?between$/.test(arg) && /^\d+$/.test(from) && /^\d+$/.test(to);
    rewritten.push(isPair ? `--between=${from}..${to}` : arg);
    if (isPair) index += 2;
  }
  return rewritten;
}

/**
 * Parses the value of --between. Returns undefined if it is empty.
 * @throws `usage`
 */
export function parseRevisionRange(between: string): RevisionRange | undefined {
  if (between === '') return undefined;
  const [, first, second] = /^(\d+)(?:\.\.|[,:-])(\d+)$/.exec(between) ?? [];
  const [from, to] = [Number(first), Number(second)];
  if (!Number.isSafeInteger(from) || !Number.isSafeInteger(to) || from < 1)
    throw new ConfetdError('usage', `--between takes two revisions of at least 1, as in --between 5 9`);
  if (from > to)
    throw new ConfetdError('usage', `the earlier revision comes first: write --between ${to} ${from}`);
  return { from, to };
}
