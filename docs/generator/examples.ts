// Renders the examples of templates, with the keys of example-keys.yaml, on the fictional host of example-host.yaml.
import { readFileSync } from 'node:fs';
import { parse } from 'yaml';
import { flatten } from '../../src/backends/flatten.ts';
import { NodeClock } from '../../src/lib/node/clock.ts';
import { GoTemplateEngine } from '../../src/templates/engines/gotemplate/engine.ts';
import { HandlebarsEngine } from '../../src/templates/engines/handlebars/engine.ts';
import { type Lookup, type LookupResults, type Resolver, serviceName } from '../../src/templates/lookups.ts';
import { renderWithLookups } from '../../src/templates/render-with-lookups.ts';
import { type RenderSetup, readOnlyDisk, renderContext } from '../../test/unit/templates/support.ts';

export type Language = 'hbs' | 'go';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

export const KEYS_YAML = read('example-keys.yaml');
export const keys = parseKeys(KEYS_YAML);
export const host = parse(read('example-host.yaml')) as {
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

/** Resolves lookups from the fictional host instead of this machine. */
class ExampleHost implements Resolver {
  async resolve<T extends Lookup['type']>(lookup: Lookup & { type: T }): Promise<LookupResults[T]> {
    return this.#result(lookup) as LookupResults[T];
  }

  #result(lookup: Lookup): LookupResults[Lookup['type']] {
    switch (lookup.type) {
      case 'address':
        return this.#found(host.addresses[lookup.host] ?? []);
      case 'service':
        return host.services[serviceName(lookup)] ?? [];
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

/** `others` are the templates that `source` may include, by path. */
export async function renderExample(
  language: Language,
  source: string,
  setup: RenderSetup,
  others: Readonly<Record<string, string>>,
): Promise<string> {
  const path = language === 'hbs' ? 'templates/t.hbs' : 'templates/t.tmpl';
  const disk = readOnlyDisk({ ...others, [path]: source });
  const engine = language === 'hbs' ? new HandlebarsEngine(disk) : new GoTemplateEngine(disk);
  const template = await engine.compile(path, 'templates');
  const context = { ...renderContext(setup), src: 't.hbs', nowMs: Date.parse(host.time) };
  const limits = { timeoutMs: 60_000, clock: new NodeClock() };
  return (await renderWithLookups(template, context, new ExampleHost(), limits)).text;
}
