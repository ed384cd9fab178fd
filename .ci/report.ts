// Sums up the reports in the directory that the argument names: see steps.sh. Failed tests are listed once more, because
// CI may keep only the tail of the log.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import type { JsonTestResults } from 'vitest/node';

const MOST_LISTED = 10;
const MOST_LINES = 8;

const [, , directory = '.'] = process.argv;
const linesOf = (name: string) =>
  existsSync(`${directory}/${name}`)
    ? readFileSync(`${directory}/${name}`, 'utf8').split('\n').filter(Boolean)
    : [];

function printList(title: string, lines: readonly string[]): void {
  if (lines.length > 0) console.log([`::: ${title}:`, ...lines].join('\n    '));
}

const testSteps = readdirSync(directory).flatMap((name) => /^(.*)\.json$/.exec(name)?.[1] ?? []);
const failedSteps = linesOf('failed-steps');
const failures: (readonly [title: string, message: string])[] = [];
const commands: string[] = [];
/** The tests that some step has run. One that only another account or version of Node.js skips doesn't count as skipped. */
const ran = new Set<string>();
/** The file of each test that some step has skipped. */
const skippedIn = new Map<string, string>();
// A step without tests counts as one.
let passed = linesOf('passed-steps').filter((step) => !testSteps.includes(step)).length;
for (const step of testSteps) {
  const report: JsonTestResults = JSON.parse(readFileSync(`${directory}/${step}.json`, 'utf8'));
  passed += report.numPassedTests;
  for (const { name: path, status, message, assertionResults } of report.testResults) {
    // The newcomer's files are in a copy of the checkout.
    const file = path.slice(path.lastIndexOf('/test/') + 1);
    for (const [index, test] of assertionResults.entries()) {
      const id = `${file} ${index} ${test.fullName}`;
      if (test.status === 'passed' || test.status === 'failed') ran.add(id);
      else skippedIn.set(id, file);
    }
    if (status !== 'failed') continue;
    const failed = assertionResults.filter((test) => test.status === 'failed');
    for (const test of failed)
      failures.push([`${file}: ${test.fullName}`, test.failureMessages?.join('\n') ?? '']);
    // The file couldn't be loaded, or one of its hooks has failed.
    if (failed.length === 0) failures.push([file, message]);
    commands.push(`${[...linesOf(`${step}.env`), 'npx vitest run', file].join(' ')}  # ${step}`);
  }
}
const skipped = [...skippedIn].filter(([id]) => !ran.has(id)).map(([, file]) => file);
printList(
  'skipped',
  [...new Set(skipped)]
    .sort((a, b) => a.localeCompare(b))
    .map((file) => `${file}: ${skipped.filter((other) => other === file).length}`),
);
printList('left running', linesOf('left-running'));
for (const [title, message] of failures.slice(0, MOST_LISTED)) {
  const lines = message.split('\n').slice(0, MOST_LINES);
  console.log([`FAILED ${title}`, ...lines.map((line) => line.slice(0, 200))].join('\n    '));
}
printList('to repeat the failed files', commands);
if (failedSteps.length > 0) console.log(`::: failed steps: ${failedSteps.join(', ')}`);
// A step can fail without a failed test, for example with a lint error.
console.log(
  `${passed} passed, ${Math.max(failures.length, failedSteps.length)} failed, ${skipped.length} skipped`,
);
