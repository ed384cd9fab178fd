/** Generates docs/reference/functions.md from the registry and functions.yaml: `npm run docs`. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { goFunctions } from '../../../../src/render/template/engines/gotemplate/functions.js';
import type { ParamType, ResultType } from '../../../../src/render/template/function.js';
import { functions } from '../../../../src/render/template/functions/registry.js';
import type { Language } from '../template-page.js';
import { fenced, render, renderSetup } from '../template-page-render.js';

const Text = v.pipe(v.string(), v.nonEmpty());
const Entry = v.strictObject({
  /** The name of the function, and those of its parameters. `…` marks the repeated one if it isn't the last. */
  signature: Text,
  alias: v.optional(Text),
  description: Text,
  example: Text,
  fails: v.optional(v.boolean(), false),
});
type Entry = v.InferOutput<typeof Entry>;

const sections = v.parse(
  v.array(v.strictObject({ title: Text, introduction: v.optional(Text), functions: v.array(Entry) })),
  parse(readFileSync(join(import.meta.dirname, 'functions.yaml'), 'utf8')),
);
const entries = sections.flatMap((section) => section.functions);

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

const nameOf = ({ signature }: Entry): string => signature.split(' ')[0] ?? '';

function formatSignature(entry: Entry): string {
  const [name = '', ...parameters] = entry.signature.split(' ');
  const fn = functions.get(name);
  const { min, max } = fn?.arity ?? { min: goFunctions.get(name)?.fixed.length ?? 0, max: Infinity };
  expect(parameters, `the parameters of ${name}`).toHaveLength(max === Infinity ? min + 1 : max);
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
  const run = (source: string) => render(language, source, renderSetup(''), INCLUDED);
  if (example.startsWith('{{')) return run(example);
  const call = `toJson (${example})`;
  const value: unknown = JSON.parse(await run(language === 'hbs' ? `{{{${call}}}}` : `{{${call}}}`));
  return typeof value === 'string' && /^\S(.*\S)?$/.test(value) ? value : JSON.stringify(value);
}

/** Runs an example in each language that has the function, and returns the result on which they agree. */
async function resultOf({ example, fails }: Entry): Promise<string> {
  const languages: Language[] = example.startsWith('{{') ? ['go'] : ['hbs', 'go'];
  const results = new Set<string>();
  for (const language of languages) {
    const result = evaluate(language, example);
    if (fails) await expect(result, example).rejects.toMatchObject({ code: 'template' });
    results.add(fails ? 'fails' : `→ \`${await result}\``);
  }
  expect([...results], example).toHaveLength(1);
  return [...results].join('');
}

async function row(entry: Entry): Promise<string> {
  const alias = entry.alias === undefined ? '' : ` Also \`${entry.alias}\`.`;
  return `| ${formatSignature(entry)} | ${entry.description}${alias} | \`${entry.example}\` ${await resultOf(entry)} |\n`;
}

test('each function is described once', () => {
  const described = entries.flatMap((entry) => [nameOf(entry), entry.alias ?? []].flat());
  expect(described.toSorted()).toEqual([...new Set([...functions.keys(), ...goFunctions.keys()])].toSorted());
});

test.each(entries)('the example of $signature calls it, and an alias gives the same result', async (entry) => {
  const { example, alias } = entry;
  expect(example.split(/[ ({}]/)).toContain(nameOf(entry));
  if (alias === undefined) return;
  expect(await resultOf({ ...entry, example: example.replace(nameOf(entry), alias) })).toBe(await resultOf(entry));
});

test('docs/reference/functions.md is up to date; otherwise run `npm run docs`', async () => {
  let page = `# Functions
<!-- Generated from src/render/template/functions and test/e2e/docs/generated/functions.yaml by npm run docs. Don't edit. -->

Both [template languages](templates.md) have these functions. Brackets mark an optional argument, and \`…\` any number of them. A type follows a parameter after a colon, and the result's type follows the arrow. Where neither the name nor a type says more, it varies. A *pair* is a key with its value; *texts*, *numbers* and *pairs* are lists.

Unlike in Sprig, \`contains\`, \`split\`, \`join\`, \`replace\`, \`trimPrefix\` and \`trimSuffix\` take the text or list first. Sprig also accepts more: arguments of any type, which it converts, and any number of them for functions such as \`add\`, \`quote\` and \`keys\`. Here those are errors, and so is input that Sprig takes for 0 or nothing, as in \`atoi\` and \`fromJson\`. For anything else, write [your own helper](helpers.md).

The examples omit the braces, show lists, maps and white space as JSON, and use [these keys](#the-keys-of-the-examples) on a fictional host.
`;
  for (const { title, introduction, functions: described } of sections) {
    page += `\n## ${title}\n${introduction === undefined ? '' : `${introduction}\n\n`}`;
    page += `| function | description | example |\n|---|---|---|\n${(await Promise.all(described.map(row))).join('')}`;
  }
  page += `\n## The keys of the examples\n\`\`\`yaml\n${fenced('yaml keys.yaml')}\`\`\`\n`;
  await expect(page).toMatchFileSnapshot(join(import.meta.dirname, '../../../../docs/reference/functions.md'));
});
