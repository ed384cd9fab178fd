import { describeExit } from '../../lib/subprocess/index.ts';
import * as api from '../../proto/generated/render.ts';
import type { ServiceStep } from '../../services/index.ts';
import type { HistoryEntry, Trigger } from '../desired/index.ts';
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
    const steps = answer.steps.map(({ type, ...step }) => ({ ...step, kind: STEPS[type] }));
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
    startedBy: TRIGGERS[trigger],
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

const STEPS: Readonly<Record<ServiceStep['type'], api.ServiceStep_Kind>> = {
  update: api.ServiceStep_Kind.UPDATE,
  reload: api.ServiceStep_Kind.RELOAD,
  start: api.ServiceStep_Kind.START,
  proof: api.ServiceStep_Kind.PROOF,
  compare: api.ServiceStep_Kind.COMPARE,
  probe: api.ServiceStep_Kind.PROBE,
  health: api.ServiceStep_Kind.HEALTH,
};

const TRIGGERS: Readonly<Record<Trigger, api.RenderReconcile_Trigger>> = {
  change: api.RenderReconcile_Trigger.CHANGE,
  start: api.RenderReconcile_Trigger.START,
  keys: api.RenderReconcile_Trigger.KEYS,
  configuration: api.RenderReconcile_Trigger.CONFIGURATION,
  retry: api.RenderReconcile_Trigger.RETRY,
  resync: api.RenderReconcile_Trigger.RESYNC,
  pause: api.RenderReconcile_Trigger.PAUSE,
  resume: api.RenderReconcile_Trigger.RESUME,
  accept: api.RenderReconcile_Trigger.ACCEPT,
  group: api.RenderReconcile_Trigger.GROUP,
  lookup: api.RenderReconcile_Trigger.LOOKUP,
};
