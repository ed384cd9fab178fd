import { flag } from '../../lib/flags/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import { confdSchema, formatProblem, Recipes, readCustomRecipes } from '../../render/confdir/index.ts';
import { simpleCommand } from './simple-command.ts';

/** The name of the schema's file, in the package and next to a conf.d. */
export const SCHEMA_FILE = 'conf.d.schema.json';

const USAGE = `confetd schema prints a JSON Schema with which editors complete and check the files in conf.d.

Usage:
  confetd schema --confdir . > ${SCHEMA_FILE}

Then begin each file of conf.d with this line, which editors that use Taplo understand:
  #:schema ../${SCHEMA_FILE}
`;

export const schemaSubcommand = simpleCommand({
  name: 'schema',
  usage: USAGE,
  flags: { confdir: flag.string('also describe your own recipes, in services/ of this directory') },
  async run({ confdir }, [argument]) {
    if (argument !== undefined)
      throw new ConfetdError('usage', `unexpected argument ${JSON.stringify(argument)}: use --confdir`);
    return await schemaText(confdir);
  },
});

/**
 * Includes the recipes of `confdir`, unless that is ''.
 * @throws `config` if one of them has an error.
 */
export async function schemaText(confdir: string): Promise<string> {
  const custom = confdir === '' ? undefined : await readCustomRecipes(confdir, []);
  const error = custom?.problems.find(({ severity }) => severity === 'error');
  if (error !== undefined) throw new ConfetdError('config', formatProblem(error));
  return `${JSON.stringify(confdSchema(custom?.recipes ?? new Recipes()), undefined, 2)}\n`;
}
