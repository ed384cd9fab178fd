import { isAbsolute, join, relative, resolve, sep } from 'node:path';
import { hasPlaceholder, unsupportedAction } from '../../lib/subprocess/index.js';
import { type Environment, fromEnvironment } from './environment.js';
import { followedSubtrees, readForEach } from './for-each.js';
import { cleanPrefix, joinKey, variableKey } from './keys.js';
import { commandsOf, type Reloading, type ReloadingSurroundings, readReloading } from './reloading.js';
import { Fields } from './toml/fields.js';
import { OUTPUT_FORMATS, type Resource } from './types.js';

/** Context in which a file's tables are read. */
export interface Surroundings extends ReloadingSurroundings {
  /** Path of the file as shown in problems. */
  readonly file: string;
  /** Path of the file under conf.d, without `.toml`. */
  readonly name: string;
  /** Absolute path of the templates directory. */
  readonly templates: string;
  /** The global prefix, which replaces or precedes the resource's own. */
  readonly prefix: string | undefined;
  /** Whether the global prefix replaces a resource's own prefix, as in confd, or precedes it. */
  readonly prefixMode: PrefixMode;
  readonly selection: Selection;
  readonly secrets?: Secrets | undefined;
}

/**
 * Replaces the default of `sensitive`. `all`: the backend keeps secrets, so resources and hooks are sensitive unless they
 * say otherwise. `none`: the user has asked to see everything, whatever they say.
 */
export type Secrets = 'all' | 'none';

export type PrefixMode = (typeof PREFIX_MODES)[number];
export const PREFIX_MODES = ['replace', 'join'] as const;

/**
 * What `keys = ["/app"]` selects. In every backend: `/app` and everything under `/app/`. With `text`, as in confd's
 * file and consul backends, also keys such as `/app_name`. With `variables`, the same, and both `/My_App` and `/my/app`
 * stand for the variable MY_APP.
 */
export type Selection = 'paths' | 'text' | 'variables';

/** Just under V8's maximum string length. */
export const MAX_OUTPUT_BYTES = 512 * 1024 * 1024 - 32;

/** Maximum number of versions to keep; a version control system serves better for more. */
const MAX_BACKUPS = 100;

/** What a template of a `[[group]]` gets from its group. */
export interface GroupSettings {
  readonly reloading: Reloading;
  readonly destination: Destination;
}

/**
 * Reads a `[template]`. Returns undefined if a required key is missing. Wrong values are reported to `fields` and
 * treated as missing.
 */
