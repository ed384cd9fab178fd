/**
 * The schemas of all messages and records (*.proto), and their wire format. The etcd_*, raft and wal schemas are
 * compatible with etcd's; the others are confetd's own.
 *
 * `npm run proto` writes generated/, one module for each schema. These modules are imported directly, so that a short run
 * loads only the schemas that it uses. wire.ts has the reader and the writer that they call.
 */

export { alarmName, FROZEN_ALARM } from './alarms.ts';
export { type ClusterView, describeDown, describeLostMajority, downMembers } from './cluster-view.ts';
export { enumName } from './enum-name.ts';
export {
  type EtcdReader,
  MAX_SEARCHED_REVISIONS,
  type SearchedChanges,
  searchChanges,
} from './etcd-history.ts';
export type { EveryField } from './every-field.ts';
export {
  framed,
  framedParts,
  MESSAGE_PREFIX_BYTES,
  MessageReader,
  percentEncoded,
  tooLarge,
  writeMessagePrefix,
} from './grpc-framing.ts';
export {
  commandLine,
  isForOwnHost,
  mainSteps,
  STEP_COMMANDS,
  type Step,
  type StepCommand,
  stepText,
} from './next-steps.ts';
export { createdAt, deleteOp, modifiedAt, putOp, rangeOp } from './operations.ts';
export type { DescribedFile, MayRead, PredictionRequest, Refusal } from './prediction.ts';
export {
  type BriefStatus,
  countFiles,
  describeTrigger,
  type FileSelection,
  fitsInWait,
  isHalt,
  isProblem,
  MAX_LISTED_PENDING,
  type PreviousFile,
  partsForWaits,
  type ResourceCounters,
  STATES,
  type State,
  type StatusForCaller,
  stateName,
  stateText,
  WAIT_LIMITS,
  warningLabel,
} from './render-status.ts';
export { TURN_SECRET_BYTES, TURN_TTL_MS, Turn, type TurnCall } from './turn.ts';
export { varintBytes, writeVarint } from './varint.ts';
export { BinaryReader, type BinaryWriter, EMPTY, takeWriter, WireType } from './wire.ts';
