import { compileGlob, doubleStarMistake, messageOf } from '../../../lib/index.ts';
import {
  type CommandSpec,
  commandText,
  hasPlaceholder,
  hasPreviousPlaceholder,
  namesSrc,
} from '../../../lib/subprocess/index.ts';
import { closestMatch } from '../../../lib/text/index.ts';
import {
  FORWARDED_SIGNALS,
  type Loading,
  type Proof,
  type ProofQuery,
  UNIT_USER,
} from '../../../services/index.ts';
import type { ConfigProblem } from '../problem.ts';
import { type Fields, openDocument } from '../toml/fields.ts';
import { readFunctions, type ShellFunctions, withFunctions } from './functions.ts';
import { settingsIn } from './placeholders.ts';
import { readProbe, requireSiteName } from './probe.ts';
import { FRAGMENT_ROLE, loadingOf, MAIN_ROLE, type Recipe, type Role, type Setting } from './types.ts';

const DEFAULT_PROOF_TIMEOUT_MS = 5_000;
const DEFAULT_HEALTHY_FOR_MS = 500;

/** A recipe's `proof` says how to verify that the service has loaded its files. It has exactly one of these keys. */
const PROOF_KINDS = ['exit', 'workers', 'sockets', 'log', 'command', 'http', 'socket', 'haproxy'] as const;
type ProofKind = (typeof PROOF_KINDS)[number];

/** Two are keys of `service = { … }` for all recipes, and the others are the placeholders for a file. */
const RESERVED_SETTINGS: readonly string[] = ['name', 'allow_restart', 'src', 'dest', 'previous'];

export interface ParsedRecipe {
  readonly problems: readonly ConfigProblem[];
  /** Undefined if the file has an error. */
  readonly recipe: Recipe | undefined;
}

/**
 * Parses a recipe: a TOML file that says how to check and reload one kind of service. With a `base`, the file extends
 * that recipe: keys that it doesn't set are inherited. Never throws.
 */
export function readRecipe(bytes: Buffer, file: string, name: string, base?: Recipe): ParsedRecipe {
  const problems: ConfigProblem[] = [];
  const root = openDocument(bytes, file, problems)?.root;
  if (root === undefined) return { problems, recipe: undefined };
  const settings = readSettings(root.table('settings', '{ config = "/etc/app.conf" }'), base);
  const reader = new RecipeValueReader(root, [...settings.keys()]);
  const proof = readProof(root, reader, base);
  const recipe = {
    name,
    files: [...(base?.files ?? []), file],
    title: root.nonEmptyString('title') ?? base?.title ?? name,
    tested: root.strings('tested') ?? base?.tested ?? [],
    limits: root.string('limits') ?? base?.limits ?? '',
    driver: root.choice('driver', ['nginx', 'haproxy'] as const) ?? base?.driver,
    hasDriverCheck:
      root.has('driver') ||
      (base?.hasDriverCheck === true && !root.has('check_cmd') && !root.has('verify_cmd')),
    programs: reader.strings(root, 'programs') ?? base?.programs ?? [],
    versionCmd: reader.serviceCommand(root, 'version_cmd') ?? base?.versionCmd,
    checkCmd: reader.checkCommand(root) ?? base?.checkCmd,
    verifyCmd: reader.command(root, 'verify_cmd') ?? base?.verifyCmd,
    checkUser: reader.string(root, 'check_user') ?? base?.checkUser ?? UNIT_USER,
    checkArgs: reader.options(root, 'check_args') ?? base?.checkArgs ?? [],
    localAddresses: reader.addresses(root, 'local_addresses') ?? base?.localAddresses ?? [],
    cleanupCmd: reader.serviceCommand(root, 'cleanup_cmd') ?? base?.cleanupCmd,
    reload: readReload(root, reader, reader.serviceCommand(root, 'reload_cmd')) ?? base?.reload,
    restartFor: reader.patterns(root, 'restart_for') ?? base?.restartFor ?? [],
    ...(readComparison(root, reader) ?? {
      compareCmd: base?.compareCmd,
      compareAsService: base?.compareAsService,
    }),
    startCmd: reader.serviceCommand(root, 'start_cmd') ?? base?.startCmd,
    hasDriverStart: root.has('driver') || (base?.hasDriverStart === true && !root.has('start_cmd')),
    stopSignal: root.signal('stop_signal') ?? base?.stopSignal,
    gracefulStopSignal: root.choice('graceful_stop_signal', FORWARDED_SIGNALS) ?? base?.gracefulStopSignal,
    keepsPidFile: root.boolean('keeps_pid_file') ?? base?.keepsPidFile,
    listen: reader.addresses(root, 'listen') ?? base?.listen ?? [],
    healthyForMs: root.duration('healthy_for', 'zero') ?? base?.healthyForMs ?? DEFAULT_HEALTHY_FOR_MS,
    probe: readProbe(root, reader) ?? base?.probe,
    settings,
  };
  requireSiteName(root, recipe, recipe.probe);
  const loading = proof && { ...recipe, proof: proof.proof, proofTimeoutMs: proof.proofTimeoutMs };
  if (loading !== undefined) requireProvable(root, loading);
  const roles = readRoles(root, reader, loading, base?.roles ?? []);
  root.rejectUnknown();
  const isValid = loading !== undefined && !problems.some(({ severity }) => severity === 'error');
  return { problems, recipe: isValid ? { ...loading, roles } : undefined };
}

