import { GoTemplateEngine } from '../../../../../src/templates/engines/gotemplate/engine.ts';
import type { Template } from '../../../../../src/templates/types.ts';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../support.ts';

/** Compiles `source` as `templates/t.tmpl`. */
export async function compile(source: string, setup: RenderSetup = {}): Promise<Template> {
  const includedFiles = Object.entries(setup.files ?? {}).map(
    ([name, text]) => [`templates/${name}`, text] as const,
  );
  const disk = readOnlyDisk({ 'templates/t.tmpl': source, ...Object.fromEntries(includedFiles) });
  return new GoTemplateEngine(disk).compile('templates/t.tmpl', 'templates');
}

export async function render(source: string, setup: RenderSetup = {}): Promise<string> {
  return (await compile(source, setup)).render(renderContext(setup)).text;
}

/** Returns the message of the `template` error with which compiling or rendering fails. */
export async function renderError(source: string, setup: RenderSetup = {}): Promise<string> {
  let text: string;
  try {
    text = await render(source, setup);
  } catch (error) {
    if (error instanceof Error && 'code' in error && error.code === 'template') return error.message;
    throw error;
  }
  throw new Error(`rendered ${JSON.stringify(text)} where an error was expected`);
}
