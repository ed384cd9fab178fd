import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { directoryWith, removeScratch } from '../../support/daemon.ts';

/** Sources that follow the rule. */
const SOURCES = {
  '.ci/grading.yaml': 'ui/icon.tsx: Modified',
  'src/grading/table.ts': readFileSync('src/grading/table.ts', 'utf8'),
  'src/ui/icon.tsx': "code === 'Modified' ? <Pen /> : null;",
  'src/cli/a.ts': "code === 'ENOENT';",
  'src/fleet/a.ts': "raise({ code: 'RolloutHalted' });",
  'src/server/a.ts': "problemOf('NoLeader', {});",
  'src/render/a.ts': "code === 'Paused';",
};

afterEach(removeScratch);

/** The beginnings of the messages after these files have been added to SOURCES. */
function problemsWith(files: Readonly<Record<string, string>>): readonly string[] {
  const { status, stderr } = spawnSync(process.execPath, [resolve('.ci/grading.ts')], {
    cwd: directoryWith({ ...SOURCES, ...files }),
    encoding: 'utf8',
  });
  const problems = stderr.split('\n').filter(Boolean);
  expect(status, stderr).toBe(problems.length === 0 ? 0 : 1);
  return problems.map((line) => line.replace(/: ask fails.*/, ''));
}

test('a reason may be raised, and an exception may use its code', () => {
  expect(problemsWith({})).toEqual([]);
});

test('a comparison, a case and a list of codes are refused, also beside an exception', () => {
  expect(
    problemsWith({
      'src/cli/status/b.ts': "\nreason.code !== 'Paused';",
      'src/fleet/b.ts': "switch (code) { case 'HookFailed': }",
      'src/server/b.ts': "['NoLeader'].includes(code);",
      'src/ui/icon.tsx': "code === 'Modified' || code === 'BackupOverdue';",
    }),
  ).toEqual([
    "src/cli/status/b.ts:2: 'Paused'",
    "src/fleet/b.ts:1: 'HookFailed'",
    "src/server/b.ts:1: 'NoLeader'",
    "src/ui/icon.tsx:1: 'BackupOverdue'",
  ]);
});

test('an exception that nothing needs is refused', () => {
  expect(problemsWith({ 'src/ui/icon.tsx': '' })).toEqual([
    ".ci/grading.yaml: ui/icon.tsx doesn't use Modified: remove the exception",
  ]);
});
