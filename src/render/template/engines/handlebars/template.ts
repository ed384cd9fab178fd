import { assert } from '../../../../lib/index.js';
import { FunctionError } from '../../function.js';
import type { RenderContext, RenderResult, Template } from '../../types.js';
import { newMap } from '../../values.js';
import { createHelpers, helperNames } from './helpers.js';
import { type LocationTable, withPosition } from './locations.js';
import { Handlebars } from './parse.js';
import { validatePartialName } from './partial-name.js';
import { HandlebarsRun } from './run.js';

/** Compiled code, in the form in which Handlebars calls partials. */
type CompiledProgram = (context: unknown, options: object) => string;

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

/** Compiles a syntax tree immediately instead of on first use. */
function compileProgram(program: hbs.AST.Program): CompiledProgram {
  const compiled = Handlebars.compile(program, COMPILE_OPTIONS) as CompiledProgram & {
    _setup(options: object): void;
  };
  compiled._setup({ partial: true });
  return compiled;
}

/** Compiles the syntax trees that `makeStrict` returned for a template and, in `programs` by name, for its partials. */
export function handlebarsTemplate(
  files: readonly string[],
  main: hbs.AST.Program,
  programs: ReadonlyMap<string, hbs.AST.Program>,
  locations: LocationTable,
): Template {
  const start = { file: files[0] ?? '', line: 1, column: 1, text: '' };
  let activeRun: HandlebarsRun | undefined;
  const currentRun = (): HandlebarsRun => {
    assert(activeRun !== undefined, 'a helper was called outside of a render');
    return activeRun;
  };
  const helpers = createHelpers(currentRun, locations);
  const partials: Record<string, CompiledProgram> = Object.create(null);
  let code: CompiledProgram;
  try {
    code = compileProgram(main);
    for (const [name, program] of programs) partials[name] = asPartial(compileProgram(program), currentRun);
  } catch (error) {
    throw withPosition(error, start, 'the template cannot be compiled');
  }

  function render(context: RenderContext): RenderResult {
    if (activeRun !== undefined) throw new Error('a template was rendered from within its own render');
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
    activeRun = new HandlebarsRun(context, (name, value) => {
      const partialPath = validatePartialName(name);
      const partial = typeof partialPath === 'string' ? partials[partialPath] : undefined;
      if (partial === undefined) throw new FunctionError(`there is no ${name}`);
      currentRun().enterPartial();
      return partial(value === undefined ? newMap([]) : value, options);
    });
    try {
      return activeRun.complete(
        () => code(newMap([]), options),
        (error) => withPosition(error, start, 'render'),
      );
    } finally {
      activeRun = undefined;
    }
  }

  return { files, namedFiles: files, render };
}

function asPartial(code: CompiledProgram, currentRun: () => HandlebarsRun): CompiledProgram {
  return (context, options) => {
    const run = currentRun();
    try {
      const text = code(context, options);
      run.reserve(text.length);
      return text;
    } finally {
      run.leavePartial();
    }
  };
}
