import { extname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { hasPlaceholder, namesSrc, unsupportedAction } from '../../lib/subprocess/index.ts';
import { type Environment, expandVariables, readExpanded } from './environment.ts';
import { commonSubtree, readForEach, watchedSubtrees } from './for-each.ts';
import { withService } from './instances.ts';
import { joinKey, type KeysContext, quotedDirectoryOf, readSubtrees } from './keys.ts';
import { FRAGMENT_ROLE, MAIN_ROLE, type Recipe } from './recipes/types.ts';
import { type ReloadConfig, type ReloadContext, readCommandTimeout, readReloadConfig } from './reloading.ts';
import { FILE, GROUP, PLAIN_FILE, RELOAD } from './settings/declarations.ts';
import { hasKey, readAll } from './settings/setting.ts';
import type { Fields } from './toml/fields.ts';
import type { Resource } from './types.ts';

/** Context in which a file's tables are read. */
export interface FileContext extends KeysContext, ReloadContext {
  /** Path of the file as shown in problems. */
  readonly file: string;
  /** Path of the file under conf.d, without `.toml`. */
  readonly name: string;
  /** Absolute path of the templates directory. */
  readonly templates: string;
  readonly templateRoot?: string | undefined;

  readonly secrets?: Secrets | undefined;
}

/**
 * Overrides the default of `sensitive`. With `all`, the backend stores secrets, so resources and hooks are sensitive
 * unless they set otherwise. With `none`, the user wants to see everything, and `sensitive` is ignored.
 */
export type Secrets = 'all' | 'none';

/** The warning about a `Resource.blindCheckCmd`. */
export const BLIND_CHECK =
  "check_cmd doesn't name {{.src}}, so it runs without the new file and lets a bad one in: pass it {{.src}}, or make it the verify_cmd, which runs with the new file in place";

/** The settings that are read by `readGroup` for one of its templates. */
interface GroupSettings {
  readonly reloading: ReloadConfig;
  readonly destination: DestSetting;
  readonly hasOtherFiles: boolean;
}

/**
 * Reads a `[template]`. Returns undefined if a required key is missing. Invalid values are reported to `fields` and
 * treated as missing.
 */
export function readResource(
  fields: Fields,
  context: FileContext,
  name = context.name,
  group?: GroupSettings,
): Resource | undefined {
  const { env } = context;
  const src = readExpanded(fields, FILE.src, env);
  const srcPath = src === undefined ? undefined : sourcePath(fields, src, context.templates);
  const { dest, destPath, written } = group?.destination ?? readDestination(fields, context);
  const { templateRoot } = context;
  const { prefix, subtrees: keys } = readSubtrees(fields, context, src);
  const subtrees = templateRoot ? [...keys, templateRoot] : keys;
  const forEach = readForEach(fields, { prefix, subtrees }, dest, env);
  const stageDir = readExpanded(fields, FILE.stageDir, env);
  const outputFormat = FILE.outputFormat.read(fields);
  const { declaration, ...reloading } =
    group?.reloading ??
    readReloadConfig(fields, { ...context, dests: destPath === undefined ? [] : [destPath] });
  const checkCmd = FILE.checkCmd.read(fields);
  const action = typeof checkCmd === 'string' ? unsupportedAction(checkCmd) : undefined;
  if (action !== undefined) {
    fields.error(
      'check_cmd',
      `check_cmd contains ${JSON.stringify(action)}, but only {{.src}} and {{.dest}} are replaced: for a command that needs other braces, write a list of words`,
    );
  }
  const isBlind = checkCmd !== undefined && action === undefined && !namesSrc(checkCmd);
  if (isBlind) fields.warning('check_cmd', BLIND_CHECK);
  const role = readRole(fields, declaration?.recipe, group !== undefined);
  const resource = {
    name,
    position: fields.position,
    prefix,
    ...(templateRoot && { templateRoot }),
    subtrees: forEach === undefined ? subtrees : watchedSubtrees(forEach),
    mode: FILE.mode.read(fields),
    ...secrecyOf(FILE.sensitive.read(fields), context),
    workspace: dest === undefined || isAbsolute(dest) ? context.templates : context.cwd,
    ...readOwnership(fields, env),
    renderTimeoutMs: FILE.renderTimeoutMs.given(fields) ?? context.defaults.renderTimeoutMs,
    maxOutputBytes: FILE.maxOutputBytes.given(fields) ?? context.defaults.maxOutputBytes,
    checkTimeoutMs: readCommandTimeout(fields, FILE.checkTimeoutMs, context.defaults.checkTimeoutMs),
    ...reloading,
    checkCmd,
    ...(isBlind && { blindCheckCmd: checkCmd }),
    service: undefined,
    ...readMinEntries(fields, forEach?.prune === true),
    keepExpired: readKeepExpired(fields, { prefix, subtrees }, env),
    ...readAll(fields, PLAIN_FILE),
    outputFormat,
    stageDir: stageDir === undefined ? undefined : resolve(context.cwd, stageDir),
    forEach,
    item: undefined,
    absent: false,
    declaration: written === undefined ? undefined : { file: context.name, name, dest: written },
  };
  if (resource.delimiters !== undefined && extname(src ?? '').toLowerCase() === '.hbs')
    fields.error(
      'delimiters',
      'delimiters are only for Go templates: in Handlebars, write \\{{ for literal braces',
    );
  fields.rejectUnknown((key) =>
    group !== undefined && hasKey(RELOAD, key)
      ? 'it belongs under the line [[group]], for all of its files'
      : undefined,
  );
  if (src === undefined || srcPath === undefined || destPath === undefined) return undefined;
  const plain: Resource = { ...resource, src, srcPath, dest: destPath };
  if (declaration === undefined) return plain;
  const { verifyCmd } = reloading;
  const serviceUse = { declaration, checkCmd, verifyCmd, role, hasOtherFiles: group?.hasOtherFiles === true };
  return { ...withService(plain, serviceUse), serviceUse };
}

function readMinEntries(fields: Fields, prunes: boolean): Pick<Resource, 'minEntries' | 'mayBeEmpty'> {
  const minEntries = FILE.minEntries.read(fields);
  // With `prune`, an empty store would remove the files of all items. `ForEach.mayBeEmptied` is the exception.
  return minEntries === 0 ? { minEntries, mayBeEmpty: true } : { minEntries: minEntries ?? (prunes ? 1 : 0) };
}

/** Reads `keep_expired`, whose entries are written like those of `keys`. An entry that can have no effect is an error. */
function readKeepExpired(
  fields: Fields,
  { prefix, subtrees }: Pick<Resource, 'prefix' | 'subtrees'>,
  env: Environment,
): readonly string[] {
  const setting = FILE.keepExpired.key;
  const reject = (problem: string) => fields.error(setting, `${setting} ${problem}`) ?? [];
  return (FILE.keepExpired.read(fields) ?? []).flatMap((written) => {
    const entry = expandVariables(fields, setting, written, env)?.replace(/\/\*$/, '');
    if (entry === undefined) return [];
    if (/[*?]/.test(entry))
      return reject(
        `takes directories, not the pattern ${JSON.stringify(written)}: write ${quotedDirectoryOf(entry)}`,
      );
    const directory = joinKey(prefix, entry);
    const common = commonSubtree(directory);
    if (common !== directory && !fields.has('for_each'))
      return reject('has a placeholder, but there is no for_each to fill it in');
    if (!subtrees.some((subtree) => overlaps(commonSubtree(subtree), common)))
      return reject(
        `names ${directory || '/'}, which the template can't read: correct it, or add it to keys`,
      );
    return directory;
  });
}

/** A subtree that ends in `//` selects all keys that begin with the text before that. */
function overlaps(subtree: string, directory: string): boolean {
  const start = subtree.endsWith('//') ? subtree.slice(0, -2) : `${subtree}/`;
  return start.startsWith(`${directory}/`) || `${directory}/`.startsWith(start);
}

function readRole(fields: Fields, recipe: Recipe | undefined, isInGroup: boolean): string | undefined {
  const role = FILE.role.read(fields);
  if (role === undefined) return undefined;
  if (recipe === undefined)
    return !isInGroup && fields.has('service')
      ? undefined
      : fields.error('role', 'role requires a service, whose recipe defines the roles');
  const names = new Set([MAIN_ROLE, FRAGMENT_ROLE, ...recipe.roles.map(({ name }) => name)]);
  if (names.has(role)) return role;
  return fields.error(
    'role',
    `${recipe.name} has no role ${JSON.stringify(role)}: expected one of ${[...names].join(', ')}`,
  );
}

function secrecyOf(
  configured: boolean | undefined,
  context: FileContext,
): Pick<Resource, 'sensitive' | 'isRevealed' | 'isMarked'> {
  const isRevealed = context.secrets === 'none' && configured !== false;
  return {
    sensitive: sensitivityOf(configured, context),
    ...(isRevealed && { isRevealed }),
    ...(isRevealed && configured && { isMarked: true }),
  };
}

/** Applies {@link Secrets} to the `sensitive` of a template or a hook. */
export function sensitivityOf(
  configured: boolean | undefined,
  { secrets }: FileContext,
): boolean | undefined {
  if (secrets === 'none') return false;
  return configured ?? (secrets === 'all' ? true : undefined);
}

/** `dest` as it is written, and as an absolute path. */
interface DestSetting {
  /** With its variables. */
  readonly written: string | undefined;
  readonly dest: string | undefined;
  readonly destPath: string | undefined;
}

function readDestination(fields: Fields, { env, cwd }: FileContext): DestSetting {
  const written = FILE.dest.read(fields);
  const dest = expandVariables(fields, FILE.dest.key, written, env);
  return { written, dest, destPath: dest === undefined ? undefined : destinationPath(fields, dest, cwd) };
}

function sourcePath(fields: Fields, src: string, templates: string): string | undefined {
  const path = join(templates, src);
  const relativePath = relative(templates, path);
  if (relativePath === '' || relativePath === '..' || relativePath.startsWith(`..${sep}`)) {
    return fields.error(
      'src',
      `src = ${JSON.stringify(src)} must be a file under ${templates}, named relative to it`,
    );
  }
  return path;
}

function destinationPath(fields: Fields, dest: string, cwd: string): string | undefined {
  if (/(?:^|[\\/])\.{0,2}$/.test(dest)) {
    return fields.error('dest', `dest = ${JSON.stringify(dest)} names a directory: add the file's name`);
  }
  return resolve(cwd, dest);
}

function readOwnership(fields: Fields, env: Environment): Pick<Resource, 'owner' | 'group' | 'uid' | 'gid'> {
  const owner = readExpanded(fields, FILE.owner, env);
  const group = readExpanded(fields, FILE.group, env);
  // -1 leaves the owner or group unchanged.
  const [uid, gid] = [FILE.uid.read(fields), FILE.gid.read(fields)].map((id) => (id === -1 ? undefined : id));
  if (owner !== undefined && uid !== undefined)
    fields.warning('uid', 'owner and uid both name the owner, and uid is used: keep one');
  if (group !== undefined && gid !== undefined)
    fields.warning('gid', 'group and gid both name the group, and gid is used: keep one');
  return {
    owner: uid === undefined ? owner : undefined,
    group: gid === undefined ? group : undefined,
    uid,
    gid,
  };
}

/**
 * Reads the resources of a `[[group]]` from its `[[group.template]]` tables. `number` counts the groups in the file,
 * from 1.
 */
export function readGroup(
  fields: Fields,
  number: number,
  context: FileContext,
): readonly (Resource | undefined)[] {
  const groupName = `${context.name}/${GROUP.name.read(fields) ?? number}`;
  const templates = (GROUP.templates.read(fields) ?? []).map((table) => ({
    table,
    destination: readDestination(table, context),
  }));
  const dests = templates.flatMap(({ destination }) => destination.destPath ?? []);
  const settings = { ...readReloadConfig(fields, { ...context, dests }), groupName };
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
  return templates.map(({ table, destination }, index) =>
    readResource(table, context, `${groupName}#${index + 1}`, {
      reloading: settings,
      destination,
      hasOtherFiles: templates.length > 1,
    }),
  );
}
