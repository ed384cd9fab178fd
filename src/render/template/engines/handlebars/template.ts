import { assert } from '../../../../lib/index.js';
import { FunctionError } from '../../function.js';
import type { RenderContext, RenderResult, Template } from '../../types.js';
import { newMap } from '../../values.js';
import { helperNames, makeHelpers } from './helpers.js';
import { Handlebars } from './parse.js';
import { checkedName } from './partial-name.js';
import { Run } from './run.js';
import { located, type Sites } from './sites.js';

/** Compiled code, in the form in which Handlebars calls partials. */
type Code = (context: unknown, options: object) => string;

/** Restricts templates to own properties. */
const NO_PROTOTYPES = {
  methods: { whitelist: Object.create(null), defaultValue: false },
  properties: { whitelist: Object.create(null), defaultValue: false },
};

const COMPILE_OPTIONS: CompileOptions = {
  noEscape: true,
  knownHelpersOnly: true,
  knownHelpers: Object.fromEntries(helperNames.map((name) => [name, true])) as KnownHelpers,
  explicitPartialContext: true,
};

/** Compiles a strict tree immediately instead of on first use. */
function compileProgram(program: hbs.AST.Program): Code {
  const compiled = Handlebars.compile(program, COMPILE_OPTIONS) as unknown as Code & {
    _setup(options: object): void;
  };
  compiled._setup({ partial: true });
  return compiled;
}

/** Compiles the strict trees of a template and of its partials by name. */
export function handlebarsTemplate(
  files: readonly string[],
  main: hbs.AST.Program,
  programs: ReadonlyMap<string, hbs.AST.Program>,
  sites: Sites,
): Template {
  const start = { file: files[0] ?? '', line: 1, column: 1, text: '' };
  let running: Run | undefined;
  const current = (): Run => {
    assert(running !== undefined, 'a helper was called outside of a render');
    return running;
  };
  const helpers = makeHelpers(current, sites);
  const partials: Record<string, Code> = Object.create(null);
  let code: Code;
  try {
    code = compileProgram(main);
    for (const [name, program] of programs) partials[name] = asPartial(compileProgram(program), current);
  } catch (error) {
    throw located(error, start, 'the template cannot be compiled');
  }

  function render(context: RenderContext): RenderResult {
    if (running !== undefined) throw new Error('a template was rendered from within its own render');
    const data = Object.assign(Object.create(null), {
      revision: context.keys.revision,
      src: context.src,
      dest: context.dest,
      item: context.item?.key,
      name: context.item?.name,
      nl: '\n',
      tab: '\t',
    });
    // With `partial: true`, Handlebars uses the helpers as they are. Otherwise it would wrap each of them again for
    // every render, add its own, and create a `root` that templates could access.
    const options = { partial: true, helpers, partials, data, hooks: {}, protoAccessControl: NO_PROTOTYPES };
    running = new Run(context, (name, value) => {
      const checked = checkedName(name);
      const partial = typeof checked === 'string' ? partials[checked] : undefined;
      if (partial === undefined) throw new FunctionError(`there is no ${name}`);
      current().enterPartial();
      return partial(value === undefined ? newMap([]) : value, options);
    });
    try {
      return running.complete(
        () => code(newMap([]), options),
        (error) => located(error, start, 'render'),
      );
    } finally {
      running = undefined;
    }
  }

  return { files, render };
}

function asPartial(code: Code, current: () => Run): Code {
  return (context, options) => {
    const run = current();
    try {
      const text = code(context, options);
      run.reserve(text.length);
      return text;
    } finally {
      run.leavePartial();
    }
  };
}
