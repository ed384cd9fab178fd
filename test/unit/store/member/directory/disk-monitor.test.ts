import { expect, test } from 'vitest';
import { type Log, silentLog } from '../../../../../src/lib/io/log.js';
import { FullDisk } from '../../../../../src/store/member/directory/disk-monitor.js';

test('a full disk is named by the directory that is on it', () => {
  const lines: unknown[] = [];
  const tell = (fields: object, message: string) => lines.push([fields, message.split(':')[0]]);
  const log: Log = { ...silentLog, error: tell, info: tell };
  const fullDisk = new FullDisk('/data', log);
  fullDisk.log(true, '/ssd/wal');
  fullDisk.state(true);
  fullDisk.log(false, '/ssd/wal');
  expect(fullDisk.isFull).toBe(true);
  fullDisk.state(false);
  expect(fullDisk.isFull).toBe(false);
  expect(lines).toEqual([
    [{ directory: '/ssd/wal' }, 'the disk is too full for the next WAL segment'],
    [{ directory: '/data' }, 'the disk is too full for the state'],
    [{ directory: '/ssd/wal' }, 'there is room for the next WAL segment again'],
    [{ directory: '/data' }, 'there is room for the state again'],
  ]);
});
