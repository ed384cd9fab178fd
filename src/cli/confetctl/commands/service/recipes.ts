import { isAbsolute } from 'node:path';
import { flag } from '../../../../lib/flags/index.ts';
import { readPackageFile } from '../../../../lib/index.ts';
import {
  defaultDirectory,
  formatProblem,
  type Recipe,
  type RecipeOrError,
  type Recipes,
  readCustomRecipes,
} from '../../../../render/confdir/index.ts';
import { jsonLine } from '../../../output/json-line.ts';
import { textOrJson } from '../../../output/printer.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';

// A recipe describes how confetd checks, reloads and verifies one kind of service, such as nginx.

export const CONFDIR_FLAG = {
  confdir: flag.string(
    'directory that contains conf.d/ and services/; default /etc/confetd, or /etc/confd if only that has resources',
  ),
};

export const serviceList = command({
  description:
    'In a resource, `service = "NAME"` takes one of the listed names, or the name of any systemd unit.',
  flags: CONFDIR_FLAG,
  async run(invocation, { confdir }) {
    if (invocation.args.length > 0) throw badArguments('too many arguments');
    const recipes = await loadRecipes(confdir, invocation);
    const found = recipes.names.map((name) => recipes.find(name)).filter(isRecipe);
    const width = Math.max(...found.map(({ name }) => name.length));
    const lines = found.map(({ name, title, tested }) => {
      const versions = tested.length === 0 ? '' : ` (tested with ${tested.join(', ')})`;
      return `${name.padEnd(width)}  ${title}${versions}\n`;
    });
    const json = found.map(({ name, title, tested }) => ({ name, title, tested }));
    await invocation.print(textOrJson(invocation.globals['write-out'], lines.join(''), jsonLine(json)));
  },
});

export const serviceShow = command({
  synopsis: 'NAME',
  description:
    "The recipe says how confetd checks the service's files, how it reloads the service, and how it verifies the reload.",
  flags: CONFDIR_FLAG,
  async run(invocation, { confdir }) {
    const name = serviceNameArgument(invocation);
    const recipes = await loadRecipes(confdir, invocation);
    const recipe = recipes.find(name);
    if ('error' in recipe) throw badArguments(recipe.error);
    const read = (file: string) =>
      isAbsolute(file) ? invocation.deps.readFile(file) : readPackageFile(file);
    const texts = recipe.files.map(async (file) => `# ${file}\n${String(await read(file))}`);
    await invocation.print((await Promise.all(texts)).join('\n'));
  },
});

export function serviceNameArgument({ args }: Invocation): string {
  const [name, ...others] = args;
  if (name === undefined) throw badArguments('expected the name of a service: see `confetctl service list`');
  if (others.length > 0) throw badArguments('too many arguments');
  return name;
}

/** Loads the built-in recipes and those in the configuration directory, and warns about invalid ones. */
export async function loadRecipes(confdir: string, { deps }: Invocation): Promise<Recipes> {
  const { directory, warnings } = confdir === '' ? defaultDirectory() : { directory: confdir, warnings: [] };
  const { recipes, problems } = await readCustomRecipes(directory, []);
  for (const warning of [...warnings, ...problems.map(formatProblem)])
    await deps.stderr(`warning: ${warning}\n`);
  return recipes;
}

function isRecipe(found: RecipeOrError): found is Recipe {
  return !('error' in found);
}
