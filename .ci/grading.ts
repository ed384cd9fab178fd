// Keeps the code that presents problems from grading them by their codes, which only src/grading/table.ts may do.
// In these directories of the current one, the code of a reason may be written only to raise that reason.
import { readdirSync, readFileSync } from 'node:fs';
import { parseSync, Visitor } from 'rolldown/utils';
import { parse } from 'yaml';

const DIRECTORIES = ['cli', 'fleet', 'server', 'ui'];
const EXCEPTIONS = '.ci/grading.yaml';

const table = readFileSync('src/grading/table.ts', 'utf8');
const codes = new Set(table.match(/(?<=^ {2})[A-Z]\w+(?=: +\[)/gm));
if (codes.size === 0) throw new Error('src/grading/table.ts has no rows');

interface Use {
  readonly file: string;
  readonly code: string;
}

/** The codes that a file has as strings, other than in `{ code: 'X' }` and `problemOf('X')`. */
function mentionsIn(file: string) {
  const text = readFileSync(`src/${file}`, 'utf8');
  const raised = new Set<unknown>();
  const mentions: (Use & { line: number })[] = [];
  new Visitor({
    Property: ({ key, value }) => key.type === 'Identifier' && key.name === 'code' && raised.add(value),
    CallExpression: ({ callee, arguments: [first] }) =>
      callee.type === 'Identifier' && callee.name === 'problemOf' && raised.add(first),
    Literal(node) {
      if (typeof node.value === 'string' && codes.has(node.value) && !raised.has(node))
        mentions.push({ file, code: node.value, line: text.slice(0, node.start).split('\n').length });
    },
  }).visit(parseSync(file, text).program);
  return mentions;
}

const mentions = DIRECTORIES.flatMap((directory) =>
  readdirSync(`src/${directory}`, { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.tsx?$/.test(file))
    .flatMap((file) => mentionsIn(`${directory}/${file}`)),
);
const allowed = Object.entries<string>(parse(readFileSync(EXCEPTIONS, 'utf8'))).flatMap(([file, names]) =>
  names.split(' ').map((code) => ({ file, code })),
);
const lacks = (list: readonly Use[], { file, code }: Use) =>
  !list.some((one) => one.file === file && one.code === code);

const problems = [
  ...mentions
    .filter((mention) => lacks(allowed, mention))
    .map(
      ({ file, line, code }) =>
        `src/${file}:${line}: '${code}': ask fails() in src/grading/, or explain in ${EXCEPTIONS} why this is no grading`,
    ),
  ...allowed
    .filter((exception) => lacks(mentions, exception))
    .map(({ file, code }) => `${EXCEPTIONS}: ${file} doesn't use ${code}: remove the exception`),
];
if (problems.length > 0) {
  console.error(problems.join('\n'));
  process.exitCode = 1;
}
