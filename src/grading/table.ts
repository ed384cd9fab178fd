// What counts as success: a row for each reason, and a column for each question. Only `fails.ts` reads the cells.
// The wording of a reason is in `render/model/reasons/` or `server/problems/reasons.ts`, which don't compile without its row.

import type { Finding } from './findings.ts';
import type { Severity } from './problems.ts';

/** The columns after the gauge. A caller only selects the problems that concern it, and its column grades them. */
export const QUESTIONS = [
  // The exit code of `confetctl status`. Every critical problem fails it, and whatever fails it is in the gauge.
  'status',
  // `/readyz/render`.
  'ready',
  // A wait for all files and hooks.
  'wait',
  // A wait or a drain for one change, and a hook with `after_files`.
  'change',
  // The check of a change before it is stored.
  'check',
  // A drain that names no change and no revision.
  'drain',
  // A one-shot run.
  'once',
] as const;
export type Question = (typeof QUESTIONS)[number];

/** `strict` is a warning, which fails only with `--strict`. */
export type Cell = 'fails' | 'strict' | 'no';

/** `gauge` is the severity in the daemon's list of problems, and so in `confetd_problem`; `no` keeps a reason out. */
export interface Grades extends Readonly<Record<Question, Cell>> {
  readonly gauge: Severity | 'no';
  /** The name under which a host's answer reports a warning. */
  readonly finding: Finding;
}

export type Row = readonly [Grades['gauge'], Cell, Cell, Cell, Cell, Cell, Cell, Cell, Finding?];

const [FAILS, strict, no, CRITICAL, warning] = ['fails', 'strict', 'no', 'critical', 'warning'] as const;