function requireProvable(fields: Fields, { proof, reload, compareCmd }: Loading): void {
  if (proof.type === 'exit' && typeof reload === 'object' && 'signal' in reload && compareCmd === undefined)
    fields.error(
      fields.has('proof') ? 'proof' : 'reload_signal',
      'a signal has no exit code: use reload_cmd, or another proof',
    );
}

/** Reads `[roles]`. A role that is `inherited` keeps the keys that its table doesn't set. */
function readRoles(
  root: Fields,
  reader: RecipeValueReader,
  recipe: Loading | undefined,
  inherited: readonly Role[],
): readonly Role[] {
  const table = root.table('roles', '{ zone = { files = ["*.zone"] } }');
  if (table === undefined || recipe === undefined) return inherited;
  const roles = new Map(inherited.map((role) => [role.name, role]));
  for (const name of table.keys) {
    const fields = table.table(name, '{ files = ["*.zone"] }');
    if (fields === undefined) continue;
    if (!/^[a-z][\w-]*$/.test(name))
      table.error(name, `${JSON.stringify(name)} can't be the name of a role: choose one such as "zone"`);
    const base = roles.get(name);
    const role: Role = {
      name,
      help: fields.string('help') ?? base?.help ?? '',
      files: reader.globs(fields, 'files') ?? base?.files ?? [],
      content: reader.pattern(fields, 'content') ?? base?.content,
      checkCmd: reader.checkCommand(fields) ?? base?.checkCmd,
      verifyCmd: reader.command(fields, 'verify_cmd') ?? base?.verifyCmd,
      checkUser: reader.string(fields, 'check_user') ?? base?.checkUser,
      loading: { ...base?.loading, ...readLoading(fields, reader, { ...recipe, ...base?.loading }) },
    };
    for (const key of name === MAIN_ROLE || name === FRAGMENT_ROLE ? ['files', 'content'] : [])
      if (fields.has(key))
        fields.error(key, `the setting config decides which files are ${name}: remove ${key}`);
    requireProvable(fields, loadingOf(recipe, role));
    fields.rejectUnknown();
    roles.set(name, role);
  }
  return [...roles.values()];
}

/** Reads the keys of a role that replace those of `inherited`. */
function readLoading(fields: Fields, reader: RecipeValueReader, inherited: Loading): Partial<Loading> {
  const reload = readReload(fields, reader, reader.command(fields, 'reload_cmd'));
  const restartFor = reader.patterns(fields, 'restart_for');
  const listen = reader.addresses(fields, 'listen');
  const comparison = readComparison(fields, reader);
  const proof = fields.has('proof') ? readProof(fields, reader, inherited) : undefined;
  const reloads = fields.boolean('reload');
  if (reloads === true || (reloads === false && reload !== undefined))
    fields.error('reload', 'write either reload = false, or one of reload_cmd, reload_signal and restart');
  const needsNoReload =
    reloads === false || (fields.boolean('restart') === false && inherited.reload === 'restart');
  return {
    ...((reload !== undefined || needsNoReload) && { reload }),
    ...(restartFor && { restartFor }),
    ...(listen && { listen }),
    ...comparison,
    ...(proof && { proof: proof.proof, proofTimeoutMs: proof.proofTimeoutMs }),
  };
}

