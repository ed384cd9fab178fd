// One case for each reason, and for each variant that some surface grades differently.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { exited } from '../../support/reasons.ts';
import type { Balancer, Host, Setup } from './host.ts';
import { isPending, type MemberCode, type Planted, type Reason, type Warning } from './internals.ts';

export type Asker = 'change' | 'drain' | 'wait' | 'one-shot';

export interface Case {
  readonly code: string;
  readonly variant?: string | undefined;
  readonly planted?: Planted;
  /** A case with a setup gets a daemon of its own. */
  readonly setup?: Setup;
  readonly service?: (service: Balancer) => void;
  /** Brings the reason about, after the file has been written once. */
  readonly cause?: (host: Host) => unknown;
  readonly beforeEachChange?: (host: Host) => void;
  /** The value of each change. */
  readonly value?: (change: number) => string;
  /** The questions that the reason can't reach. A pending change only makes a wait go on. */
  readonly skips?: readonly Asker[];
  /** The output of `status` doesn't name the reason. */
  readonly isNotInStatus?: true;
}

const ALL: readonly Asker[] = ['change', 'drain', 'wait', 'one-shot'];
const NO_CHANGE: readonly Asker[] = ['change', 'drain', 'one-shot'];
const DAEMON_ONLY: readonly Asker[] = ['one-shot'];

const detail = 'x';
const keys = ['/web/b'];
const ofService = { service: 'web', detail, output: '' };
const failure = exited(1);
const checkFailed: Reason = { code: 'CheckFailed', ...failure, isLocated: false };

function reason(planted: Reason, variant?: string): Case {
  return { code: planted.code, variant, planted: { reason: planted }, skips: isPending(planted) ? ALL : [] };
}

/** A reason with which the service may not have loaded the file that is in place. */
function unloaded(planted: Reason, variant?: string): Case {
  return { code: planted.code, variant, planted: { reason: planted, isUnloaded: true } };
}

function warning(planted: Warning, variant?: string): Case {
  return { code: planted.code, variant, planted: { warning: planted } };
}

const FILES: readonly Case[] = [
  reason({ code: 'Applying' }),
  reason({ code: 'Debouncing' }),
  reason({ code: 'RateLimited' }),
  reason({ code: 'ReloadLoop', keys }, 'delayed'),
  reason({ code: 'RolloutWait', rollout: 'web', detail }),
  { code: 'Paused', variant: 'keys changed', setup: {}, cause: pause, skips: DAEMON_ONLY },
  { code: 'Paused', variant: 'keys unchanged', setup: {}, cause: pause, skips: NO_CHANGE },
  reason({ code: 'RolloutPaused', rollout: 'web', detail, author: 'a', at: 0 }),
  reason({ code: 'RolloutHalted', rollout: 'web', host: 'b', detail }),
  reason({ code: 'TooFewKeys', count: 0, minimum: 1, keys }),
  reason({ code: 'EmptyOutput' }),
  reason({ code: 'CertificateInvalid', kind: 'order', digest: '' }),
  unloaded({ code: 'Modified', detail }, 'kept'),
  {
    code: 'Modified',
    variant: 'awaits its repair',
    setup: {},
    cause: editByHand,
    skips: NO_CHANGE,
  },
  reason({ code: 'SourceBehind', kind: 'changedWhileStopped' }),
  reason({ code: 'SourceChanged', kind: 'restored' }),
  reason({ code: 'SourceCorrupt' }),
  reason({ code: 'KeysMissing', kind: 'vanished', keys }),
  reason({ code: 'NotPruned', detail }),
  reason({ code: 'GroupBlocked', by: '/other', cause: checkFailed }),
  reason({ code: 'ConfigInvalid', detail }),
  reason({ code: 'TemplateFailed', detail }),
  {
    code: 'TemplateFailed',
    variant: 'last valid version in use',
    setup: {},
    cause(host) {
      writeFileSync(join(host.directory, 'templates/web.tmpl'), '{{');
      return host.confetctl('wait');
    },
    skips: DAEMON_ONLY,
  },
  reason({ code: 'WriteFailed', detail }),
  reason({ code: 'WriteFailed', detail, errno: 'ENOSPC' }, 'disk full'),
  reason({ code: 'StateFailed', detail }),
  reason({ code: 'StateFailed', detail, errno: 'ENOSPC' }, 'disk full'),
  reason({ code: 'UnexpectedError', detail }),
  reason(checkFailed),
  reason({ code: 'VerifyFailed', ...failure, rolledBack: true }, 'rolled back'),
  reason({ code: 'VerifyFailed', ...failure, rolledBack: false }),
  reason({ code: 'ReloadFailed', ...failure, rolledBack: true }, 'rolled back'),
  unloaded({ code: 'ReloadFailed', ...failure, rolledBack: false }),
  unloaded({ code: 'ReloadInterrupted', isRepeated: true }),
  reason({ code: 'KeyUnusable', kind: 'missing' }),
  reason({ code: 'ServiceConflict', ...ofService }),
  reason({ code: 'ServiceUnreachable', ...ofService, rolledBack: true }),
  reason({ code: 'ServiceRejected', ...ofService, rolledBack: true }, 'rolled back'),
  unloaded(
    {
      code: 'ServiceRejected',
      ...ofService,
      rolledBack: true,
      cause: { code: 'ServiceFailed', ...ofService },
    },
    'the previous file too',
  ),
  unloaded({ code: 'ServiceRejected', ...ofService, rolledBack: false }),
  unloaded({ code: 'ServiceFailed', ...ofService }),
  unloaded({ code: 'RestartRequired', ...ofService }),
  unloaded({ code: 'NotInEffect', ...ofService }),
  {
    code: 'ServiceCrashed',
    setup: {},
    service(service) {
      service.reportedHealth = { status: 'crashed', reason: 'it has exited' };
    },
  },
  reason({ code: 'GroupRolledBack', by: '/other', cause: checkFailed }),
];

