// Checks the imports in src/ of the current directory against src/layers.yaml, which explains the rules.
// All paths here are relative to src/. The path of a directory ends with a slash, and that of src/ itself is './'.
import { readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { posix } from 'node:path';
import { type ESTree, parseSync, Visitor } from 'rolldown/utils';
import { parse } from 'yaml';

const RULES = 'src/layers.yaml';
const EXTENSION = /\.tsx?$/;

interface Rules {
  readonly layers: Readonly<Record<string, readonly string[]>>;
  readonly only: Readonly<Record<string, string>>;
  readonly pure: readonly string[];
  readonly exceptions: Readonly<Record<'direct' | 'public', readonly string[]>>;
}

interface Import {
  readonly file: string;
  readonly line: number;
  readonly specifier: string;
  readonly isRelative: boolean;
  /** The imported file, if that is in src/. */
  readonly target: string | undefined;
  readonly isInType: boolean;
}

type ImportBetweenFiles = Import & { readonly target: string };

const { layers, only, pure, exceptions }: Rules = parse(readFileSync(RULES, 'utf8'));
const files = readdirSync('src', { recursive: true, encoding: 'utf8' })
  .filter((file) => EXTENSION.test(file))
  .sort((a, b) => a.localeCompare(b));
const paths = new Set(files.flatMap(pathsTo));

/** For a/b/c.ts: a/, a/b/ and a/b/c.ts. */
function pathsTo(file: string): string[] {
  return file.split(/(?<=\/)/).map((_, index, names) => names.slice(0, index + 1).join(''));
}

/** The rows of a directory's list, as paths. */
function rowsOf(directory: string): string[][] {
  return (layers[directory] ?? []).map((row) => row.split(' ').map((name) => posix.join(directory, name)));
}

function parentOf(path: string): string {
  return `${posix.dirname(path)}/`;
}

/** Where the paths of two files diverge: for a/b/c.ts and a/d.ts, the siblings a/b/ and a/d.ts. */
function siblingsOf(file: string, target: string): [string, string] {
  const [from, to] = [pathsTo(file), pathsTo(target)];
  const depth = from.findIndex((path, index) => path !== to[index]);
  return [from[depth] ?? file, to[depth] ?? target];
}

/** The modules that contain `target` but not `file`, the outermost first. */
function modulesEntered(file: string, target: string): string[] {
  return pathsTo(target).filter((path) => paths.has(`${path}index.ts`) && !file.startsWith(path));
}

function importsOf(file: string): Import[] {
  const text = readFileSync(`src/${file}`, 'utf8');
  const imports: Import[] = [];
  const add = ({ type, source }: { type: string; source: ESTree.Expression | null }) => {
    if (source?.type !== 'Literal' || typeof source.value !== 'string') return;
    const specifier = source.value;
    const isRelative = specifier.startsWith('.');
    const path = posix.join(parentOf(file), specifier);
    const target = isRelative && paths.has(path) ? path : undefined;
    const line = text.slice(0, source.start).split('\n').length;
    imports.push({ file, line, specifier, isRelative, target, isInType: type === 'TSImportType' });
  };
  new Visitor({
    ImportDeclaration: add,
    ImportExpression: add,
    ExportAllDeclaration: add,
    ExportNamedDeclaration: add,
    TSImportType: add,
  }).visit(parseSync(file, text).program);
  return imports;
}

// Each of the following rules returns why it refuses an import, or undefined.

function checkForm({ file, specifier, isRelative, target, isInType }: Import): string | undefined {
  const pureDirectory = pure.find((directory) => file.startsWith(directory));
  if (pureDirectory && isBuiltin(specifier)) return `${pureDirectory} is pure: pass in what it needs`;
  if (isRelative && !target) return 'this is no TypeScript file in src/';
  // Biome's rule noImportCycles follows every import except one that is written inside a type.
  if (isRelative && isInType) return 'use `import type`, so that a cycle through this import is found';
  return undefined;
}

function checkIndex({ file, target }: ImportBetweenFiles): string | undefined {
  const isIndex = posix.basename(target) === 'index.ts';
  const direct = exceptions.direct.find((path) => file.startsWith(path) && target.startsWith(path));
  const home = direct ?? (file.startsWith(parentOf(target)) ? parentOf(target) : undefined);
  if (isIndex) return home && `within ${home}, import the file itself instead of an index.ts`;
  if (direct || exceptions.public.some((path) => target.startsWith(path))) return;
  const module = modulesEntered(file, target).at(-1);
  return module && `${module} is a module: import from its index.ts`;
}

function checkLayers({ file, target }: ImportBetweenFiles): string | undefined {
  const [from, to] = siblingsOf(file, target);
  const rows = rowsOf(parentOf(from));
  const [fromRow = -1, toRow = -1] = [from, to].map((path) => rows.findIndex((row) => row.includes(path)));
  // If the directory has a list and an entry is missing from it, checkLists reports that.
  if (fromRow === -1 || toRow === -1 || fromRow < toRow) return;
  return `${from} may import only from the layers below it, and ${to} is ${fromRow === toRow ? 'beside' : 'above'} it`;
}

function checkOnly({ file, target }: ImportBetweenFiles): string | undefined {
  const directory = pathsTo(file).findLast((path) => path in only);
  if (!directory || modulesEntered(file, target).length === 0) return;
  const allowed = [...new Set([...(only[directory]?.split(' ') ?? []), 'lib/'])];
  if (allowed.some((path) => target.startsWith(path))) return;
  return `${directory} may import only these modules: ${allowed.join(' ')}`;
}

/** Returns the rule against circles, which has to know all imports. */
function circleRule(imports: readonly ImportBetweenFiles[]) {
  const importedSiblings = new Map<string, Set<string>>();
  for (const { file, target } of imports) {
    const [from, to] = siblingsOf(file, target);
    if (from.endsWith('/') && to.endsWith('/')) importedSiblings.getOrInsert(from, new Set()).add(to);
  }
  return ({ file, target }: ImportBetweenFiles): string | undefined => {
    const [from, to] = siblingsOf(file, target);
    // In a directory with a list, checkLayers finds the one import of a circle that leads upward.
    if (parentOf(from) in layers || !importedSiblings.get(from)?.has(to)) return;
    // A breadth-first search: the loop also visits the routes that it adds.
    const routes = new Map([[to, `${from} → ${to}`]]);
    for (const [directory, route] of routes)
      for (const next of importedSiblings.get(directory) ?? [])
        if (!routes.has(next)) routes.set(next, `${route} → ${next}`);
    const circle = routes.get(from);
    return circle && `directories import each other in a circle: ${circle}`;
  };
}

function isBetweenFiles(found: Import): found is ImportBetweenFiles {
  return found.target !== undefined && found.target !== found.file;
}

function checkImports(): string[] {
  const imports = files.flatMap(importsOf);
  const checkCircles = circleRule(imports.filter(isBetweenFiles));
  return imports.flatMap((found) => {
    const reasons = isBetweenFiles(found)
      ? [checkLayers, checkOnly, checkIndex, checkCircles].map((rule) => rule(found))
      : [];
    const reason = checkForm(found) ?? reasons.find(Boolean);
    return reason ? [`src/${found.file}:${found.line}: '${found.specifier}': ${reason}`] : [];
  });
}

/** Finds what the lists lack, and what they name although it doesn't exist. */
function checkLists(): string[] {
  const listed = Object.keys(layers).flatMap(rowsOf).flat();
  const lines = [...Object.entries(only).flat(), ...pure, ...Object.values(exceptions).flat()];
  const named = new Set([...listed, ...lines.flatMap((line) => line.split(' '))]);
  return [
    ...[...paths]
      .filter((path) => parentOf(path) in layers && !listed.includes(path))
      .map(
        (path) => `${path} has no layer: add it to the list of ${parentOf(path)}, above all that it imports`,
      ),
    ...listed
      .filter((path, index) => listed.indexOf(path) !== index)
      .map((path) => `${path} is listed twice: remove one entry`),
    ...[...named]
      .filter((path) => !paths.has(path))
      .map((path) => `${path} doesn't exist: correct the entry, or remove it`),
  ].map((problem) => `${RULES}: ${problem}`);
}

const problems = [...checkLists(), ...checkImports()];
if (problems.length > 0) {
  console.error([...problems, `The rules are in ${RULES}.`].join('\n'));
  process.exitCode = 1;
}