/** `compare_as_service` belongs to the command beside it, so a command that replaces another doesn't inherit it. */
function readComparison(fields: Fields, reader: RecipeValueReader) {
  const compareCmd = reader.compareCommand(fields, 'compare_cmd');
  const compareAsService = fields.boolean('compare_as_service');
  if (compareCmd !== undefined) return { compareCmd, compareAsService };
  if (compareAsService !== undefined && !fields.has('compare_cmd'))
    fields.error('compare_as_service', 'compare_as_service needs a compare_cmd beside it');
  return undefined;
}

/** A setting is given as its default, or as a table with the default and an explanation. */
function readSettings(table: Fields | undefined, base: Recipe | undefined): ReadonlyMap<string, Setting> {
  const settings = new Map(base?.settings);
  if (table === undefined) return settings;
  for (const name of table.keys) {
    const inherited = settings.get(name);
    const details = table.isTable(name) ? table.table(name, '{ default = "…", help = "…" }') : undefined;
    const fallback = details === undefined ? table.string(name) : details.string('default');
    const unknown = settingsIn(fallback ?? '').find((other) => !settings.has(other));
    if (unknown !== undefined)
      table.error(name, `the default of ${name} contains {{${unknown}}}, which is not a setting above it`);
    const find = details?.string('find');
    if (find !== undefined && !/^\/[^*{}]*(?:\*|\{[^*{}/]+\})[^*{}]*$/.test(find))
      details?.error(
        'find',
        'find needs an absolute path with one * for the version, such as "/opt/app-*", or with one list of names, such as "/opt/{new,old}"',
      );
    settings.set(name, {
      fallback: fallback ?? inherited?.fallback,
      elsewhere: details?.string('elsewhere') ?? inherited?.elsewhere,
      // A default that is set on this host is a choice, which the installed versions must not override.
      find: find ?? (fallback === undefined ? inherited?.find : undefined),
      help: details?.string('help') ?? inherited?.help ?? '',
    });
    details?.rejectUnknown();
    if (RESERVED_SETTINGS.includes(name) || !/^[a-z]\w*$/.test(name))
      table.error(
        name,
        `${JSON.stringify(name)} can't be the name of a setting: choose another one, such as "port"`,
      );
  }
  return settings;
}

function readReload(
  root: Fields,
  reader: RecipeValueReader,
  command: CommandSpec | undefined,
): Recipe['reload'] {
  const signal = root.signal('reload_signal');
  const restart = root.boolean('restart') === true;
  const [first, second] = ['reload_cmd', 'reload_signal', ...(restart ? ['restart'] : [])].filter((key) =>
    root.has(key),
  );
  if (first !== undefined && second !== undefined)
    return root.error(second, `${first} and ${second} both reload the service: keep one`);
  const written = root.boolean('reload_as_service');
  const beforeCmd = reader.serviceCommand(root, 'before_reload_cmd');
  if (command !== undefined) {
    const namesFile = hasPlaceholder(command) || settingsIn(commandText(command)).includes('config');
    const asService = written ?? (namesFile || undefined);
    return { command, ...(asService !== undefined && { asService }), ...(beforeCmd && { beforeCmd }) };
  }
  if (beforeCmd !== undefined)
    root.error('before_reload_cmd', 'before_reload_cmd needs a reload_cmd beside it');
  if (written === true) root.error('reload_as_service', 'reload_as_service needs a reload_cmd beside it');
  if (signal !== undefined) return { signal };
  return restart ? 'restart' : undefined;
}

