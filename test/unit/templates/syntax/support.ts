import type { FileSyntax, Syntax } from '../../../../src/lib/syntax/index.ts';
import { render as renderGo } from '../engines/gotemplate/support.ts';
import { type RenderSetup, render as renderHandlebars } from '../support.ts';

export const RENDERERS = { go: renderGo, handlebars: renderHandlebars };
export type Language = keyof typeof RENDERERS;

/** Stands for a render that fails because of a value. */
export const REFUSED = 'REFUSED';

/** Returns the text, or {@link REFUSED}. The key `/v` has the value, and `V` in the template reads it. */
export async function outcome(
  language: Language,
  syntax: Syntax | FileSyntax,
  template: string,
  value: string,
  setup: RenderSetup = {},
): Promise<string> {
  const source = template.replace(/(?<=\{\{)V(?=\}\})/g, 'getv "/v"').replace(/\bV\b/g, '(getv "/v")');
  try {
    return await RENDERERS[language](source, { ...setup, syntax, keys: { '/v': value, ...setup.keys } });
  } catch (error) {
    if (error instanceof Error && error.message.includes('the test says so')) return REFUSED;
    throw error;
  }
}