export function readResource(
  fields: Fields,
  around: Surroundings,
  name = around.name,
  group?: GroupSettings,
): Resource | undefined {
  const { env } = around;
  const src = fromEnvironment(fields, 'src', fields.name('src'), env);
  fields.require('src', 'src = "nginx.hbs" under [template]');
  const srcPath = src === undefined ? undefined : sourcePath(fields, src, around.templates);
  const { dest, destPath } = group?.destination ?? readDestination(fields, around);
  const { prefix, subtrees } = readSubtrees(fields, around);
  const forEach = readForEach(fields, { prefix, subtrees }, dest, env);
  const stageDir = fromEnvironment(fields, 'stage_dir', fields.name('stage_dir'), env);
  // `yml` is the name for yaml in the maintained fork of confd.
  const outputFormat = fields.choice('output_format', [...OUTPUT_FORMATS, 'yml']);
  const { recipe, ...reloading } =
    group?.reloading ?? readReloading(fields, { ...around, dests: destPath === undefined ? [] : [destPath] });
  const checkCmd = fields.command('check_cmd', 'unset');
  const action = typeof checkCmd === 'string' ? unsupportedAction(checkCmd) : undefined;
  if (action !== undefined) {
    fields.error(
      'check_cmd',
      `check_cmd holds ${JSON.stringify(action)}, but only {{.src}} and {{.dest}} are replaced: for a command that needs other braces, write a list of words`,
    );
  }
  const rest = {
    name,
    position: fields.position,
    prefix,
    subtrees: forEach === undefined ? subtrees : followedSubtrees(forEach),
    mode: fields.mode('mode'),
    sensitive: readSensitive(fields, around),
    workspace: dest === undefined || isAbsolute(dest) ? around.templates : around.cwd,
    ...readOwnership(fields, env),
    renderTimeoutMs: fields.duration('render_timeout') ?? around.defaults.renderTimeoutMs,
    maxOutputBytes: fields.integer('max_output_bytes', 1, MAX_OUTPUT_BYTES) ?? around.defaults.maxOutputBytes,
    checkTimeoutMs: fields.duration('check_cmd_timeout') ?? around.defaults.checkTimeoutMs,
    ...reloading,
    checkCmd,
    ...(recipe && commandsOf(recipe, destPath, { checkCmd, verifyCmd: reloading.verifyCmd })),
    // With `prune`, an empty store would remove the files of all items, so that requires an explicit `min_entries = 0`.
    minEntries:
      fields.integer('min_entries', 0, Number.MAX_SAFE_INTEGER) ?? (forEach?.prune === true ? 1 : 0),
    createDestDirs: fields.boolean('create_dest_dirs') ?? false,
    onDrift: fields.choice('on_drift', ['repair', 'report']) ?? 'repair',
    // Go's text/template calls this option `default`.
    missingKey: fields.choice('missing_key', ['error', 'zero', 'default']) ?? 'error',
    refuseEmpty: fields.boolean('refuse_empty') ?? false,
    outputFormat: outputFormat === 'yml' ? 'yaml' : outputFormat,
    backup: fields.integer('backup', 0, MAX_BACKUPS) ?? 0,
    stageDir: stageDir === undefined ? undefined : resolve(around.cwd, stageDir),
    inPlace: fields.boolean('in_place') ?? false,
    forEach,
    item: undefined,
    absent: false,
  } as const;
  fields.rejectUnknown((key) =>
    group !== undefined && Fields.isReadBy((table) => readReloading(table, around), key)
      ? 'it belongs under the line [[group]], for all of its files'
      : undefined,
  );
  if (src === undefined || srcPath === undefined || destPath === undefined) return undefined;
  const missingKey = rest.missingKey === 'error' ? 'error' : 'zero';
  return { ...rest, missingKey, src, srcPath, dest: destPath };
}

/** Reads `sensitive`, which templates and hooks have in common. */
export function readSensitive(fields: Fields, { secrets }: Surroundings): boolean | undefined {
  const own = fields.boolean('sensitive');
  if (secrets === 'none') return false;
  return own ?? (secrets === 'all' ? true : undefined);
}

/** Reads `prefix` and `prefix_mode`, which all tables that name keys have in common. */
export function readPrefix(fields: Fields, { prefix: global, prefixMode, env }: Surroundings): string {
  const own = fromEnvironment(fields, 'prefix', fields.text('prefix'), env) ?? '';
  const mode = fields.choice('prefix_mode', PREFIX_MODES) ?? prefixMode;
  return mode === 'join' ? joinKey(global ?? '', own) : cleanPrefix(global ?? own);
}

/** Reads the prefix and `keys`, which templates and hooks have in common. */
export function readSubtrees(
  fields: Fields,
  around: Surroundings,
): { prefix: string; subtrees: readonly string[] } {
  const { env, selection } = around;
  const prefix = readPrefix(fields, around);
  const keys = fields.texts('keys')?.flatMap((key) => fromEnvironment(fields, 'keys', key, env) ?? []) ?? [
    '/',
  ];
  const nameOf = selection === 'variables' ? variableKey : (key: string): string => key;
  const subtrees = keys.map((key) => {
    // confd's redis and zookeeper backends ignore the asterisk, and so does the file backend of its fork.
    const path = nameOf(joinKey(prefix, key.replace(/\/\*$/, '')));
    return path === '' || path === prefix || selection === 'paths' ? path : `${path}//`;
  });
  // As in confd, a prefix that no key has as it is written isn't removed from the keys.
  return { prefix: nameOf(prefix) === prefix ? prefix : '', subtrees: [...new Set(subtrees)] };
}

