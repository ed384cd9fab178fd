// docs/reference/functions.md, from the prose in functions.md.in and the functions' doc comments. The types of the
// parameters come from the definitions, and the results from running the examples.
import { readFileSync } from 'node:fs';
import { codeOf } from '../../src/lib/errors.ts';
import { goFunctions } from '../../src/templates/engines/gotemplate/functions.ts';
import type { ParamType, ResultType } from '../../src/templates/function.ts';
import { functions } from '../../src/templates/functions/registry.ts';
import { host, KEYS_YAML, keys, type Language, renderExample } from './examples.ts';
import { type FunctionDoc, readFunctionDocs } from './function-docs.ts';

const TYPE_NAMES: Readonly<Record<ParamType | ResultType, string>> = {
  string: 'text',
  strings: 'texts',
  int: 'int',
  number: 'number',
  numbers: 'numbers',
  bool: 'bool',
  boolean: 'bool',
  list: 'list',
  map: 'map',
  url: 'map',
  pair: 'pair',
  pairs: 'pairs',
  operand: 'any',
  any: 'any',
};

const INCLUDED = { 'templates/item.hbs': '<{{this}}>', 'templates/item': '<{{.}}>' };

function formatSignature(entry: FunctionDoc): string {
  const [name = '', ...parameters] = entry.signature.split(' ');
  const fn = functions.get(name);
  const { min, max } = fn?.arity ?? { min: goFunctions.get(name)?.fixed.length ?? 0, max: Infinity };
  const count = max === Infinity ? min + 1 : max;
  if (parameters.length !== count) throw new Error(`${entry.signature}: expected ${count} parameters`);
  const typed = parameters.map((parameter, index) => {
    const type = TYPE_NAMES[fn?.param(index) ?? 'any'];
    const text = type === 'any' || type === parameter.toLowerCase() ? parameter : `${parameter}:${type}`;
    if (index < min || entry.signature.includes('…')) return text;
    return max === Infinity ? `${text}…` : `[${text}]`;
  });
  const result = TYPE_NAMES[fn?.resultType ?? 'any'];
  return `\`${[name, ...typed].join(' ')}\`${result === 'any' ? '' : ` → ${result}`}`;
}

async function evaluate(language: Language, example: string): Promise<string> {
  const run = (source: string) => renderExample(language, source, { keys, env: host.environment }, INCLUDED);
  if (example.startsWith('{{')) return run(example);
  const call = `toJson (${example})`;
  const value: unknown = JSON.parse(await run(language === 'hbs' ? `{{{${call}}}}` : `{{${call}}}`));
  return typeof value === 'string' && /^\S(.*\S)?$/.test(value) ? value : JSON.stringify(value);
}

/** Such as "→ `80`", or "fails" for an error of the template. */
async function outcome(language: Language, example: string): Promise<string> {
  try {
    return `→ \`${await evaluate(language, example)}\``;
  } catch (error) {
    if (codeOf(error) !== 'template') throw error;
    return 'fails';
  }
}

/** Runs an example in each language that has the function, and under each name. Returns the result on which all agree. */
async function resultOf({ name, aliases, example, fails }: FunctionDoc): Promise<string> {
  if (!example.split(/[ ({}]/).includes(name)) throw new Error(`the example of ${name} doesn't call it`);
  const languages: readonly Language[] = example.startsWith('{{') ? ['go'] : ['hbs', 'go'];
  const results = new Set<string>();
  for (const spelling of [name, ...aliases])
    for (const language of languages) results.add(await outcome(language, example.replace(name, spelling)));
  const [result = '', ...others] = results;
  if (others.length > 0 || (result === 'fails') !== fails)
    throw new Error(
      `${example}: expected ${fails ? 'a failure' : 'one result'}, got ${[...results].join(' and ')}`,
    );
  return result;
}

async function row(doc: FunctionDoc): Promise<string> {
  const aliases = doc.aliases.map((alias) => ` Also \`${alias}\`.`).join('');
  return `| ${formatSignature(doc)} | ${doc.description}${aliases} | \`${doc.example}\` ${await resultOf(doc)} |`;
}

/** In functions.md.in, the line `@functions SECTION` stands for that section's table, and `@keys` for the keys. */
export async function functionsPage(): Promise<string> {
  const rows = new Map<string, readonly string[]>();
  for (const doc of readFunctionDocs([...goFunctions.keys()]))
    rows.set(doc.section, [...(rows.get(doc.section) ?? []), await row(doc)]);
  const page = readFileSync(new URL('functions.md.in', import.meta.url), 'utf8')
    .replace(/^@keys\n/m, () => KEYS_YAML)
    .replace(/^@functions (.*)$/gm, (_, section: string) => {
      const own = rows.get(section);
      if (own === undefined) throw new Error(`no function has @section ${section}`);
      rows.delete(section);
      return ['| function | description | example |', '|---|---|---|', ...own].join('\n');
    });
  if (rows.size > 0) throw new Error(`functions.md.in lacks @functions ${[...rows.keys()].join(', ')}`);
  return page;
}
