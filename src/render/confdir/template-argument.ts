import { basename, dirname, resolve } from 'node:path';
import { ConfetdError, isWithin } from '../../lib/index.js';
import { realPath, realPaths } from '../../lib/node/index.js';
import { reservedForHelpers } from './helper-files.js';
import { type LoadOptions, optionsContext } from './load.js';
import { recipesFromCopies } from './recipes/recipes.js';
import { readResource } from './resource.js';
import { Fields } from './toml/fields.js';
import { Positions } from './toml/positions.js';
import type { Resource } from './types.js';

const STANDARD_OUTPUT = ['-', '/dev/stdout'];

/**
 * Makes a resource from each `IN[:OUT]`: a `[template]` that has only `src` and `dest`, and so sees all keys. Those with
 * an OUT are one group, which changes together or not at all.
 * @throws `usage`
 */
export function resourcesFromArguments(args: readonly string[], options: LoadOptions): readonly Resource[] {
  const resources = args.map((arg) => resourceFromArgument(arg, options));
  rejectOverlaps(resources, (path) => path);
  return resources;
}

/**
 * Finds the overlaps of {@link resourcesFromArguments} that only links reveal.
 * @throws `usage`
 */
export async function rejectLinkedOverlaps(resources: readonly Resource[]): Promise<void> {
  const real = await realPaths(resources.flatMap(({ srcPath, dest }) => [srcPath, dest]));
  rejectOverlaps(resources, (path) => real.get(path) ?? path);
  for (const resource of resources) if (!isPrinted(resource)) await rejectHelperAsOutput(resource);
}

async function rejectHelperAsOutput({ dest, helpersDirectory }: Resource): Promise<void> {
  for (const { directory, name } of helpersDirectory === undefined
    ? []
    : reservedForHelpers(helpersDirectory)) {
    if (isWithin(await realPath(directory), await realPath(dest)))
      throw new ConfetdError(
        'usage',
        `--template: ${dest} lies inside ${name} ${directory}: choose another place`,
      );
  }
}

function rejectOverlaps(resources: readonly Resource[], real: (path: string) => string): void {
  for (const resource of resources) {
    const dest = real(resource.dest);
    const others = resources.filter((other) => other !== resource);
    if (!isPrinted(resource) && dest === real(resource.srcPath))
      throw new ConfetdError(
        'usage',
        `--template: ${resource.dest} would replace the template: choose another name`,
      );
    const isOverwritten = !isPrinted(resource) && others.some(({ srcPath }) => real(srcPath) === dest);
    if (isOverwritten || others.some((other) => real(other.dest) === dest))
      throw new ConfetdError('usage', `--template names ${dest} twice: remove one of them`);
  }
}

/** Whether a resource of {@link resourcesFromArguments} has no OUT. It goes by the path of its template then. */
export function isPrinted({ dest, srcPath }: Resource): boolean {
  return dest === srcPath;
}

function resourceFromArgument(arg: string, options: LoadOptions): Resource {
  const invalid = (problem: string) => new ConfetdError('usage', `--template ${arg}: ${problem}`);
  const [input = '', output = '-', ...rest] = arg.split(':');
  if (input === '' || output === '' || rest.length > 0)
    throw invalid('expected IN or IN:OUT, such as app.conf.hbs:app.conf');
  if (output.endsWith('/')) throw invalid(`${output} is a directory: add the file's name`);
  const context = optionsContext(options);
  const srcPath = resolve(context.cwd, input);
  const hasOutput = !STANDARD_OUTPUT.includes(output);
  const dest = hasOutput ? resolve(context.cwd, output) : srcPath;
  if (hasOutput && dest === srcPath)
    throw invalid('the output would replace the template: choose another name');

  // The paths are set afterwards, because conf.d's rules for them don't apply: the shell has expanded the variables.
  const fields = new Fields({ src: 'in', dest: 'out' }, [], srcPath, new Positions(''), []);
  const defaults = readResource(fields, {
    ...context,
    file: srcPath,
    name: input,
    templates: dirname(srcPath),
    env: {},
    recipes: recipesFromCopies([]),
  });
  if (defaults === undefined) throw new ConfetdError('internal', 'a resource needs more than src and dest');
  const resource = {
    ...defaults,
    src: basename(srcPath),
    srcPath,
    dest,
    helpersDirectory: options.helpersDirectory,
  };
  // The permissions of a template say nothing about its output.
  return hasOutput
    ? { ...resource, groupName: '--template' }
    : { ...resource, sensitive: defaults.sensitive ?? false };
}
