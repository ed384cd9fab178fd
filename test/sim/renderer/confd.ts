import { mergeInstances } from '../../../src/render/confdir/instances.ts';
import { Recipes } from '../../../src/render/confdir/recipes/recipes.ts';
import type { Configuration } from '../../../src/render/confdir/types.ts';
import { parseValid } from '../../support/definitions.ts';
import { ITEMS_KEY, keyOf, SHARED_KEY } from './content.ts';
import type { Dice } from './dice.ts';

export const TEMPLATES = '/etc/confetd/templates';
const ITEMS = ['s1', 's2', 's3'];

/** How the files of one program are reloaded. With the kind `none`, it reads them whenever it needs them. */
export interface ProgramConfig {
  readonly name: string;
  readonly kind: 'none' | 'command' | 'service';
  /** Whether it has a `verify_cmd`. That of a service comes from its recipe. */
  readonly verifies: boolean;
  /** Lines of TOML. */
  readonly settings: readonly string[];
}

/** One `[template]`. */
export interface FileConfig {
  readonly name: string;
  /** `main`, `crt` and `key` never leave their service. `items` is the `for_each`. */
  readonly role: 'main' | 'crt' | 'key' | 'items' | 'other';
  readonly dest: string;
  /** Undefined while conf.d doesn't declare it. */
  readonly program: string | undefined;
  /** Whether it is in the `[[group]]` of its program. */
  readonly isGrouped: boolean;
  readonly hasCheck: boolean;
  /** Lines of TOML. */
  readonly settings: readonly string[];
}

/** One version of conf.d. */
export interface Confd {
  readonly programs: readonly ProgramConfig[];
  readonly files: readonly FileConfig[];
}

/** A path that confetd may write, and the key that it is rendered from. */
export interface Destination {
  readonly dest: string;
  /** The name of its `[template]`. */
  readonly name: string;
  readonly key: string;
  readonly isItem: boolean;
}

export const mainFileOf = (service: string): string => `/srv/${service}/nginx.conf`;
export const templateOf = (name: string): string => `${TEMPLATES}/${name}.hbs`;

export function destinationsOf({ name, role, dest }: FileConfig): readonly Destination[] {
  if (role !== 'items') return [{ dest, name, key: keyOf(name), isItem: false }];
  return ITEMS.map((item) => ({
    dest: dest.replace('{{name}}', item),
    name,
    key: `${ITEMS_KEY}/${item}`,
    isItem: true,
  }));
}

export function randomConfd(dice: Dice): Confd {
  const some = (names: readonly string[]) => names.slice(0, dice.below(names.length + 1));
  const services = some(['web', 'lb']);
  const programs = [
    randomProgram(dice, 'lone', 'none'),
    ...some(['app', 'cron']).map((name) => randomProgram(dice, name, 'command')),
    // All files of this one are in a `[[group]]`.
    ...some(['set']).map((name) => randomProgram(dice, name, 'command')),
    ...services.map((name) => randomProgram(dice, name, 'service')),
  ];
  const files: FileConfig[] = [];
  for (const program of services) {
    const isGrouped = dice.chance(0.2);
    for (const role of dice.chance(0.6) ? (['main', 'crt', 'key'] as const) : (['main'] as const)) {
      const dest = role === 'main' ? mainFileOf(program) : `/srv/${program}/tls/site.${role}`;
      const settings = randomFileSettings(dice);
      files.push({ name: `${program}-${role}`, role, dest, program, isGrouped, hasCheck: false, settings });
    }
  }
  const place = (name: string, role: FileConfig['role'], dest: string): FileConfig =>
    placed(dice, programs, { name, role, dest });
  for (const name of ['a', 'b', ...some(['c', 'd', 'e'])])
    files.push(place(name, 'other', `${dice.pick(['/etc/one', '/etc/two'])}/${name}.conf`));
  if (dice.chance(0.5)) files.push(place('sites', 'items', '/etc/sites/{{name}}.conf'));
  return { programs, files };
}

/** Changes the settings of a program, or moves, adds or removes a file. */
export function randomEdit(dice: Dice, { programs, files }: Confd): Confd {
  if (dice.chance(0.25)) {
    const old = dice.pick(programs);
    const edited = randomProgram(dice, old.name, old.kind);
    return { files, programs: programs.map((program) => (program === old ? edited : program)) };
  }
  const old = dice.pick(files.filter(({ role }) => role === 'other' || role === 'items'));
  const isRemoved = old.role === 'other' && old.program !== undefined && dice.chance(0.25);
  const edited = isRemoved ? { ...old, program: undefined } : placed(dice, programs, old);
  return { programs, files: files.map((file) => (file === old ? edited : file)) };
}