const WARNINGS: readonly Case[] = [
  warning({ code: 'Unverified', ...ofService }),
  warning({ code: 'NotRunning', ...ofService }),
  warning({ code: 'NotRunning', ...ofService, isExpected: true }, 'expected'),
  warning({ code: 'NotIncluded', ...ofService }),
  warning({ code: 'StartWouldFail', ...ofService, ...failure }),
  warning({ code: 'LastServerRemoved', ...ofService }),
  warning({ code: 'ServiceWarning', ...ofService, since: 1 }),
  {
    code: 'ServerNotUp',
    setup: {},
    service(service) {
      service.loadBalancer.readiness = async () => ({ state: 'unobservable', detail });
    },
    isNotInStatus: true,
  },
  warning({ code: 'BackendDown', ...ofService }),
  warning({ code: 'BackendDown', ...ofService, isError: true }, 'by a change'),
  warning({ code: 'CheckSkipped', program: 'web' }, 'not installed'),
  warning({ code: 'CheckSkipped', program: 'web', isExpected: true }, 'expected'),
  warning({ code: 'CheckSkipped' }, '--sync-only'),
  warning({ code: 'CheckBlind', detail }),
  warning({ code: 'ConfigIgnored', detail }),
  warning({ code: 'KeysSkipped', keys, detail }, 'of another change'),
  {
    code: 'KeysSkipped',
    variant: 'of this change',
    setup: {
      files: { 'templates/web.tmpl': '{{range validGets "/web/*" "ip:port"}}{{.Value}}{{end}}\n' },
    },
    cause: (host) => host.confetctl('put', '/web/b', '10.0.2.1:80', '--wait'),
    value: (change) => `invalid-${change}`,
  },
  warning({ code: 'ListInvalid', list: '/web/*', count: 1 }),
  warning({ code: 'KeysDeleted', keys, isList: true }, 'a list'),
  warning({ code: 'KeysDeleted', keys }, 'a single key'),
  warning({ code: 'KeysRetained', keys, count: 1 }),
  warning({ code: 'TemplateMistake', detail }),
  warning({ code: 'TemplateMistake', detail, isExpected: true }, 'expected'),
  warning({ code: 'KeyMisspelled', key: '/web/b', intended: '/web/c' }),
  warning({ code: 'KeysIgnored', detail }),
  warning({ code: 'ValuesConverted', keys }),
  warning({ code: 'SecretReadable' }),
  warning({ code: 'LookupUnanswered', detail }),
  warning({ code: 'Nondeterministic', src: 'web.tmpl', clock: 'datetime' }),
  { ...warning({ code: 'EditOverwritten', path: '/copy' }, 'by an earlier change'), skips: DAEMON_ONLY },
  {
    code: 'EditOverwritten',
    variant: 'by this change',
    setup: {},
    beforeEachChange: editByHand,
    skips: DAEMON_ONLY,
  },
  warning({ code: 'OtherWriter' }),
  warning({ code: 'CertificateProblem', kind: 'order' }),
  warning({ code: 'CertificateNamesLost', count: 1, detail }),
  warning({ code: 'ServedNameLost', detail }),
  warning({ code: 'ServedNameUncovered', detail }),
  warning({ code: 'CertificateShadowed', service: 'web', host: 'shop', other: '/other' }),
  warning({ code: 'ReloadLoop', keys }, 'between its delays'),
];

function withHook(settings: string): Setup {
  return { files: { 'conf.d/notify.toml': `[[hook]]\nkeys = ["/web"]\n${settings}\n` } };
}

const WORKING_HOOK = withHook('command = "true"');

function hook(code: string, variant: string | undefined, plant: NonNullable<Planted['hook']>): Case {
  return { code, variant, setup: WORKING_HOOK, planted: { hook: plant }, skips: DAEMON_ONLY };
}

function pendingHook(code: string, state: ReturnType<NonNullable<Planted['hook']>>['state']): Case {
  return { ...hook(code, undefined, (report) => ({ ...report, state })), skips: ALL };
}

