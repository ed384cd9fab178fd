import { statSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { realPath, realPaths } from '../../lib/fs/index.ts';
import { attempt, ConfetdError, isWithin, messageOf } from '../../lib/index.ts';
import type { Syntax } from '../../lib/syntax/index.ts';
import { listFiles } from './directory.ts';
import { reservedForHelpers } from './helper-files.ts';
import { type LoadOptions, optionsContext } from './load.ts';
import { recipesFromCopies } from './recipes/recipes.ts';
import { readResource } from './resource.ts';
import { Fields } from './toml/fields.ts';
import { Positions } from './toml/positions.ts';
import type { Resource } from './types.ts';

const STANDARD_INPUT = ['-', '/dev/stdin'];
const STANDARD_OUTPUT = ['-', '/dev/stdout'];
const EXTENSION = /(?<=[^/])\.(?:hbs|tmpl|template)$/i;

export interface ArgumentOptions extends LoadOptions {
  /** The path that stands for standard input. */
  readonly stdinPath: string;
  readonly umask: number;
  /** From --mode, for each OUT. */
  readonly mode?: number | undefined;
  /** From --syntax, for all templates. */
  readonly syntax?: Syntax | undefined;
  /** The files that a template includes by name. */
  readonly includesOf: (resource: Resource) => Promise<readonly string[]>;
}

/** Whether the IN of an `IN[:OUT]` is standard input. */
export function readsStandardInput(arg: string): boolean {
  return STANDARD_INPUT.includes(arg.split(':')[0] ?? '');
}

/**
 * Makes a resource for each template of each `IN[:OUT]`: a `[template]` that has only `src` and `dest`, and so sees all
 * keys. Those with an OUT are one group, which changes together or not at all.
 * @throws `usage`
 */
export async function resourcesFromArguments(
  args: readonly string[],
  options: ArgumentOptions,
): Promise<readonly Resource[]> {
  const resources = (await Array.fromAsync(args, (arg) => resourcesFromArgument(arg, options))).flat();
  for (const { srcPath } of resources) await rejectEnvsubst(srcPath);
  await rejectOverlaps(resources);
  if (options.helpersDirectory !== undefined)
    await rejectHelpersAsOutput(resources, options.helpersDirectory);
  return resources;
}

/** Whether a resource of {@link resourcesFromArguments} has no OUT. It goes by the path of its template then. */
export function isPrinted({ dest, srcPath }: Resource): boolean {
  return dest === srcPath;
}

async function resourcesFromArgument(arg: string, options: ArgumentOptions): Promise<readonly Resource[]> {
  const [input = '', output = '-', ...rest] = arg.split(':');
  if (input === '' || output === '' || rest.length > 0)
    throw invalid(arg, 'expected IN or IN:OUT, such as app.conf.hbs:app.conf');
  const { cwd } = optionsContext(options);
  const srcPath = readsStandardInput(arg) ? options.stdinPath : resolve(cwd, input);
  const dest = STANDARD_OUTPUT.includes(output) ? undefined : resolve(cwd, output);
  if (inspect(srcPath)?.isDirectory()) {
    if (dest === undefined)
      throw invalid(arg, `${input} is a directory: add the directory to write to, as in ${input}:out`);
    return await resourcesFromDirectory(arg, srcPath, dest, options);
  }
  if (output.endsWith('/')) throw invalid(arg, `${output} is a directory: add the file's name`);
  if (dest === srcPath) throw invalid(arg, 'the output would replace the template: choose another name');
  return [resourceFor(input, srcPath, dest, options)];
}

/** Each file goes to its relative path below `output`, without the extension of its language. Partials are left out. */
async function resourcesFromDirectory(
  arg: string,
  input: string,
  output: string,
  options: ArgumentOptions,
): Promise<readonly Resource[]> {
  const { files, problems } = await listFiles(input).catch((error: unknown) => {
    throw invalid(arg, messageOf(error));
  });
  if (problems[0] !== undefined) throw invalid(arg, `${problems[0].file}: ${problems[0].message}`);
  // Otherwise, a second run would take the results of the first for templates.
  const names = isWithin(input, output) ? files.filter((name) => EXTENSION.test(name)) : files;
  const all = names.map((name): Resource => {
    const srcPath = join(input, name);
    const dest = join(output, name.replace(EXTENSION, ''));
    const resource = resourceFor(relative(optionsContext(options).cwd, srcPath), srcPath, dest, options);
    return { ...resource, src: name, includeDirectory: input, createDestDirs: true };
  });
  const included = new Set((await Array.fromAsync(all, (one) => options.includesOf(one))).flat());
  const resources = all.filter(({ srcPath }) => !included.has(srcPath));
  if (resources.length === 0) throw invalid(arg, `${input} has no templates`);
  return resources;
}

function resourceFor(
  name: string,
  srcPath: string,
  dest: string | undefined,
  options: ArgumentOptions,
): Resource {
  // The paths are set afterwards, because conf.d's rules for them don't apply: the shell has expanded the variables.
  const fields = new Fields({ src: 'in', dest: 'out' }, [], srcPath, new Positions(''), []);
  const defaults = readResource(fields, {
    ...optionsContext(options),
    templateRoot: undefined,
    file: srcPath,
    name,
    templates: dirname(srcPath),
    env: {},
    recipes: recipesFromCopies([]),
  });
  if (defaults === undefined) throw new ConfetdError('internal', 'a resource needs more than src and dest');
  const resource = {
    ...defaults,
    src: basename(srcPath),
    srcPath,
    helpersDirectory: options.helpersDirectory,
    rejectsMistakes: true,
    syntax: options.syntax,
  };
  if (dest === undefined) return { ...resource, dest: srcPath };
  const isScript = ((inspect(srcPath)?.mode ?? 0) & 0o100) !== 0;
  const newMode = inspect(dest) === undefined ? (isScript ? 0o777 : 0o666) & ~options.umask : undefined;
  return { ...resource, dest, mode: options.mode, newMode, groupName: '--template' };
}

/** Images such as nginx's pass `*.template` to envsubst. confetd would copy such a file with its variables unreplaced. */
async function rejectEnvsubst(path: string): Promise<void> {
  if (!/\.template$/i.test(path) || inspect(path)?.isFile() !== true) return;
  // Loading the template reports why it can't be read.
  const text = await readFile(path, 'latin1').catch(() => '');
  const found = envsubstPlaceholder(text);
  if (found === undefined) return;
  const renamed = basename(path).replace(EXTENSION, '.hbs');
  throw invalid(
    path,
    `confetd doesn't replace ${found.text}: rename the file to ${renamed}, and write {{${found.name}}}`,
  );
}

/** Returns the first placeholder such as `$PORT`, unless the template also has confetd's own. */
export function envsubstPlaceholder(
  template: string,
): { readonly text: string; readonly name: string } | undefined {
  const [text = '', name] = /\$\{?([A-Z][A-Z\d_]*)\b\}?/.exec(template) ?? [];
  return name === undefined || template.includes('{{') ? undefined : { text, name };
}

async function rejectOverlaps(resources: readonly Resource[]): Promise<void> {
  const paths = await realPaths(resources.flatMap(({ srcPath, dest }) => [srcPath, dest]));
  const real = (path: string): string => paths.get(path) ?? path;
  const templates = new Set(resources.map(({ srcPath }) => real(srcPath)));
  const dests = new Set<string>();
  for (const resource of resources) {
    const dest = real(resource.dest);
    if (!isPrinted(resource) && templates.has(dest))
      throw new ConfetdError(
        'usage',
        `--template: ${resource.dest} would replace the template: choose another name`,
      );
    if (dests.has(dest))
      throw new ConfetdError('usage', `--template names ${dest} twice: remove one of them`);
    dests.add(dest);
  }
}

async function rejectHelpersAsOutput(resources: readonly Resource[], helpers: string): Promise<void> {
  const dests = await realPaths(resources.filter((resource) => !isPrinted(resource)).map(({ dest }) => dest));
  for (const { directory, name } of reservedForHelpers(helpers)) {
    const reserved = await realPath(directory);
    for (const [dest, real] of dests)
      if (isWithin(reserved, real))
        throw new ConfetdError(
          'usage',
          `--template: ${dest} lies inside ${name} ${directory}: choose another place`,
        );
  }
}

function invalid(arg: string, problem: string): ConfetdError {
  return new ConfetdError('usage', `--template ${arg}: ${problem}`);
}

/** Reading or writing the file reports why it can't be reached. */
function inspect(path: string) {
  return attempt(() => statSync(path));
}
