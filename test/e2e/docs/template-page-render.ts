import { readFileSync } from 'node:fs';
import { host, keys, type Language, renderExample } from '../../../docs/generator/examples.ts';
import { SYNTAXES } from '../../../src/lib/syntax/index.ts';
import type { RenderSetup } from '../../unit/templates/support.ts';
import { readPage } from './template-page.ts';

export const markdown = readFileSync('docs/reference/templates.md', 'utf8');
export const fixture = readPage(readFileSync('test/e2e/docs/template-examples.md', 'utf8'));

/** The templates in the fixture, by path. */
export const files = Object.fromEntries(
  fixture.fences
    .map(({ info, lines }) => [info.split(' ')[1] ?? '', `${lines.join('\n')}\n`] as const)
    .filter(([name]) => name.endsWith('.hbs') || name.endsWith('.tmpl'))
    .map(([name, text]) => [`templates/${name}`, text] as const),
);

export function render(
  language: Language,
  source: string,
  setup: RenderSetup,
  others: Readonly<Record<string, string>> = files,
): Promise<string> {
  return renderExample(language, source, setup, others);
}

/** Builds the render setup for an info string such as `text missing_key = "zero"`, which sets a key of the resource. */
export function renderSetup(info: string): RenderSetup {
  const setup = { keys, env: host.environment };
  const [, key, value] = /^text (\w+) = "(.*)"$/.exec(info) ?? [];
  if (info === '') return setup;
  if (key === 'missing_key' && value === 'zero') return { ...setup, missingKey: 'zero' };
  if (key === 'prefix' && value !== undefined) return { ...setup, prefix: value };
  if (key === 'keys' && value !== undefined) return { ...setup, subtrees: [value] };
  const name = SYNTAXES.find((syntax) => syntax === value);
  if (key === 'syntax' && name !== undefined) return { ...setup, syntax: { name, reason: 'it is set' } };
  throw new Error(`${info} is nothing that an example can set`);
}
