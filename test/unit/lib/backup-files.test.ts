import { expect, test } from 'vitest';
import { isBackup, isBackupOfKeys } from '../../../src/lib/backup-files.ts';

const NEIGHBORS = new Set(['example.com', 'pool', 'a.yaml']);

test.each([
  ['example.com.bak', true, true],
  ['example.com.BAK', true, true],
  ['pool.dpkg-old', true, true],
  ['pool.save.1', true, true],
  ['pool.bak.orig', true, true],
  ['other~', true, true],
  ['a.yaml.rpmnew', true, true],
  ['gone.yaml.bak', false, true],
  ['a.yaml-20240101', false, true],
  ['#a.YML#', false, true],
  ['example.com.au', false, false],
  ['other.old', false, false],
  ['a.yaml.old.yaml', false, false],
  ['a.yaml.JSON', false, false],
])('%s is a backup: %s; among files of keys: %s', (name, anywhere, amongKeys) => {
  expect([isBackup(name, NEIGHBORS), isBackupOfKeys(name, NEIGHBORS)]).toEqual([anywhere, amongKeys]);
});
