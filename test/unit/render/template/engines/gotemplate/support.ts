import { GoTemplateEngine } from '../../../../../../src/render/template/engines/gotemplate/engine.js';
import type { Template } from '../../../../../../src/render/template/types.js';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../support.js';

export type { RenderSetup };

/** The template `t.tmpl` of the directory `templates`. */
export async function compile(source: string, setup: RenderSetup = {}): Promise<Template> {
  const others = Object.entries(setup.files ?? {}).map(
    ([name, text]) => [`templates/${name}`, text] as const,
  );
  const disk = readOnlyDisk({ 'templates/t.tmpl': source, ...Object.fromEntries(others) });
  return new GoTemplateEngine(disk).compile('templates/t.tmpl', 'templates');
}

export async function render(source: string, setup: RenderSetup = {}): Promise<string> {
  return (await compile(source, setup)).render(renderContext(setup)).text;
}

/** The sentence of the error that compiling or rendering ends in. */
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
