/** TODO: what it is, what it guarantees, where to start reading. */

export { allNodes, type CommandNode } from './engines/gotemplate/parse/nodes.js';
export { parseGoTemplate } from './engines/gotemplate/parse/parser.js';
export { Handlebars, parseHandlebars } from './engines/handlebars/parse.js';
export { pathBase } from './functions/paths.js';
export { type Lookup, LookupCache, MissingLookups, type Resolver } from './lookups.js';
export { CurrentTemplate, Quarantine, type QuarantineData } from './quarantine.js';
export { renderWithLookups } from './render-with-lookups.js';
export { nodeResolver } from './resolver.js';
export type {
  Dependencies,
  KeyView,
  RenderContext,
  RenderResult,
  Template,
  TemplateDisk,
  TemplateEngine,
} from './types.js';
