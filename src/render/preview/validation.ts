import { basename, dirname, extname, join } from 'node:path';
import { messageOf, positionOf, systemCode } from '../../lib/index.ts';
import type { FileSyntax } from '../../lib/syntax/index.ts';
import { byteText, withoutByteOrderMark } from '../../lib/text/index.ts';
import { type CompileOptions, syntaxOfSource, tagNotes } from '../../templates/index.ts';
import {
  type ConfigProblem,
  fileProblem,
  needsServiceForSyntax,
  type Resource,
  syntaxOf,
} from '../confdir/index.ts';
import { compileWith, Templates } from '../desired/index.ts';
import type { RenderFiles } from '../disk/index.ts';
import type { RenderDeps } from '../wiring.ts';
import { locateError, problemAt } from './locate-error.ts';
import { readOnly } from './read-only-files.ts';
import { checkKeyPath, checkReference, type KeyReference } from './references.ts';

/** Maximum number of files in a template directory. */
const MAX_FILES = 10_000;
const MAX_DEPTH = 32;

interface ValidationOptions {
  readonly deps: RenderDeps;
  /** The directory that contains conf.d and templates. */
  readonly confdir: string;
  readonly resources: readonly Resource[];
  /** Whether to check templates that no resource uses as well. */
  readonly all: boolean;
}

interface Validation {
  /** All checked templates and partials, sorted. */
  readonly templates: readonly string[];
  readonly problems: readonly ConfigProblem[];
  /** Resources whose template doesn't compile. */
  readonly failed: ReadonlySet<Resource>;
  /** The syntax of each resource; undefined if it depends on the service's configuration, or on a stored template. */
  readonly syntaxes: ReadonlyMap<Resource, FileSyntax | undefined>;
}

/** Finds errors in templates that can be detected without any keys. Never fails: errors are returned as problems. */
export async function validateTemplates(options: ValidationOptions): Promise<Validation> {
  const { deps, confdir, resources, all } = options;
  const files = readOnly(deps.files);
  const directory = join(confdir, 'templates');
  const templates = new Templates(directory, { ...deps, files });
  const problems: ConfigProblem[] = [];
  const failed = new Set<Resource>();
  /** For each file, the resources that include it. */
  const resourcesByFile = new Map<string, Resource[]>();
  // A stored template is compiled when it is rendered with the backend's keys.
  const onDisk = resources.filter(({ templateRoot }) => templateRoot === undefined);
  const textOf = async (file: string): Promise<string | undefined> => {
    const content = (await files.read(file).catch(() => undefined))?.content;
    return content && withoutByteOrderMark(byteText(content));
  };
  const syntaxes = new Map<Resource, FileSyntax | undefined>();
  for (const resource of resources) {
    const ofSource = async () =>
      resource.templateRoot === undefined
        ? syntaxOfSource((await textOf(resource.srcPath)) ?? '')
        : undefined;
    syntaxes.set(
      resource,
      needsServiceForSyntax(resource) ? undefined : (syntaxOf(resource) ?? (await ofSource())),
    );
  }
  for (const resource of onDisk) {
    const { template, error, errorPosition } = await templates.compile(resource);
    if (error !== undefined) {
      failed.add(resource);
      problems.push(locateError(error, errorPosition, resource));
    }
    for (const path of template?.keyPaths ?? []) problems.push(...checkKeyPath(path, resource));
    const syntax = syntaxes.get(resource);
    for (const file of template?.namedFiles ?? template?.files ?? []) {
      if (syntax === undefined || dirname(file) === join(confdir, 'helpers')) continue;
      const delimiters = /\.hbs$/i.test(resource.srcPath) ? undefined : (resource.delimiters ?? ['{{', '}}']);
      for (const note of tagNotes((await textOf(file)) ?? '', syntax, delimiters))
        problems.push({ severity: 'warning', isExpected: true, file, ...note });
    }
    for (const file of template?.files ?? [resource.srcPath])
      if (dirname(file) !== join(confdir, 'helpers'))
        resourcesByFile.set(file, [...(resourcesByFile.get(file) ?? []), resource]);
  }
  const helpers = await templates.helpers();
  if (all) {
    for (const { message, position = fileProblem(confdir, '') } of helpers?.errors ?? [])
      problems.push(problemAt(position, message));
    const { paths, isTruncated } =
      onDisk.length < resources.length
        ? { paths: [], isTruncated: false }
        : await findTemplateFiles(directory, files);
    if (isTruncated)
      problems.push(fileProblem(directory, 'contains more templates than can be checked', 'warning'));
    for (const path of paths) {
      if (resourcesByFile.has(path)) continue;
      resourcesByFile.set(path, []);
      try {
        // The file may be a template of its own or a partial; it isn't known which.
        const engine = await deps.engine(extname(path));
        const text = (await files.read(path).catch(() => undefined))?.content?.toString('utf8') ?? '';
        if (engine === undefined) continue;
        await compileWith(helpers, engine, path, directory, {
          isPartial: true,
          delimiters: likelyDelimiters(text, resources),
        });
      } catch (error) {
        problems.push(
          locateError(messageOf(error), positionOf(error), {
            position: fileProblem(path, ''),
            srcPath: path,
          }),
        );
      }
    }
  }
  for (const [file, includers] of resourcesByFile) {
    const text = await textOf(file);
    if (text !== undefined) {
      const delimiters = includers.length > 0 ? includers[0]?.delimiters : likelyDelimiters(text, resources);
      problems.push(
        ...(await referenceProblems(file, text, { delimiters, functions: helpers?.functions }, includers)),
      );
    } else if (
      includers.some(({ srcPath }) => srcPath !== file) &&
      (await files.version(file)) === 'missing'
    ) {
      const effect = /\.hbs$/i.test(file)
        ? 'the content of its partial block is used'
        : 'a render that reaches its include fails';
      problems.push(fileProblem(file, `does not exist, so ${effect}`, 'warning'));
    }
  }
  return { templates: [...resourcesByFile.keys()].sort(), problems: distinct(problems), failed, syntaxes };
}

