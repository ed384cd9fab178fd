// Sums up the reports in out/ci. Failed tests are listed once more, because CI may keep only the tail of the log.
// The arguments are the names of the steps that have failed.
import { readdirSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

const MOST_LISTED = 10;
const MOST_LINES = 8;

const steps = process.argv.slice(2);
const failures = [];
let passed = 0;
for (const name of readdirSync('out/ci').filter((each) => each.endsWith('.json'))) {
  const report = JSON.parse(readFileSync(`out/ci/${name}`, 'utf8'));
  passed += report.numPassedTests;
  for (const { name: path, status, message, assertionResults } of report.testResults) {
    const file = relative('.', path);
    const failed = assertionResults.filter((test) => test.status === 'failed');
    failures.push(...failed.map((test) => [`${file}: ${test.fullName}`, test.failureMessages.join('\n')]));
    // The file couldn't be loaded, or one of its hooks has failed.
    if (status === 'failed' && failed.length === 0) failures.push([file, message]);
  }
}
for (const [title, message] of failures.slice(0, MOST_LISTED)) {
  const lines = message.split('\n').slice(0, MOST_LINES);
  console.log([`FAILED ${title}`, ...lines.map((line) => line.slice(0, 200))].join('\n    '));
}
if (steps.length > 0) console.log(`::: failed steps: ${steps.join(', ')}`);
// A step can fail without a failed test, for example with a lint error.
console.log(`${passed} passed, ${Math.max(failures.length, steps.length)} failed`);