/** Reads `proof`. With a `base`, it may consist only of `timeout` and `slow`, or be missing. */
function readProof(
  root: Fields,
  reader: RecipeValueReader,
  base: Loading | undefined,
): Pick<Recipe, 'proof' | 'proofTimeoutMs'> | undefined {
  const fields = root.table('proof', '{ exit = true }');
  if (fields === undefined) {
    if (base !== undefined || root.has('proof')) return base;
    return root.error(
      'proof',
      'proof is missing: write proof = { exit = true } if the reload command fails when the service rejects its configuration',
    );
  }
  const timeoutMs = fields.duration('timeout') ?? base?.proofTimeoutMs ?? DEFAULT_PROOF_TIMEOUT_MS;
  const slowMs = fields.has('slow') ? readSlow(fields) : base?.proof.slowMs;
  const kinds = PROOF_KINDS.filter((kind) => fields.has(kind));
  const [kind] = kinds;
  const proof = kind === undefined ? base?.proof : readProofOfKind(kind, fields, reader);
  fields.rejectUnknown();
  if (kinds.length > 1 || (kind === undefined && proof === undefined))
    return root.error('proof', `proof needs exactly one of ${PROOF_KINDS.join(', ')}`);
  return proof === undefined ? undefined : { proof: { ...proof, slowMs }, proofTimeoutMs: timeoutMs };
}

/** Reads `slow`, which is `true`, `false` or a duration, as a `Proof.slowMs`. */
function readSlow(fields: Fields): number | undefined {
  if (!fields.isBoolean('slow')) return fields.duration('slow');
  return fields.boolean('slow') === true ? 0 : undefined;
}

function readProofOfKind(kind: ProofKind, fields: Fields, reader: RecipeValueReader): Proof | undefined {
  switch (kind) {
    case 'exit':
    case 'sockets':
      if (fields.boolean(kind) === false)
        return fields.error(kind, `${kind} = false proves nothing: write ${kind} = true`);
      return kind === 'sockets' && fields.has('or_log')
        ? { type: kind, orLog: readLogProof('or_log', fields, reader) }
        : { type: kind };
    case 'workers': {
      const title = reader.pattern(fields, kind);
      return title === undefined ? undefined : { type: kind, title };
    }
    case 'log':
      return readLogProof(kind, fields, reader);
    case 'haproxy': {
      const socket = reader.string(fields, kind);
      return socket === undefined ? undefined : { type: kind, socket };
    }
    default: {
      const query = readProofQuery(kind, fields, reader);
      const changes = reader.pattern(fields, 'changes');
      const refused = reader.pattern(fields, 'refused');
      fields.require('changes', 'a regular expression for the text that a reload changes');
      if (query === undefined || changes === undefined) return undefined;
      return { type: 'query', query, changes, refused };
    }
  }
}

function readLogProof(
  key: string,
  fields: Fields,
  reader: RecipeValueReader,
): (Proof & { type: 'log' }) | undefined {
  const loaded = reader.pattern(fields, key);
  const refused = reader.pattern(fields, 'refused');
  return loaded === undefined ? undefined : { type: 'log', loaded, refused };
}

function readProofQuery(
  kind: 'command' | 'http' | 'socket',
  fields: Fields,
  reader: RecipeValueReader,
): ProofQuery | undefined {
  if (kind === 'command') {
    const command = reader.serviceCommand(fields, kind);
    return command === undefined ? undefined : { command };
  }
  const address = reader.string(fields, kind);
  if (kind === 'http') return address === undefined ? undefined : { http: address };
  const send = reader.string(fields, 'send');
  fields.require('send', 'send = "…", the line that is sent to the socket');
  return address === undefined || send === undefined ? undefined : { socket: address, send };
}

/** Reads the values of a recipe that may contain placeholders, and reports placeholders that aren't settings. */
class RecipeValueReader {
  readonly #settings: readonly string[];
  readonly #functions: ShellFunctions;

  constructor(root: Fields, settings: readonly string[]) {
    this.#settings = settings;
    this.#functions = readFunctions(root, (table, name) => this.string(table, name));
  }

  string(fields: Fields, key: string): string | undefined {
    return this.#checked(fields, key, fields.nonEmptyString(key));
  }

  strings(fields: Fields, key: string): readonly string[] | undefined {
    return this.#checked(fields, key, fields.strings(key));
  }