/** Guesses the delimiters of a file that no resource uses: those of a resource, if the text contains them. */
function likelyDelimiters(text: string, resources: readonly Resource[]): Resource['delimiters'] {
  return resources.find(({ delimiters }) => delimiters?.every((word) => text.includes(word)))?.delimiters;
}

async function referenceProblems(
  file: string,
  text: string,
  options: CompileOptions,
  resources: readonly Resource[],
): Promise<readonly ConfigProblem[]> {
  const problems: ConfigProblem[] = [];
  let keys: readonly KeyReference[] = [];
  try {
    if (extname(file).toLowerCase() === '.hbs') {
      const { handlebarsReferences } = await import('./handlebars-references.ts');
      keys = handlebarsReferences(text, file);
    } else if (extname(file).toLowerCase() === '.tmpl') {
      const { goReferences } = await import('./go-references.ts');
      const found = goReferences(text, basename(file), options);
      keys = found.keys;
      // An included file gets its data from the template that includes it.
      const hasNoData = resources.some(({ srcPath }) => srcPath === file);
      for (const { name, line, column } of hasNoData ? found.topLevelFields : []) {
        const message = `.${name} has no value, because the top-level value has no field but .Env: read a key with getv`;
        problems.push({ severity: 'warning', file, line, column, message });
      }
      for (const { name, line, column } of found.undefinedTemplates) {
        const message = `there is no template ${JSON.stringify(name)}: {{define}} it in this file, or include a file by its name`;
        problems.push({ severity: 'error', file, line, column, message });
      }
    }
  } catch {
    // A syntax error has already been reported by compilation.
  }
  for (const key of keys) {
    const { line, column } = key;
    for (const resource of resources) {
      const problem = checkReference(key, resource);
      if (problem !== undefined) problems.push({ ...problem, file, line, column });
    }
  }
  return problems;
}

/** Removes duplicates, because the error of a partial is found by every template that includes it. */
function distinct(problems: readonly ConfigProblem[]): readonly ConfigProblem[] {
  return [...new Map(problems.map((problem) => [JSON.stringify(problem), problem])).values()];
}

/**
 * Returns the sorted templates and partials under a directory, recognized by their extensions; none if it is missing.
 * Links are followed, but each directory is visited once, and dotfiles are skipped. `isTruncated` is set if the limit
 * was exceeded.
 */
async function findTemplateFiles(
  directory: string,
  files: Pick<RenderFiles, 'list' | 'resolve'>,
): Promise<{ readonly paths: readonly string[]; readonly isTruncated: boolean }> {
  const paths: string[] = [];
  const visited = new Set<string>();
  let pending = [directory];
  for (let depth = 0; depth <= MAX_DEPTH && pending.length > 0; depth++) {
    const subdirectories: string[] = [];
    for (const path of pending) {
      const real = await files.resolve(path).catch(() => path);
      if (visited.has(real)) continue;
      visited.add(real);
      for (const name of await listDirectory(path, files)) {
        if (name.startsWith('.')) continue;
        const isTemplate = ['.hbs', '.tmpl'].includes(extname(name).toLowerCase());
        (isTemplate ? paths : subdirectories).push(join(path, name));
        if (paths.length + subdirectories.length > MAX_FILES)
          return { paths: paths.sort(), isTruncated: true };
      }
    }
    pending = subdirectories;
  }
  return { paths: paths.sort(), isTruncated: pending.length > 0 };
}

/** Returns no names if the path isn't a directory or isn't readable. */
async function listDirectory(path: string, files: Pick<RenderFiles, 'list'>): Promise<readonly string[]> {
  try {
    return await files.list(path);
  } catch (error) {
    if (systemCode(error) === 'ENOTDIR' || systemCode(error) === 'EACCES') return [];
    throw error;
  }
}
