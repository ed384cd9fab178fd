/** TODO: what it is, what it guarantees, where to start reading. */

export { type CommandNode, nodesOf } from './engines/gotemplate/parse/nodes.js';
export { parseTemplate } from './engines/gotemplate/parse/parser.js';
export { Handlebars, parse } from './engines/handlebars/parse.js';
export { base } from './functions/paths.js';
export { type Lookup, LookupCache, MissingLookups, type Resolver } from './lookups.js';
export { renderWithLookups } from './render-with-lookups.js';
export { nodeResolver } from './resolver.js';
export type {
  Dependencies,
  Engine,
  KeyView,
  RenderContext,
  RenderResult,
  Template,
  TemplateDisk,
} from './types.js';
