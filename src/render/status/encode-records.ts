import { describeExit } from '../../lib/subprocess/index.ts';
import * as api from '../../proto/generated/render.ts';
import type { HistoryEntry } from '../desired/index.ts';
import {
  type CommandRecord,
  type ServiceAnswer,
  type ServiceRecord,
  stateOf,
  withProbeWarning,
} from '../model/index.ts';
import { skippedProgram } from '../reconcile/index.ts';
import { encodeExit, encodeReason, encodeState } from './encode.ts';

// Converts what is recorded about a file to the messages of render.proto.

export function encodeCommand(record: CommandRecord): api.CommandStatus {
  const { at, ok, exit, durationMs, command, revision } = record;
  const skipped = skippedProgram(record);
  const common = { at, ok, durationMs, command, revision, skipped: skipped !== undefined };
  if (exit === undefined) return { ...common, exit, outcome: record.detail };
  const outcome = skipped === undefined ? describeExit(exit) : `skipped: ${skipped} is not installed`;
  return { ...common, exit: encodeExit(exit), outcome };
}

export function encodeService({ name, at, revision, restored, ...latest }: ServiceRecord): api.ServiceStatus {
  const encode = (answer: ServiceAnswer): api.ServiceStatus => {
    const { status, reason, output } = withProbeWarning(answer, answer.probeDoubt?.text);
    const steps = answer.steps.map(({ type, ...step }) => ({
      ...step,
      kind: api.ServiceStep_Kind[upperCase(type)],
    }));
    return { name, at, revision, result: RESULTS[status], reason, output, steps, restored: undefined };
  };
  return { ...encode(latest), restored: restored && encode(restored) };
}

export function encodeHistoryEntry(
  { reason, trigger, ...entry }: HistoryEntry,
  dest: string,
): api.RenderReconcile {
  return {
    ...entry,
    startedBy: api.RenderReconcile_Trigger[upperCase(trigger)],
    state: encodeState(stateOf(reason)),
    problem: reason && encodeReason(reason, { dest }),
  };
}

const RESULTS: Readonly<Record<ServiceAnswer['status'], api.ServiceStatus_Result>> = {
  active: api.ServiceStatus_Result.ACTIVE,
  rejected: api.ServiceStatus_Result.REJECTED,
  stopped: api.ServiceStatus_Result.NOT_RUNNING,
  notInEffect: api.ServiceStatus_Result.RESTART_REQUIRED,
  unverified: api.ServiceStatus_Result.UNVERIFIED,
};

/** The name that a value has in an enum of render.proto. */
function upperCase<Name extends string>(name: Name): Uppercase<Name> {
  return name.toUpperCase() as Uppercase<Name>;
}
