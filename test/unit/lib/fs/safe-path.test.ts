import { chmodSync, mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { withEntry } from '../../../../src/lib/fs/safe-path.ts';

// What needs a second account is in test/e2e/security/links.test.ts.

let top: string;
beforeEach(() => {
  top = realpathSync(mkdtempSync(join(tmpdir(), 'confetd-path-')));
  mkdirSync(join(top, 'shared'));
});
afterEach(() => rmSync(top, { recursive: true, force: true }));

const resolve = (path: string): string =>
  withEntry(`${top}/${path}`, { follow: true }, (entry) => entry.path);

test.each(['755', '775', '1777'])('our link in our directory with mode %s is followed', (mode) => {
  chmodSync(join(top, 'shared'), mode);
  symlinkSync('../target', join(top, 'shared/link'));
  expect(resolve('shared/link')).toBe(join(top, 'target'));
});

test('a link that anybody could have renamed is refused, in one line whatever its target', () => {
  chmodSync(join(top, 'shared'), 0o777);
  mkdirSync(join(top, 'two\nlines'));
  symlinkSync('../two\nlines', join(top, 'shared/link'));
  expect(() => resolve('shared/link/x')).toThrow(
    /^the symbolic link \S+ isn't followed, because any user .*shared$/,
  );
});

test("`..` leads to the parent of a link's target, as in the kernel", () => {
  mkdirSync(join(top, 'shared/inner'));
  symlinkSync('shared/inner', join(top, 'link'));
  expect(resolve('link/../x')).toBe(join(top, 'shared/x'));
});

test.skipIf(process.platform !== 'linux')(
  'errors name real paths, and the open directories are bounded',
  () => {
    chmodSync(join(top, 'shared'), 0o777);
    mkdirSync(join(top, 'shared/a'));
    expect(() => resolve(`shared/a/${'x'.repeat(300)}`)).toThrow(`${top}/shared/a/xxx`);
    expect(() => resolve(`shared/${'a/../'.repeat(200)}x`)).toThrow('too many directories');
  },
);

const directoryOf = (path: string) =>
  withEntry(`${top}/${path}`, { follow: true, isShared: true }, (entry) => entry.directory);

test('calls that are made together examine a safe directory once, and later calls examine it again', async () => {
  chmodSync(join(top, 'shared'), 0o755);
  symlinkSync('../target', join(top, 'shared/link'));
  expect(directoryOf('shared/a')).toBe(directoryOf('shared/b'));
  expect(directoryOf('shared/link').path).toBe(top);
  await Promise.resolve();
  chmodSync(join(top, 'shared'), 0o777);
  expect(() => directoryOf('shared/link')).toThrow("isn't followed");
});

test('a directory that another account can replace is examined by each call', () => {
  chmodSync(join(top, 'shared'), 0o777);
  mkdirSync(join(top, 'shared/a'));
  directoryOf('shared/a/x');
  rmSync(join(top, 'shared/a'), { recursive: true });
  symlinkSync('..', join(top, 'shared/a'));
  expect(() => directoryOf('shared/a/x')).toThrow("isn't followed");
});
