import { expect, test } from 'vitest';
import { type Log, silentLog } from '../../../../../src/lib/io/log.ts';
import { DiskMonitor } from '../../../../../src/store/member/directory/disk-monitor.ts';
import { DISK_FULL } from '../../../../support/messages.ts';

test('logs the directory whose disk is full, and when it has space again', () => {
  const lines: unknown[] = [];
  const record = (fields: object, message: string) => lines.push([fields, message.split(':')[0]]);
  const log: Log = { ...silentLog, error: record, info: record };
  const monitor = new DiskMonitor('/data', log);
  monitor.onWalFull(true, '/ssd/wal');
  monitor.setFull('state', true);
  monitor.onWalFull(false, '/ssd/wal');
  expect(monitor.isFull).toBe(true);
  monitor.setFull('state', false);
  expect(monitor.isFull).toBe(false);
  expect(lines).toEqual([
    [{ directory: '/ssd/wal' }, `${DISK_FULL} for the next WAL segment`],
    [{ directory: '/data' }, `${DISK_FULL} for the state`],
    [{ directory: '/ssd/wal' }, 'there is space for the next WAL segment again'],
    [{ directory: '/data' }, 'there is space for the state again'],
  ]);
});
