// The templates of `confetd render --template`.

import { resolve } from 'node:path';
import { confdirOptions, type PreviewCommandLine, type RENDER_FLAGS } from '../../config/index.ts';
import { blockingDisk } from '../../lib/fs/index.ts';
import { ConfetdError } from '../../lib/index.ts';
import { SYNTAXES } from '../../lib/syntax/index.ts';
import { byteText } from '../../lib/text/index.ts';
import {
  envsubstPlaceholder,
  type Resource,
  readsStandardInput,
  resourcesFromArguments,
} from '../../render/confdir/index.ts';
import { type RenderDeps, Templates, TextDisk } from '../../render/index.ts';
import type { TemplateDisk } from '../../templates/index.ts';
import { initialUmask } from '../adapters/umask.ts';

/** That of a template file. */
const MAX_INPUT_BYTES = 4 * 1024 * 1024;
/** What only Go has: `{{-`, a comment, `{{end}}`, a field with a leading dot, a pipe or a variable. */
const GO_SYNTAX = /\{\{(-\s|\/\*|\s*end\b|\.\w|[^#{}]*([\s(][.$]\w|\|))/;

/**
 * Returns the resources, and the dependencies that render them: these have standard input as a file in the working
 * directory, where its partials are.
 * @throws `usage`, or `template` if standard input isn't Handlebars although it should be.
 */
export async function loadTemplateArguments(
  {
    flags,
    commandFlags: { template: args, language, syntax, mode },
  }: PreviewCommandLine<typeof RENDER_FLAGS>,
  hostDeps: RenderDeps,
): Promise<{ readonly resources: readonly Resource[]; readonly deps: RenderDeps }> {
  const stdinPath = resolve(language === 'go' ? '<stdin>.tmpl' : '<stdin>.hbs');
  const input = args.some(readsStandardInput) ? await readInput() : undefined;
  const deps = input === undefined ? hostDeps : withFile(hostDeps, stdinPath, input);
  const templates = new Templates(undefined, deps);
  const includesOf = async (resource: Resource): Promise<readonly string[]> => {
    const { template } = await templates.compile(resource);
    return (template?.namedFiles ?? template?.files ?? []).filter((path) => path !== resource.srcPath);
  };
  const options = { ...confdirOptions(flags), stdinPath, umask: initialUmask(), includesOf };
  const resources = await resourcesFromArguments(args, {
    ...options,
    mode: mode === '' ? undefined : Number.parseInt(mode, 8),
    syntax: SYNTAXES.find((name) => name === syntax),
  });
  const piped = resources.find(({ srcPath }) => srcPath === stdinPath);
  if (piped !== undefined && language !== 'go') {
    const { error } = await templates.compile(piped);
    const hint = GO_SYNTAX.test(String(input))
      ? '\nFor a Go template on standard input, add --language go'
      : '';
    if (error !== undefined) throw new ConfetdError('template', error + hint);
  }
  return { resources, deps };
}

async function readInput(): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of process.stdin as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    size += chunk.length;
    if (size > MAX_INPUT_BYTES)
      throw new ConfetdError('usage', `--template: standard input is larger than ${MAX_INPUT_BYTES} bytes`);
  }
  // This is what a failed command leaves in a pipe.
  if (size === 0) throw new ConfetdError('usage', '--template: standard input is empty: expected a template');
  const input = Buffer.concat(chunks);
  const found = envsubstPlaceholder(String(input));
  if (found === undefined) return input;
  throw new ConfetdError(
    'usage',
    `--template: confetd doesn't replace ${found.text}: write {{${found.name}}}`,
  );
}

/** Adds a template that exists only in memory. */
function withFile(deps: RenderDeps, path: string, content: Buffer): RenderDeps {
  const memory = new TextDisk(new Map([[path, byteText(content)]]));
  const disk: TemplateDisk = {
    list: blockingDisk.list,
    open: (name, mode) => (name === path ? memory.open(name) : blockingDisk.open(name, mode)),
  };
  return {
    ...deps,
    files: {
      ...deps.files,
      version: async (name) => (name === path ? 'in memory' : deps.files.version(name)),
    },
    engine: (extension) => deps.engine(extension, disk),
  };
}
