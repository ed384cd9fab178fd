import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { carriedGrades } from '../../../src/grading/index.ts';
import { STATES, stateText } from '../../../src/proto/render-status.ts';
import { REASONS, type Reason, stateOf } from '../../../src/render/model/index.ts';
import { DAEMON_REASONS } from '../../../src/server/problems/reasons.ts';

const page = readFileSync('docs/reference/states.md', 'utf8');

/** The rows of the tables under "Reasons", with the heading of each. */
const rows = [...page.matchAll(/^### (\w+)\n(.*?)(?=^##)/gms)].flatMap(([, heading, section = '']) =>
  [...section.matchAll(/^\| `(\w+)` \|/gm)].map(([, code = '']) => ({ code, heading })),
);

test('docs/reference/states.md explains every state', () => {
  for (const state of STATES) expect(page).toContain(`| **${stateText(state)}** |`);
});

test('docs/reference/states.md explains every reason and warning once, and no others', () => {
  const codes = Object.keys(REASONS);
  expect(rows.map(({ code }) => code).sort()).toEqual(codes.sort());
});

test('docs/reference/states.md lists each reason under its state', () => {
  const expected = rows.map(({ code }) => ({
    code,
    heading: stateOf({ code } as Reason).replace('UpToDate', 'Warnings'),
  }));
  expect(rows).toEqual(expected);
});

test('docs/reference/states.md names each reason that is always critical', () => {
  const codes = Object.keys(REASONS).filter((code) => carriedGrades({ code }).severity === 'critical');
  for (const code of codes) expect(page).toContain(`| \`${code}\` | critical |`);
});

test("docs/reference/states.md lists the daemon's own reasons with their severity", () => {
  const [, section = ''] = /^## Problems of a member or a daemon\n(.*?)(?=^## )/ms.exec(page) ?? [];
  const listed = [...section.matchAll(/^\| `(\w+)` \| (\w+) \|/gm)].map(([, code, severity]) => [
    code,
    severity,
  ]);
  // confetctl raises the last two, when it reads the hosts' reports.
  const codes = [...Object.keys(DAEMON_REASONS), 'HostsUnknown', 'ErrorHidden'];
  expect(listed).toEqual(codes.map((code) => [code, carriedGrades({ code }).severity]));
  expect(Object.keys(DAEMON_REASONS).filter((code) => code in REASONS)).toEqual([]);
});
