// The parts of the JSON output that `status` and `why` share.

import type { GoJson, GoJsonObject } from '../../../lib/text/index.ts';
import {
  type CommandStatus,
  Exit_Type,
  type Reason,
  type ServiceStatus,
  ServiceStatus_Result,
  ServiceStep_Kind,
  Status,
} from '../../../proto/generated/render.ts';
import { commandLine, enumName, type Step, stateName } from '../../../proto/index.ts';
import { omitEmpty, snakeCaseExcept } from '../../output/json-line.ts';

/** Formats a time in RFC 3339; 0 means never, and becomes null. */
export function timeJson(unixMs: number): GoJson {
  return unixMs === 0 ? null : new Date(unixMs).toISOString();
}

/** The name of a value of an enum in lower case, such as `not_running`. */
export function enumJson(values: Readonly<Record<string, number>>, value: number): string {
  return (enumName(values, value) ?? 'unspecified').toLowerCase();
}

/** The fields that every file and hook has. */
export function statusJson(status = Status.fromPartial({})): GoJsonObject {
  const { reason, warnings, retryAt, ...others } = status;
  return {
    state: stateName(status),
    reason: reasonJson(reason),
    warnings: warnings.map(reasonJson),
    ...snakeCaseExcept(others, 'state', 'triesNewerChange', 'isPauseIdle'),
    retry_at: timeJson(retryAt),
  };
}

/** Fields that don't apply to the reason's code are omitted. */
export function reasonJson(reason: Reason | undefined): GoJson {
  if (reason === undefined) return null;
  const { code, message, steps, exit, cause, until, ...others } = reason;
  return {
    code,
    message,
    ...stepsJson(steps),
    ...(exit && {
      exit: { type: enumJson(Exit_Type, exit.type), ...omitEmpty(snakeCaseExcept(exit, 'type', 'message')) },
    }),
    ...omitEmpty(
      snakeCaseExcept(others, 'summary', 'caveat', 'severity', 'isError', 'quotes', 'isExpected', 'since'),
    ),
    ...(until > 0 && { until: timeJson(until) }),
    ...(cause && { cause: reasonJson(cause) }),
  };
}

/** The field `steps`, unless there are none. A script adds its own flags for the connection to each `command`. */
export function stepsJson(steps: readonly Step[] = []): GoJsonObject {
  return steps.length === 0
    ? {}
    : { steps: steps.map((step) => ({ text: step.text, command: commandLine(step) ?? null })) };
}

/** Returns null if the command has never run. */
export function commandJson(status: CommandStatus | undefined): GoJson {
  if (status === undefined || status.at === 0) return null;
  return { at: timeJson(status.at), ...snakeCaseExcept(status, 'at', 'exit', 'skipped') };
}

/** Returns null if no service reads the file, or if the file has never changed. */
export function serviceJson(status: ServiceStatus | undefined): GoJson {
  if (status === undefined) return null;
  const { name, at, result, steps, restored, ...others } = status;
  return {
    name,
    at: timeJson(at),
    result: enumJson(ServiceStatus_Result, result),
    ...snakeCaseExcept(others),
    steps: steps.map(({ kind, ...step }) => ({
      kind: enumJson(ServiceStep_Kind, kind),
      ...snakeCaseExcept(step),
    })),
    restored: serviceJson(restored),
  };
}
