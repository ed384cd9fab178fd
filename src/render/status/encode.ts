import { carriedGrades } from '../../grading/index.ts';
import { describeExit, type Exit } from '../../lib/subprocess/index.ts';
import * as api from '../../proto/generated/render.ts';
import {
  describeReason,
  nextSteps,
  REASONS,
  type Reason,
  type Situation,
  type StateName,
  type Status,
  stateOf,
  summarizeReason,
  type Warning,
} from '../model/index.ts';

/** Converts a status to its message in render.proto. */
export function encodeStatus(
  { reason, warnings, appliedRevision, retryAt, triesNewerChange }: Status,
  situation: Situation,
): api.Status {
  return {
    state: encodeState(stateOf(reason)),
    reason: reason && encodeReason(reason, situation),
    warnings: warnings.map((warning) => encodeReason(warning, situation)),
    appliedRevision,
    retryAt: Math.round(retryAt ?? 0),
    ...(triesNewerChange && { triesNewerChange }),
  };
}

/** A problem before it is encoded, which is costly. `subject` is a file or a hook, or '' for conf.d and templates. */
export interface RawProblem {
  readonly subject: string;
  readonly reason: Reason | Warning;
}

export function encodeProblem({ subject, reason }: RawProblem, situation: Situation): api.Problem {
  const name = REASONS[reason.code].state;
  const state = name === 'UpToDate' ? api.Status_State.UNSPECIFIED : encodeState(name);
  return { subject, state, reason: encodeReason(reason, situation), more: 0 };
}

export function encodeState(state: StateName): api.Status_State {
  return STATES[state];
}

/** A field crosses the API if render.proto has one of the same name. The others only shape the message. */
export function encodeReason(reason: Reason | Warning, situation: Situation): api.Reason {
  const { dest } = situation;
  const { quotes } = 'quotes' in reason ? reason : REASONS[reason.code];
  const cause = 'cause' in reason ? reason.cause : undefined;
  const fields: PartialMessage<api.Reason> = {
    ...reason,
    ...carriedGrades(reason),
    summary: summarizeReason(reason),
    quotes: quotes && QUOTES[quotes],
    steps: nextSteps(reason, situation) as api.NextStep[],
    message: describeReason(reason, dest),
    exit: 'exit' in reason ? encodeExit(reason.exit) : undefined,
    cause: cause && encodeReason(cause, { dest: 'by' in reason ? reason.by : dest }),
    keys: 'keys' in reason ? [...reason.keys] : [],
  };
  return api.Reason.fromPartial(fields as api.Reason);
}

export function encodeExit(exit: Exit): api.Exit {
  const fields: api.DeepPartial<api.Exit> = { ...exit, type: EXITS[exit.type], message: describeExit(exit) };
  return api.Exit.fromPartial(fields);
}

/** `fromPartial` takes undefined for a missing field, although its type doesn't say so. */
type PartialMessage<Message> = { readonly [Name in keyof Message]?: Message[Name] | undefined };

const STATES: Readonly<Record<StateName, api.Status_State>> = {
  UpToDate: api.Status_State.UP_TO_DATE,
  Pending: api.Status_State.PENDING,
  Blocked: api.Status_State.BLOCKED,
  Paused: api.Status_State.PAUSED,
  Failed: api.Status_State.FAILED,
};

const EXITS: Readonly<Record<Exit['type'], api.Exit_Type>> = {
  exited: api.Exit_Type.EXITED,
  killed: api.Exit_Type.KILLED,
  timedOut: api.Exit_Type.TIMED_OUT,
  cancelled: api.Exit_Type.CANCELLED,
  notFound: api.Exit_Type.NOT_FOUND,
  notExecutable: api.Exit_Type.NOT_EXECUTABLE,
  tooLarge: api.Exit_Type.NOT_STARTED,
  notStarted: api.Exit_Type.NOT_STARTED,
};

const QUOTES = {
  ownFile: api.Reason_Quotes.OWN_FILE,
  names: api.Reason_Quotes.NAMES,
  nothing: api.Reason_Quotes.NOTHING,
};
