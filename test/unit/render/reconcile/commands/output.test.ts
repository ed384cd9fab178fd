import { expect, test } from 'vitest';
import { lastLines, missingProgram } from '../../../../../src/render/reconcile/commands/output.ts';

test('the output of HAProxy begins with its reason, not with its version', () => {
  const alert = "[ALERT]    (71) : config : Proxy 'web': unable to find required default_backend: 'app'.";
  const output = `[NOTICE]   (71) : haproxy version is 3.4.7-1
[NOTICE]   (71) : path to executable is /usr/sbin/haproxy
${alert}
`;
  expect(lastLines(output)).toBe(alert);
});

test.each([
  [
    'a long entry keeps its first line',
    'error|\ta|\tb|\tc|stack traceback:|\td|failed',
    'error|\ta|\tb|\tc|failed',
  ],
  ['short output is complete', '\ta|error|\tb', '\ta|error|\tb'],
  ['earlier entries are left out', '1|\ta|2|3|4|5|6', '2|3|4|5|6'],
  ['output that is all indented keeps its end', '\t1|\t2|\t3|\t4|\t5|\t6', '\t2|\t3|\t4|\t5|\t6'],
])('%s', (_title, output, expected) => {
  expect(lastLines(output.replaceAll('|', '\n'))).toBe(expected.replaceAll('|', '\n'));
});

test('a program is missing if its search ends at a forbidden directory, but not if its own path is forbidden', () => {
  const missing = (name: string) =>
    missingProgram({ type: 'exited', code: 126 }, `/bin/sh: 1: exec: ${name}: Permission denied`);
  expect([missing('nginx'), missing('/opt/nginx')]).toEqual(['nginx', undefined]);
});
