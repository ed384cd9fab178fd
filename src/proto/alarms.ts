import { enumName } from './enum-name.ts';
import { AlarmType } from './generated/etcd_rpc.ts';

/**
 * An alarm that etcd doesn't have: the store has handed its keys over to another one, so its keys, leases and users no
 * longer change. The number leaves room for future alarms of etcd.
 */
export const FROZEN_ALARM = 100 as number as AlarmType;

/** Returns an alarm's name as etcd prints it. Clients can send any number as the alarm type. */
export function alarmName(alarm: AlarmType): string {
  return alarm === FROZEN_ALARM ? 'FROZEN' : (enumName(AlarmType, alarm) ?? String(alarm)).toUpperCase();
}