  /** Options of a command line, such as `-p`. */
  options(fields: Fields, key: string): readonly string[] | undefined {
    const options = this.strings(fields, key);
    const invalid = options?.find((option) => !/^--?\w/.test(option));
    if (invalid === undefined) return options;
    return fields.error(key, `${JSON.stringify(invalid)} is not an option: write one such as "-p"`);
  }

  /** A command that is run for one file. */
  command(fields: Fields, key: string): CommandSpec | undefined {
    const spec = this.compareCommand(fields, key);
    if (spec === undefined || !hasPreviousPlaceholder(spec)) return spec;
    return fields.error(key, `${key}: only compare_cmd has {{previous}}`);
  }

  /** `check_cmd` runs before the swap, so it would judge the previous file unless it names the new one. */
  checkCommand(fields: Fields): CommandSpec | undefined {
    const spec = this.command(fields, 'check_cmd');
    if (spec === undefined || namesSrc(spec)) return spec;
    return fields.error(
      'check_cmd',
      "check_cmd doesn't name {{src}}, so it can't see the new file: pass it {{src}}, or make it the verify_cmd",
    );
  }

  /** A command that is run for one file, and may read its previous content. */
  compareCommand(fields: Fields, key: string): CommandSpec | undefined {
    const spec = this.#checked(fields, key, fields.command(key));
    return spec && withFunctions(spec, this.#functions);
  }

  globs(fields: Fields, key: string): readonly string[] | undefined {
    const globs = this.strings(fields, key);
    try {
      for (const glob of globs ?? []) compileGlob(glob);
      const mistake = globs?.map(doubleStarMistake).find((message) => message !== undefined);
      if (mistake === undefined) return globs;
      return fields.error(
        key,
        `${key}: ${mistake}: write one * for each level, or only a pattern for the file's name`,
      );
    } catch (error) {
      return fields.error(key, `${key}: ${messageOf(error)}`);
    }
  }

  /** A command that is run for the service as a whole, so it can't depend on one file. */
  serviceCommand(fields: Fields, key: string): CommandSpec | undefined {
    const spec = this.command(fields, key);
    if (spec === undefined || !hasPlaceholder(spec)) return spec;
    return fields.error(
      key,
      `${key} applies to the whole service, not to one file: use a setting such as {{config}}`,
    );
  }

  pattern(fields: Fields, key: string): string | undefined {
    const source = this.string(fields, key);
    return source === undefined || isPattern(fields, key, source) ? source : undefined;
  }

  patterns(fields: Fields, key: string): readonly string[] | undefined {
    const sources = this.strings(fields, key);
    return sources?.every((source) => isPattern(fields, key, source)) === true ? sources : undefined;
  }

  /** Regular expressions whose first group is an address. */
  addresses(fields: Fields, key: string): readonly string[] | undefined {
    const sources = this.patterns(fields, key);
    for (const source of sources ?? []) {
      if (new RegExp(`${withoutPlaceholders(source)}|`).exec('')?.length === 1) {
        return fields.error(
          key,
          `${JSON.stringify(source)} has no group: put the part that matches the address into parentheses`,
        );
      }
    }
    return sources;
  }

  #checked<T extends string | readonly string[]>(
    fields: Fields,
    key: string,
    value: T | undefined,
  ): T | undefined {
    for (const name of settingsIn([value ?? ''].flat().join('\n'))) {
      if (this.#settings.includes(name)) continue;
      const closest = closestMatch(name, [...this.#settings, 'src', 'dest']);
      const hint =
        closest === undefined ? `write ${name} = "…" under [settings]` : `did you mean {{${closest}}}?`;
      return fields.error(key, `${key}: {{${name}}} is not a setting of this recipe: ${hint}`);
    }
    return value;
  }
}

function isPattern(fields: Fields, key: string, source: string): boolean {
  try {
    new RegExp(withoutPlaceholders(source), 'm');
    return true;
  } catch (error) {
    const reason = messageOf(error).replace(/^.*: /, '').toLowerCase();
    fields.error(key, `${JSON.stringify(source)} is not a valid regular expression: ${reason}`);
    return false;
  }
}

function withoutPlaceholders(source: string): string {
  return source.replace(/\{\{\{?[^{}]*\}?\}\}/g, 'x');
}
