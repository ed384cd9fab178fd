import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { NodeClock } from '../../../src/lib/node/clock.js';
import { flatten } from '../../../src/render/backends/flatten.js';
import { GoTemplateEngine } from '../../../src/render/template/engines/gotemplate/engine.js';
import { HandlebarsEngine } from '../../../src/render/template/engines/handlebars/engine.js';
import type { Lookup, LookupResults, Resolver } from '../../../src/render/template/lookups.js';
import { renderWithLookups } from '../../../src/render/template/render-with-lookups.js';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../unit/render/template/support.js';
import { type Language, readPage } from './template-page.js';

export const markdown = readFileSync('docs/reference/templates.md', 'utf8');
export const fixture = readPage(readFileSync('test/e2e/docs/template-examples.md', 'utf8'));

/** Returns the text of the code block with this info string. */
export function fenced(info: string): string {
  const fence = fixture.fences.find((candidate) => candidate.info === info);
  if (fence === undefined) throw new Error(`the fixture has no block ${info}`);
  return `${fence.lines.join('\n')}\n`;
}

export const keys = parseKeys(fenced('yaml keys.yaml'));
const host = parse(fenced('yaml host.yaml')) as {
  readonly time: string;
  readonly hostname: string;
  readonly environment: Record<string, string>;
  /** A string is the error with which the lookup fails. */
  readonly addresses: Record<string, readonly string[] | string>;
  readonly interfaces: Record<string, readonly string[]>;
  readonly services: Record<string, LookupResults['service']>;
  readonly files: Record<string, string>;
};

function parseKeys(yaml: string): Record<string, string> {
  const flat = new Map<string, string>();
  flatten(parse(yaml), flat);
  return Object.fromEntries(flat);
}

/** Resolves lookups from the fixture's fictional host instead of this machine. */
class FixtureHost implements Resolver {
  async resolve<T extends Lookup['type']>(lookup: Lookup & { type: T }): Promise<LookupResults[T]> {
    return this.#result(lookup) as LookupResults[T];
  }

  #result(lookup: Lookup): LookupResults[Lookup['type']] {
    switch (lookup.type) {
      case 'address':
        return this.#found(host.addresses[lookup.host] ?? []);
      case 'service':
        return host.services[`_${lookup.service}._${lookup.proto}.${lookup.domain}`] ?? [];
      case 'interface':
        return host.interfaces[lookup.name] ?? [];
      case 'hostname':
        return host.hostname;
      case 'file-exists':
        return Object.hasOwn(host.files, lookup.path);
      case 'file': {
        const text = host.files[lookup.path];
        if (text === undefined) throw new Error('there is no such file');
        return text;
      }
    }
  }

  #found(result: readonly string[] | string): readonly string[] {
    if (typeof result === 'string') throw new Error(result);
    return result;
  }
}

/** The templates in the fixture, by path. */
export const files = Object.fromEntries(
  fixture.fences
    .map(({ info, lines }) => [info.split(' ')[1] ?? '', `${lines.join('\n')}\n`] as const)
    .filter(([name]) => name.endsWith('.hbs') || name.endsWith('.tmpl'))
    .map(([name, text]) => [`templates/${name}`, text] as const),
);

export async function render(
  language: Language,
  source: string,
  setup: RenderSetup,
  others: Readonly<Record<string, string>> = files,
): Promise<string> {
  const path = language === 'hbs' ? 'templates/t.hbs' : 'templates/t.tmpl';
  const disk = readOnlyDisk({ ...others, [path]: source });
  const engine = language === 'hbs' ? new HandlebarsEngine(disk) : new GoTemplateEngine(disk);
  const template = await engine.compile(path, 'templates');
  const context = { ...renderContext(setup), src: 't.hbs', nowMs: Date.parse(host.time) };
  const limits = { timeoutMs: 60_000, clock: new NodeClock() };
  return (await renderWithLookups(template, context, new FixtureHost(), limits)).text;
}

/** Builds the render setup for an info string such as `text missing_key = "zero"`, which sets a key of the resource. */
export function renderSetup(info: string): RenderSetup {
  const setup = { keys, env: host.environment };
  const [, key, value] = /^text (\w+) = "(.*)"$/.exec(info) ?? [];
  if (info === '') return setup;
  if (key === 'missing_key' && value === 'zero') return { ...setup, missingKey: 'zero' };
  if (key === 'prefix' && value !== undefined) return { ...setup, prefix: value };
  if (key === 'keys' && value !== undefined) return { ...setup, subtrees: [value] };
  throw new Error(`${info} is nothing that an example can set`);
}