const HOOKS: readonly Case[] = [
  pendingHook('HookRunning', { is: 'Running' }),
  pendingHook('HookWaiting', { is: 'Starting' }),
  pendingHook('Debouncing', { is: 'Debouncing' }),
  pendingHook('HookAwaitsFiles', { is: 'AwaitingFiles' }),
  pendingHook('HookAwaitsHosts', {
    is: 'AwaitingHosts',
    awaited: { names: ['b'], count: 1, isStuck: false },
  }),
  { ...pendingHook('HookLoop', { is: 'Looping' }), variant: 'delayed' },
  hook('HookLoop', 'between its delays', (report) => ({ ...report, loopKey: '/web/a' })),
  hook('HookGap', undefined, (report) => ({ ...report, skippedGap: { cause: 'compacted', revision: 1 } })),
  hook('HookGap', 'told to the hook', ({ lastRun, ...report }) => ({
    ...report,
    lastRun: lastRun && { ...lastRun, gap: { cause: 'compacted', revision: 1 } },
  })),
  hook('HookValueOmitted', undefined, ({ lastRun, ...report }) => ({
    ...report,
    lastRun: lastRun && { ...lastRun, result: { ...lastRun.result, omitted: '/web/a' } },
  })),
  { code: 'Paused', variant: 'keys changed', setup: WORKING_HOOK, cause: pauseHook, skips: DAEMON_ONLY },
  { code: 'Paused', variant: 'keys unchanged', setup: WORKING_HOOK, cause: pauseHook, skips: NO_CHANGE },
  {
    code: 'HookHeld',
    variant: 'by a paused file',
    setup: withHook('command = "true"\nafter_files = true'),
    cause: pause,
    skips: DAEMON_ONLY,
  },
  { code: 'HookFailed', setup: withHook('command = "false"'), skips: DAEMON_ONLY },
  { code: 'HookRefused', setup: withHook('url = "http://127.0.0.1:1/"'), skips: DAEMON_ONLY },
];

const FOLLOWERS = '/_confetd/followers/list/';

async function followList(host: Host): Promise<void> {
  const listSync = { by: 'a@b', prefix: '/list/', prunes: false };
  await host.confetctl('put', `${FOLLOWERS}followed`, JSON.stringify(listSync));
}

const HOST: readonly Case[] = [
  {
    code: 'ConfigInvalid',
    variant: 'another file of conf.d',
    setup: { files: { 'conf.d/other.toml': '[' } },
  },
  { code: 'HostWarning', planted: { hostWarning: detail }, skips: DAEMON_ONLY },
  {
    code: '',
    variant: 'a warning about conf.d',
    setup: { settings: `owner = "root"\nuid = ${process.getuid?.()}` },
  },
  { code: 'SourceLost', setup: {}, cause: ({ daemon }) => daemon.loseSource(), skips: ALL },
  { code: 'ListSyncGone', setup: {}, cause: followList, skips: DAEMON_ONLY },
  {
    code: 'ListSyncFailing',
    setup: {},
    async cause(host) {
      const [, lease = ''] = (await host.confetctl('lease', 'grant', '600')).stdout.split(' ');
      await host.confetctl('put', `${FOLLOWERS}process-1`, '{"by":"a@b"}', `--lease=${lease}`);
      await followList(host);
    },
    skips: DAEMON_ONLY,
  },
  {
    code: 'RolloutHalted',
    variant: 'no file waits',
    setup: { settings: 'rollout = { parallel = 1 }' },
    planted: { isRolloutHalted: true },
    skips: NO_CHANGE,
  },
  {
    code: 'RendererDown',
    setup: {},
    cause: ({ daemon }) => daemon.stopRenderer(),
    skips: ALL,
    isNotInStatus: true,
  },
];

/** No wait asks the member for its problems. */
const MEMBER: readonly Case[] = (
  [
    'NoLeader',
    'MemberDown',
    'MemberNotStarted',
    'SecondCluster',
    'StoreFull',
    'StoreNearlyFull',
    'StoreCorrupt',
    'MemberDiskFull',
    'MemberStalled',
    'BackupFailed',
    'BackupOverdue',
    'TlsCertificateExpires',
    'TlsCertificateExpired',
    'TlsFilesUnusable',
  ] satisfies MemberCode[]
).map((code) => ({ code, planted: { member: code }, skips: ALL }));

function editByHand({ directory }: Host): void {
  writeFileSync(join(directory, 'web.conf'), 'edited\n');
}

function pause(host: Host): Promise<unknown> {
  return host.confetctl('pause', join(host.directory, 'web.conf'));
}

function pauseHook(host: Host): Promise<unknown> {
  return host.confetctl('pause', 'notify#1');
}

export const CASES: Readonly<Record<string, readonly Case[]>> = {
  'No problem': [{ code: '' }],
  "A file's reason": FILES,
  "A file's warning": WARNINGS,
  'A hook': HOOKS,
  'The host': HOST,
  'The member': MEMBER,
};
