/**
 * The two template languages: Go's text/template as confd uses it (`.tmpl`), and Handlebars (`.hbs`). Both
 * call the same functions (functions/) on the same values (values.ts). fmt/ and encoding/ reproduce Go's output.
 * helpers/ loads the user's own functions. syntax/ keeps values from becoming syntax of the rendered file: start there
 * with marks.ts and place.ts.
 *
 * An engine compiles a file once. Rendering is synchronous and does no I/O: it sees the keys at one revision, and if it
 * needs DNS or a file, `renderWithLookups` fetches that and runs the template again. A render fails when it exceeds the
 * deadline, the output size or the memory budget of its context. The output and error messages of `.tmpl` files are
 * tested against a corpus recorded from Go (test/compat/confd/gotemplate.test.ts).
 *
 * Start with types.ts and template-engine.ts, then read function.ts and the engine.ts of either language. Each engine is loaded on first use.
 */

export { allNodes, type CommandNode, type Statements } from './engines/gotemplate/parse/nodes.ts';
export { parseGoTemplate } from './engines/gotemplate/parse/parser.ts';
export { goPosition } from './engines/gotemplate/parse/token-stream.ts';
export { Handlebars, parseHandlebars } from './engines/handlebars/parse.ts';
export { bracesInKey, canMatch, keyArgument, mistakeInPath } from './functions/key-arguments.ts';
export { pathBase } from './functions/paths.ts';
export type { Helpers, HelperTexts } from './helpers/helpers.ts';
export { KeyCopies } from './key-copies.ts';
export { importGoTemplateEngine, importHandlebarsEngine, importHelpers } from './lazy.ts';
export {
  asksDns,
  describeUnanswered,
  isSameOutcome,
  LastAnswers,
  type Lookup,
  LookupCache,
  MissingLookups,
  type Resolver,
  serviceName,
  type Unanswered,
} from './lookups.ts';
export { CurrentTemplate, Quarantine, type QuarantineData, type TemplateRun } from './quarantine.ts';
export { syntaxOfSource } from './render-run.ts';
export { fetchLookup, renderWithLookups } from './render-with-lookups.ts';
export { nodeResolver } from './resolver.ts';
export { describeSkipped } from './skipped-keys.ts';
export type { TagNames } from './tag-names.ts';
export { tagNotes } from './tag-notes.ts';
export type { CompileOptions, TemplateEngine } from './template-engine.ts';
export type {
  Dependencies,
  KeyArgument,
  KeyEntry,
  KeyPath,
  KeyView,
  Listings,
  ListLookup,
  MisspelledField,
  RefusedValue,
  RenderContext,
  RenderResult,
  SkippedKey,
  Template,
  TemplateDisk,
  Validation,
} from './types.ts';
export { looksLikeVariable } from './variable-names.ts';
