import { chmodSync, symlinkSync } from 'node:fs';
import { expect, test } from 'vitest';
import { isWorldReadable } from '../../../../src/render/disk/world-readable.ts';
import { scratch, writeFiles } from '../../../support/daemon.ts';

test('every directory on the real path counts, except the workspace and those above it', async () => {
  const top = scratch();
  writeFiles(top, { 'templates/a': '', 'open/file': '', 'open/secret': '', 'closed/below/file': '' });
  const modes = {
    open: 0o711,
    'open/file': 0o644,
    'open/secret': 0o640,
    closed: 0o754,
    'closed/below/file': 0o644,
  };
  for (const [name, mode] of Object.entries(modes)) chmodSync(`${top}/${name}`, mode);
  symlinkSync(`${top}/closed/below/file`, `${top}/open/link`);
  symlinkSync(`${top}/closed/below/new`, `${top}/open/dangling`);
  symlinkSync('loop', `${top}/open/loop`);
  const isReadable = (name: string) => isWorldReadable(`${top}/${name}`, `${top}/templates`);
  const readable = ['new', 'open/file', 'open/new', 'open/new/below'];
  const others = [
    'open/secret',
    'open/link',
    'open/dangling',
    'open/loop',
    'closed/below/file',
    'closed/new/below',
  ];
  for (const name of readable) expect(await isReadable(name), name).toBe(true);
  for (const name of others) expect(await isReadable(name), name).toBe(false);
  // Calls that are made together share what they find out about directories.
  const names = [...readable, ...others];
  expect(await Promise.all(names.map(isReadable))).toEqual(names.map((name) => readable.includes(name)));
  expect(await isWorldReadable(`${top}/open/file`, scratch())).toBe(false);
  chmodSync(`${top}/open`, 0o700);
  expect(await isReadable('open/file')).toBe(false);
});