function placed(
  dice: Dice,
  programs: readonly ProgramConfig[],
  { name, role, dest }: Pick<FileConfig, 'name' | 'role' | 'dest'>,
): FileConfig {
  // A `[[group]]` is only interesting with several files.
  const program = dice.pick([...programs, ...programs.filter((one) => one.name === 'set')]).name;
  const settings = randomFileSettings(dice);
  return { name, role, dest, program, isGrouped: program === 'set', hasCheck: dice.chance(0.4), settings };
}

function randomFileSettings(dice: Dice): readonly string[] {
  return [
    ...(dice.chance(0.15) ? ['backup = 2'] : []),
    ...(dice.chance(0.1) ? ['in_place = true'] : []),
    ...(dice.chance(0.1) ? ['on_drift = "report"'] : []),
  ];
}

function randomProgram(dice: Dice, name: string, kind: ProgramConfig['kind']): ProgramConfig {
  const settings: string[] = [];
  const add = (probability: number, line: string): boolean =>
    dice.chance(probability) && settings.push(line) > 0;
  const verifies = kind === 'service' || add(0.4, `verify_cmd = "verify ${name}"`);
  add(0.2, 'wait = { min = "100ms", max = "1s" }');
  if (kind === 'none') return { name, kind, verifies, settings };
  settings.push(
    kind === 'command'
      ? `reload_cmd = "reload ${name}"`
      : `service = { name = "nginx", config = "${mainFileOf(name)}", pid_file = "/run/${name}.pid", unit = "", allow_restart = ${dice.chance(0.4)} }`,
  );
  if (kind === 'service' || !add(0.4, 'rollback_on_reload_failure = true'))
    add(0.6, `min_reload_interval = "${dice.pick(['0s', '0s', '5s'])}"`);
  add(0.15, 'reload_splay = "2s"');
  if (kind === 'service') add(0.25, `rollout = { name = "${name}", healthy_for = "3s" }`);
  return { name, kind, verifies, settings };
}

export function toToml({ programs, files }: Confd): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const { name, settings } of programs) {
    const own = files.filter(({ program }) => program === name);
    const grouped = own.filter(({ isGrouped }) => isGrouped);
    const tables = grouped.flatMap((file) => ['[[group.template]]', ...linesOf(file)]);
    if (grouped.length > 0) texts.set(name, ['[[group]]', ...settings, ...tables].join('\n'));
    for (const file of own.filter(({ isGrouped }) => !isGrouped))
      texts.set(file.name, ['[template]', ...linesOf(file), ...settings].join('\n'));
  }
  return texts;
}

function linesOf({ name, role, dest, hasCheck, settings }: FileConfig): readonly string[] {
  return [
    `src = "${name}.hbs"`,
    `dest = "${dest}"`,
    `keys = ["${role === 'items' ? ITEMS_KEY : keyOf(name)}", "${SHARED_KEY}"]`,
    ...(role === 'items' ? [`for_each = "${ITEMS_KEY}/*"`, 'min_entries = 0'] : []),
    ...(hasCheck ? ['check_cmd = "check {{.src}} {{.dest}}"'] : []),
    ...settings,
  ];
}

/** Reads a file of conf.d with confetd's own parser and recipes, so that the renderer gets only what a user could write. */
export function parseToml(name: string, text: string, recipes = new Recipes()) {
  return parseValid(text, { name, file: `/etc/confetd/conf.d/${name}.toml`, templates: TEMPLATES, recipes });
}

export function toConfiguration(confd: Confd): Configuration {
  const recipes = new Recipes();
  const resources = [...toToml(confd)].flatMap(([name, text]) => parseToml(name, text, recipes).resources);
  // No simulated content selects a role, and the search for one would take a sixth of the time.
  const withoutPatterns = mergeInstances(resources).map(({ roles, ...resource }) => ({
    ...resource,
    ...(roles && { roles: roles.map((role) => ({ ...role, content: undefined })) }),
  }));
  return { resources: withoutPatterns, hooks: [], problems: [] };
}
