import { expect, test } from 'vitest';
import { KVService, MaintenanceService, TxnRequest } from '../../../../src/proto/generated/etcd_rpc.js';
import { ServerReflectionService } from '../../../../src/proto/generated/grpc_reflection.js';
import { HistoryService } from '../../../../src/proto/generated/history.js';
import { RenderService } from '../../../../src/proto/generated/render.js';
import { effectOf } from '../../../../src/server/proxy/read-only.js';

test('a method that isn’t known to only read counts as a write', () => {
  expect(effectOf(KVService.range.path)).toBe('read');
  expect(effectOf('/etcdserverpb.Auth/UserList')).toBe('read');
  expect(effectOf('/etcdserverpb.Auth/UserAdd')).toBe('write');
  expect(effectOf('/v3lockpb.Lock/Lock')).toBe('write');
});

test.each([
  HistoryService.changes.path,
  RenderService.status.path,
  RenderService.wait.path,
  RenderService.why.path,
  ServerReflectionService.serverReflectionInfo.path,
  '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
])('%s only reads', (path) => {
  expect(effectOf(path)).toBe('read');
});

test('the effect of a transaction depends on its operations, whichever branch is taken', () => {
  const effect = effectOf(KVService.txn.path);
  const of = (fields: object) =>
    typeof effect === 'string'
      ? effect
      : effect(Buffer.from(TxnRequest.encode(TxnRequest.fromPartial(fields)).finish()));
  const range = { request: { $case: 'requestRange', value: { key: Buffer.from('a') } } };
  const remove = { request: { $case: 'requestDeleteRange', value: { key: Buffer.from('a') } } };
  const none = { compare: [], success: [], failure: [] };
  expect(of(none)).toBe('read');
  expect(of({ ...none, success: [range], failure: [range] })).toBe('read');
  expect(of({ ...none, success: [range], failure: [remove] })).toBe('write');
  const nested = { request: { $case: 'requestTxn', value: { ...none, success: [remove] } } };
  expect(of({ ...none, success: [nested] })).toBe('write');
});

test('listing alarms is a read, and an empty request means that', () => {
  const effect = effectOf(MaintenanceService.alarm.path);
  if (typeof effect === 'string') throw new Error('it depends on the request');
  expect(effect(Buffer.alloc(0))).toBe('read');
  expect(effect(Buffer.from([0x08, 1]))).toBe('write');
  expect(() => effect(Buffer.from([0x08]))).toThrow();
});