// biome-ignore format: the columns are aligned
export const TABLE = {
  // A file has failed.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  ConfigInvalid:         [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  TemplateFailed:        [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  WriteFailed:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  StateFailed:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  UnexpectedError:       [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  CheckFailed:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  VerifyFailed:          [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ReloadFailed:          [CRITICAL, FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ReloadInterrupted:     [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  KeyUnusable:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ServiceConflict:       [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ServiceUnreachable:    [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ServiceRejected:       [CRITICAL, FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ServiceFailed:         [CRITICAL, FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  ServiceCrashed:        [CRITICAL, FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  RestartRequired:       [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  NotInEffect:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  GroupRolledBack:       [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],

  // A file is blocked or paused.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  TooFewKeys:            [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  EmptyOutput:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  CertificateInvalid:    [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  Modified:              [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  SourceBehind:          [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  SourceChanged:         [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  SourceCorrupt:         [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  KeysMissing:           [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  NotPruned:             [warning,  FAILS, no,    FAILS,  FAILS,  FAILS,  FAILS,  strict, 'warning'],
  GroupBlocked:          [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],
  RolloutHalted:         [warning,  FAILS, FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS,  'halted'],
  Paused:                [warning,  no,    FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  RolloutPaused:         [warning,  no,    FAILS, FAILS,  FAILS,  FAILS,  FAILS,  FAILS],

  // A file is pending. A wait goes on meanwhile, and fails at its timeout.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  Applying:              [no,       no,    FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  Debouncing:            [no,       no,    FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  RateLimited:           [no,       no,    FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  RolloutWait:           [no,       no,    FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  ReloadLoop:            [warning,  no,    FAILS, no,     no,     no,     no,     strict, 'warning'],

  // A file has a warning.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  Unverified:            [warning,  no,    no,    strict, strict, strict, strict, strict, 'unconfirmed'],
  NotRunning:            [warning,  no,    no,    strict, strict, strict, strict, strict, 'unconfirmed'],
  NotIncluded:           [warning,  no,    no,    strict, strict, strict, strict, strict, 'unconfirmed'],
  StartWouldFail:        [CRITICAL, FAILS, no,    strict, strict, strict, strict, strict, 'warned'],
  ServiceWarning:        [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  ServerNotUp:           [warning,  no,    no,    strict, strict, strict, strict, strict, 'unhealthy'],
  BackendDown:           [warning,  no,    no,    no,     no,     no,     no,     no],
  CheckSkipped:          [warning,  no,    no,    strict, strict, strict, strict, strict, 'unchecked'],
  CheckBlind:            [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  TemplateMistake:       [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  KeyMisspelled:         [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  KeysIgnored:           [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  ValuesConverted:       [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  SecretReadable:        [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  CertificateProblem:    [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  ServedNameLost:        [warning,  no,    no,    FAILS,  FAILS,  FAILS,  strict, FAILS,  'warned'],
  ServedNameUncovered:   [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  CertificateShadowed:   [warning,  no,    no,    strict, strict, strict, strict, strict, 'warned'],
  LookupUnanswered:      [warning,  no,    no,    FAILS,  strict, strict, strict, strict, 'warned'],
  KeysSkipped:           [warning,  no,    no,    strict, FAILS,  FAILS,  strict, strict, 'warning'],
  LastServerRemoved:     [warning,  no,    no,    strict, FAILS,  FAILS,  strict, FAILS,  'warning'],
  KeysRetained:          [CRITICAL, FAILS, no,    strict, no,     no,     strict, strict, 'warning'],
  ListInvalid:           [CRITICAL, FAILS, no,    no,     no,     no,     no,     strict, 'warning'],
  KeysDeleted:           [warning,  no,    no,    no,     no,     no,     no,     strict, 'warning'],
  ConfigIgnored:         [warning,  no,    no,    no,     no,     no,     no,     strict, 'warning'],
  Nondeterministic:      [warning,  no,    no,    no,     no,     no,     no,     strict, 'warning'],
  OtherWriter:           [warning,  no,    no,    no,     no,     no,     no,     strict, 'warning'],
  EditOverwritten:       [no,       no,    no,    no,     strict, strict, no,     strict, 'warned'],
  CertificateNamesLost:  [no,       no,    no,    no,     no,     no,     no,     strict, 'warning'],

  // Hooks.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  HookFailed:            [warning,  FAILS, FAILS, FAILS,  FAILS,  no,     no,     no],
  HookRefused:           [warning,  FAILS, FAILS, FAILS,  FAILS,  no,     no,     no],
  HookHeld:              [warning,  FAILS, FAILS, FAILS,  FAILS,  no,     no,     no],
  HookWaiting:           [no,       no,    FAILS, FAILS,  FAILS,  no,     no,     no],
  HookRunning:           [no,       no,    no,    FAILS,  FAILS,  no,     no,     no],
  HookAwaitsFiles:       [no,       no,    no,    FAILS,  FAILS,  no,     no,     no],
  HookAwaitsHosts:       [no,       no,    no,    FAILS,  FAILS,  no,     no,     no],
  HookLoop:              [warning,  no,    no,    FAILS,  FAILS,  no,     no,     no],
  HookGap:               [warning,  no,    no,    no,     no,     no,     no,     no],
  HookValueOmitted:      [no,       no,    no,    no,     no,     no,     no,     no],

  // The daemon as a whole, and list syncs.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  SourceLost:            [warning,  FAILS, FAILS, FAILS,  FAILS,  no,     FAILS,  FAILS],
  RendererDown:          [warning,  FAILS, FAILS, FAILS,  FAILS,  no,     FAILS,  no],
  HostWarning:           [warning,  no,    no,    no,     no,     no,     no,     no],
  ListSyncGone:          [CRITICAL, FAILS, no,    strict, no,     no,     strict, no,     'stale'],
  ListSyncFailing:       [CRITICAL, FAILS, no,    strict, no,     no,     strict, no,     'stale'],
  TlsCertificateExpired: [warning,  FAILS, no,    no,     no,     no,     no,     no],
  TlsCertificateExpires: [warning,  no,    no,    no,     no,     no,     no,     no],
  TlsFilesUnusable:      [warning,  no,    no,    no,     no,     no,     no,     no],

  // A member of the store.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  NoLeader:              [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  StoreFull:             [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  StoreCorrupt:          [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  MemberStalled:         [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  StoreNearlyFull:       [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  MemberDiskFull:        [CRITICAL, FAILS, no,    no,     no,     no,     no,     no],
  MemberDown:            [warning,  FAILS, no,    no,     no,     no,     no,     no],
  MemberNotStarted:      [warning,  FAILS, no,    no,     no,     no,     no,     no],
  SecondCluster:         [warning,  FAILS, no,    no,     no,     no,     no,     no],
  BackupFailed:          [warning,  FAILS, no,    no,     no,     no,     no,     no],
  BackupOverdue:         [warning,  no,    no,    no,     no,     no,     no,     no],

  // What a reader of the hosts' reports can't see.
  //                      gauge     status ready  wait    change  check   drain   once    finding
  HostsUnknown:          [warning,  FAILS, no,    no,     no,     no,     no,     no],
  ErrorHidden:           [warning,  FAILS, no,    no,     no,     no,     no,     no],
} satisfies Record<string, Row>;

export type Code = keyof typeof TABLE;

/** What the exceptions depend on. A `Problem`, a file's `Status` and the entries of the hosts' records all have this shape. */
export interface Graded {
  readonly reason?: GradedReason | undefined;
  /** Empty for the daemon as a whole. */
  readonly subject?: string | undefined;
  /** Only grades a code without a row. It is a name in the hosts' records, and 0 for a warning in a `Problem`. */
  readonly state?: string | number | undefined;
  /** See `Status` in render.proto. */
  readonly isPauseIdle?: boolean | undefined;
  readonly isOfHook?: boolean;
  /** The problem would follow from a change that isn't stored yet. */
  readonly isPredicted?: boolean;
  /** Of a predicted problem: the file has it, or another failure, without the change too. */
  readonly isOld?: boolean | undefined;
  /** Of a predicted problem: the check or the service has found it in a certificate or a key. */
  readonly isOfCertificate?: boolean;
  /** Of a member's problem: `status --local` asks. */
  readonly isLocal?: boolean;
  /** Of a problem of the cluster: the member that was asked doesn't report it, only another one. */
  readonly isSecondHand?: boolean;
  /** Of a one-shot run: a command follows it, which may start the service. */
  readonly startsCommand?: boolean;
  /** Of a one-shot run: it has written the file. */
  readonly isWritten?: boolean;
  /** Of a one-shot run: it has written the file, and no service includes any of the files that it has written. */
  readonly isAllExcluded?: boolean;
  /** Of a one-shot run: the file is kept as it is until its service runs. */
  readonly awaitsStart?: boolean;
  /** Of a one-shot run: a rollout holds the file back, at its last good revision. */
  readonly hasGoodRevision?: boolean;
}

/** See `Reason` in render.proto, and the entries in `render/model/reasons/`. */
export interface GradedReason {
  readonly code: string;
  readonly severity?: string | undefined;
  readonly isError?: boolean | undefined;
  readonly caveat?: string | undefined;
  readonly isExpected?: boolean | undefined;
  readonly isOptional?: boolean | undefined;
  readonly errno?: string | undefined;
  readonly rolledBack?: boolean | undefined;
  readonly cause?: { readonly code: string } | undefined;
  readonly program?: string | undefined;
  readonly isList?: boolean | undefined;
  readonly lists?: string | undefined;
  readonly isDelivered?: boolean | undefined;
}

interface Exception {
  /** By default, all. */
  readonly codes?: readonly Code[];
  readonly when: (reason: GradedReason, problem: Graded) => boolean | undefined;
  readonly cells: Partial<Grades>;
}

/** The cells that depend on more than the code. Each exception that applies replaces some cells of the row. */
export const EXCEPTIONS: readonly Exception[] = [
  // A note is no sign of a mistake.
  { when: ({ isExpected }) => isExpected, cells: { gauge: no } },
  // The note is about today's keys, such as a 0 in a condition. A template that has passed must not refuse them.
  // Nor may the mode of an existing file keep the secrets that it reads from being rotated.
  {
    codes: ['TemplateMistake', 'SecretReadable'],
    when: ({ isExpected }) => isExpected,
    cells: { wait: no, change: no, check: no, drain: no, once: no },
  },
  // The disk is full.
  {
    codes: ['WriteFailed', 'StateFailed'],
    when: ({ errno }) => errno === 'ENOSPC' || errno === 'EDQUOT',
    cells: { gauge: CRITICAL },
  },
  // The service has taken the previous file back.
  {
    codes: ['ServiceRejected'],
    when: ({ rolledBack, cause }) => rolledBack && cause?.code !== 'ServiceFailed',
    cells: { gauge: warning },
  },
  // A change has taken the backend down. An application's own outage blocks nothing.
  {
    codes: ['BackendDown'],
    when: ({ isError }) => isError,
    cells: { status: FAILS, wait: FAILS, change: FAILS, drain: strict, once: FAILS },
  },
  // No program is missing: whoever passes --sync-only has asked for it.
  { codes: ['CheckSkipped'], when: ({ program }) => program === undefined, cells: { gauge: no, once: no } },
  // Deleting a single setting only restores its default.
  { codes: ['KeysDeleted'], when: ({ isList, lists }) => !isList && !lists, cells: { gauge: no } },
  // The hook is told of the gap, and catches up by itself.
  { codes: ['HookGap'], when: ({ isDelivered }) => isDelivered, cells: { gauge: no } },
  // The warning is about conf.d, as when a `for_each` skips a key.
  {
    codes: ['ConfigIgnored'],
    when: (_, { subject }) => subject === '',
    cells: { wait: strict, drain: strict },
  },
  // The halt blocks no file yet, only the next change.
  {
    codes: ['RolloutHalted'],
    when: (_, { subject }) => subject === '',
    cells: { wait: strict, drain: strict },
  },
  // The host itself works, so its health check passes.
  {
    codes: ['MemberDown', 'MemberNotStarted', 'BackupFailed'],
    when: (_, { isLocal }) => isLocal,
    cells: { status: no },
  },
  // Members notice a change at different times, so the one that was asked speaks for the cluster.
  { when: (_, { isSecondHand }) => isSecondHand, cells: { status: no } },
  // The file is what its keys say.
  { codes: ['Paused'], when: (_, { isPauseIdle }) => isPauseIdle, cells: { ready: no } },
  // A hook that is about to run makes a host no less ready than one that runs.
  { codes: ['Debouncing'], when: (_, { isOfHook }) => isOfHook, cells: { ready: no } },
  // A container's entrypoint renders the files, and then starts the service.
  { codes: ['NotRunning'], when: (_, { startsCommand }) => startsCommand, cells: { once: no } },
  // The PID file may be that of an earlier container, unless the run has given a file to a service that should be running.
  {
    codes: ['ServiceCrashed'],
    when: (_, { startsCommand, isWritten }) => startsCommand || isWritten === false,
    cells: { once: strict },
  },
  // The run has had no effect. For a wait, that takes the answers of all hosts: see the finding `excluded`.
  { codes: ['NotIncluded'], when: (_, { isAllExcluded }) => isAllExcluded, cells: { once: FAILS } },
  // An earlier run has removed the server.
  { codes: ['LastServerRemoved'], when: (_, { isWritten }) => isWritten === false, cells: { once: strict } },
  // Otherwise the file and the command would wait for each other.
  { when: (_, { startsCommand, awaitsStart }) => startsCommand && awaitsStart, cells: { once: strict } },
  // A host may start with what the other hosts serve.
  { when: (_, { hasGoodRevision }) => hasGoodRevision, cells: { once: strict } },
  // A repair may take several changes. Only a check insists that the file works afterwards.
  { when: (_, { isOld }) => isOld, cells: { change: no } },
  // Only an operator's command ends such a block, and the keys have to be right by then.
  {
    codes: ['Modified', 'SourceBehind', 'SourceChanged', 'SourceCorrupt', 'KeysMissing'],
    when: (_, { isOld }) => isOld,
    cells: { check: no },
  },
  // A renewal must not be held, and a key and its certificate may arrive one after the other.
  { when: (_, { isOfCertificate }) => isOfCertificate, cells: { change: no } },
  // The same goes for what confetd itself finds in them. A check that can't run now is run for the wait that follows.
  {
    codes: [
      'KeyUnusable',
      'CertificateInvalid',
      'CertificateProblem',
      'ServedNameLost',
      'ServedNameUncovered',
      'CheckSkipped',
    ],
    when: (_, { isPredicted }) => isPredicted,
    cells: { change: no },
  },
  // Nothing depends on a hook with `optional = true`.
  {
    when: ({ isOptional }) => isOptional,
    cells: { status: no, ready: no, wait: no, change: no, check: no, drain: no, once: no },
  },
  // For any other hook, `SourceLost` is in the gauge.
  { codes: ['HookWaiting'], when: ({ isOptional }) => isOptional, cells: { gauge: warning } },
];
