import type * as rpc from '../../../src/proto/generated/etcd_rpc.ts';
import { checkLinearizable } from '../../support/linearizability/check.ts';
import type { Action, Operation as Call, Output } from '../../support/linearizability/history.ts';
import { isLinearizable, type Operation } from './operation.ts';
import type { Violations } from './violations.ts';

/** Prefix of keys that only single-key operations use: each key is a register whose history is checked on its own. */
const REGISTER_PREFIX = 'r';

/** Checks that each register is linearizable, using only the clients' calls and responses, not the revisions. */
export function checkRegisters(violations: Violations, operations: readonly Operation[]): void {
  const calls: Call[] = [];
  for (const operation of operations) {
    const call = toCall(operation);
    if (call !== undefined) calls.push(call);
  }
  const result = checkLinearizable(calls, { maxSteps: 200_000 });
  if (result.verdict === 'not linearizable') violations.add('registers are linearizable', result.explanation);
}

function toCall(operation: Operation): Call | undefined {
  const { client, called, returned, response, request, rejected } = operation;
  if (rejected !== undefined || !isLinearizable(operation)) return undefined;
  if (request.kind === 'range') {
    const { key, rangeEnd } = request.range;
    if (rangeEnd.length > 0 || response === undefined || !isRegister(key)) return undefined;
    const [kv] = (response as rpc.RangeResponse).kvs;
    const output: Output = { kind: 'found', value: kv?.value.toString('latin1') ?? null };
    return { client, key: key.toString(), action: { kind: 'get' }, called, returned, output };
  }
  const mutation = toMutation(operation);
  return mutation === undefined ? undefined : { client, called, returned, ...mutation };
}

function toMutation({
  request,
  response,
}: Operation): { key: string; action: Action; output: Output | undefined } | undefined {
  if (request.kind === 'put' && isRegister(request.put.key)) {
    const { key, value } = request.put;
    const output: Output | undefined = response && { kind: 'done' };
    return { key: key.toString(), action: { kind: 'put', value: value.toString('latin1') }, output };
  }
  if (request.kind === 'delete' && isRegister(request.delete.key)) {
    const output: Output | undefined = response && {
      kind: 'changed',
      changed: (response as rpc.DeleteRangeResponse).deleted > 0,
    };
    return { key: request.delete.key.toString(), action: { kind: 'delete' }, output };
  }
  if (request.kind !== 'txn') return undefined;
  const { compare, success } = request.txn;
  const swap = success[0]?.request;
  const guard = compare[0]?.targetUnion;
  if (swap?.$case !== 'requestPut' || !isRegister(swap.value.key)) return undefined;
  const action: Action = {
    kind: 'compareAndSwap',
    expected: guard?.$case === 'value' ? guard.value.toString('latin1') : null,
    value: swap.value.value.toString('latin1'),
  };
  const output: Output | undefined = response && {
    kind: 'changed',
    changed: (response as rpc.TxnResponse).succeeded,
  };
  return { key: swap.value.key.toString(), action, output };
}

function isRegister(key: Buffer): boolean {
  return key.toString('latin1', 0, 1) === REGISTER_PREFIX;
}