/** `dest` as it is written, and as an absolute path. */
export interface Destination {
  readonly dest: string | undefined;
  readonly destPath: string | undefined;
}

export function readDestination(fields: Fields, { env, cwd }: Surroundings): Destination {
  const dest = fromEnvironment(fields, 'dest', fields.name('dest'), env);
  fields.require('dest', 'dest = "/etc/app.conf" under [template]');
  return { dest, destPath: dest === undefined ? undefined : destination(fields, dest, cwd) };
}

function sourcePath(fields: Fields, src: string, templates: string): string | undefined {
  const path = join(templates, src);
  const inside = relative(templates, path);
  if (inside === '' || inside === '..' || inside.startsWith(`..${sep}`)) {
    return fields.error(
      'src',
      `src = ${JSON.stringify(src)} must be a file under ${templates}, named relative to it`,
    );
  }
  return path;
}

function destination(fields: Fields, dest: string, cwd: string): string | undefined {
  if (/(?:^|[\\/])\.{0,2}$/.test(dest)) {
    return fields.error('dest', `dest = ${JSON.stringify(dest)} names a directory: add the file's name`);
  }
  return resolve(cwd, dest);
}

function readOwnership(fields: Fields, env: Environment): Pick<Resource, 'owner' | 'group' | 'uid' | 'gid'> {
  const owner = fromEnvironment(fields, 'owner', fields.text('owner') || undefined, env);
  const group = fromEnvironment(fields, 'group', fields.text('group') || undefined, env);
  // -1, the default in confd, leaves the owner unchanged.
  const uid = fields.integer('uid', -1, MAX_ID);
  const gid = fields.integer('gid', -1, MAX_ID);
  if (owner !== undefined && uid !== undefined)
    fields.error('uid', 'owner and uid both name the owner: keep one');
  if (group !== undefined && gid !== undefined)
    fields.error('gid', 'group and gid both name the group: keep one');
  return { owner, group, uid: uid === -1 ? undefined : uid, gid: gid === -1 ? undefined : gid };
}

/** (uid_t)-1 means "unchanged" to chown(2). */
const MAX_ID = 0xffff_fffe;

/**
 * Reads the resources of a `[[group]]` from its `[[group.template]]` tables. `number` is the group's position in the
 * file, from 1.
 */
export function readGroup(
  fields: Fields,
  number: number,
  around: Surroundings,
): readonly (Resource | undefined)[] {
  const own = fields.name('name');
  const groupName = `${around.name}/${own ?? number}`;
  const templates = fields.tables('template').map((table) => ({
    table,
    destination: readDestination(table, around),
  }));
  const dests = templates.flatMap(({ destination }) => destination.destPath ?? []);
  const { recipe, ...reloading } = readReloading(fields, { ...around, dests });
  // The new main file may need the other new files, so they can only be checked together.
  const isChecked = templates.length < 2 || recipe?.verifyCmd === undefined;
  const settings = {
    ...reloading,
    groupName,
    recipe: recipe && { ...recipe, checkCmd: isChecked ? recipe.checkCmd : undefined },
  };
  for (const key of ['verify_cmd', 'reload_cmd'] as const) {
    const command = key === 'verify_cmd' ? settings.verifyCmd : settings.reloadCmd;
    if (command !== undefined && hasPlaceholder(command))
      fields.error(
        key,
        `${key} of a group applies to all of its files: $CONFETD_DEST lists them, one per line`,
      );
  }
  if (templates.length === 0)
    fields.error('template', 'the group has no files: write [[group.template]] with src and dest under it');
  fields.rejectUnknown((key) =>
    key === 'src' || key === 'dest' ? 'it belongs under a line [[group.template]]' : undefined,
  );
  return templates.map(({ table, destination }, at) =>
    readResource(table, around, `${groupName}#${at + 1}`, { reloading: settings, destination }),
  );
}
