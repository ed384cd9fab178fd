import { expect, test } from 'vitest';
import { changedLines } from '../../../../src/lib/text/equal-files.ts';

const changeOf = (name: string, line: string): string =>
  changedLines(`--- a/sites/${name}.conf\n+++ b/sites/${name}.conf\n@@ -1 +1,2 @@\n # ${name}\n+${line}\n`);

test("diffs that differ only in their files' own names are equal", () => {
  expect(changeOf('a.com', 'log /a.com.log;')).toBe(changeOf('b.org', 'log /b.org.log;'));
  expect(changeOf('a', 'zone=a_limit rate=1')).toBe(changeOf('b', 'zone=b_limit rate=1'));
});

test("another file's name, or a part of a word, is a difference", () => {
  expect(changeOf('a', 'proxy a;')).not.toBe(changeOf('b', 'proxy a;'));
  expect(changeOf('1', 'port 81;')).not.toBe(changeOf('2', 'port 82;'));
});
