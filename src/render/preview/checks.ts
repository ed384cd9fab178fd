import { messageOf } from '../../lib/index.ts';
import { type CommandResult, describeExit } from '../../lib/subprocess/index.ts';
import { hasPrivateKey, withoutVolatile } from '../../lib/text/index.ts';
import { inRole, type Resource, withUsedRole } from '../confdir/index.ts';
import { type Redact, sharingGroups, unredacted } from '../desired/index.ts';
import { tryReadDestination } from '../disk/index.ts';
import { describeReason, type Reason } from '../model/index.ts';
import {
  type CheckResult,
  checkFailure,
  firstPosition,
  isParse,
  lastLines,
  MAX_CHECK_LINES,
  missingProgram,
  notInstalled,
  type PlannedCheck,
  planProposal,
} from '../reconcile/index.ts';
import type { RenderDeps } from '../wiring.ts';
import { findPossibleCauses, locatedIn } from './causes.ts';
import type { FileContent, PreviewFile } from './dry-run.ts';
import { findNewWarnings, type PassedCheck } from './new-warnings.ts';
import type { Sandbox, SandboxCommand, SandboxFile, SandboxResult } from './sandbox/types.ts';

/** A file as it would be; without content, it would be removed. */
export type ProposedFile = Pick<PreviewFile, 'resource' | 'content' | 'isSensitive'>;

/** A file that a change leaves as it is on disk. */
export type UntouchedFile = Omit<ProposedFile, 'content'>;

export interface CheckRequest {
  /** All files that the commands see instead of those on the host. */
  readonly files: readonly ProposedFile[];
  /** The same before the change. A warning that the service has with these isn't new. */
  readonly previous: readonly ProposedFile[];
  /** Saves the search for new warnings. */
  readonly ignoresWarnings?: boolean;
  /** The other files of the same services. */
  readonly untouched?: readonly UntouchedFile[];
  /** Selects the files whose commands are run. */
  readonly isChecked: (file: ProposedFile) => boolean;
  /** Further files that no output may quote. */
  readonly secret: readonly Resource[];
  readonly redact: Redact;
  /** Leaves a file unchecked, instead of failed, if its check's program isn't installed, as with --skip-missing-programs. */
  readonly skipsMissingPrograms: boolean;
  readonly revision: number;
}

/** The destinations of the files whose lines and settings may be shown. */
export function publicDests({
  files,
  untouched = [],
  secret,
}: Pick<CheckRequest, 'files' | 'untouched' | 'secret'>): ReadonlySet<string> {
  const dests = new Set(secret.map(({ dest }) => dest));
  const names = new Set(secret.map(({ name }) => name));
  // A `for_each` stands for the files of its items on the disk. The proposed files are made of keys that the caller may read.
  const others = untouched.filter(({ resource: { name, item } }) => !names.has(item?.of ?? name));
  return new Set(
    [...files, ...others].flatMap(({ resource: { dest }, isSensitive }) =>
      isSensitive || dests.has(dest) ? [] : dest,
    ),
  );
}

type CheckDeps = { readonly sandbox: Sandbox } & Pick<RenderDeps, 'accounts' | 'files' | 'services'>;

/**
 * Runs `check_cmd` and `verify_cmd` in a sandbox. Returns a result for each destination that has such a command.
 * Files that have failed the same command share one result.
 */
export async function checkFiles(
  deps: CheckDeps,
  request: CheckRequest,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, CheckResult>> {
  const checks = await runChecks(deps, request, signal);
  // Finding the roles takes a read of the whole configuration, so only a file that nginx's check hasn't read pays for it.
  const unread = request.files.filter(({ resource }) => {
    const check = checks.get(resource.dest);
    return check?.result === 'unchecked' && check.why === 'notIncluded';
  });
  const roles = await findUsedRoles(unread, request.files, deps.services);
  if (roles.size === 0) return checks;
  const files = request.files.map((file) => ({
    ...file,
    resource: withUsedRole(file.resource, roles.get(file.resource.dest)),
  }));
  const isChecked = (file: ProposedFile): boolean => roles.has(file.resource.dest) && request.isChecked(file);
  return new Map([...checks, ...(await runChecks(deps, { ...request, files, isChecked }, signal))]);
}

/** Returns the `FileUses.roles` of the services of the `wanted` files, if those had `all` proposed files. */
async function findUsedRoles(
  wanted: readonly ProposedFile[],
  all: readonly ProposedFile[],
  services: RenderDeps['services'],
): Promise<ReadonlyMap<string, string>> {
  const roles = new Map<string, string>();
  for (const spec of new Map(wanted.map(({ resource: { service } }) => [service?.id, service])).values()) {
    if (spec === undefined) continue;
    const files = all
      .filter(({ resource }) => resource.service?.id === spec.id)
      .map(({ resource, content }) => ({
        dest: resource.dest,
        role: inRole(resource, [content]).role,
        before: content,
        after: content,
      }));
    for (const [dest, role] of (await services(spec).configuration?.findUses(files))?.roles ?? [])
      roles.set(dest, role);
  }
  return roles;
}

async function runChecks(
  deps: CheckDeps,
  request: CheckRequest,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, CheckResult>> {
  const { sandbox, accounts, services } = deps;
  const { files, untouched = [], isChecked, revision } = request;
  const run = async (placed: readonly ProposedFile[], commands: readonly SandboxCommand[]) =>
    sandbox(await withOwners(placed, accounts), commands, signal, async () =>
      withOwners(await readFromDisk(without(untouched, placed), deps.files), accounts),
    );
  const checks = new Map<string, CheckResult>();
  const planned = planProposal(
    files.filter(isChecked).map((file) => ({ ...file, resource: inRole(file.resource, [file.content]) })),
    revision,
  );
  if (planned.length === 0) return checks;
  const commands = await Array.fromAsync(planned, (command) => withContext(command, services));
  const runnable = commands.filter((command) => 'command' in command);
  const ran = runnable.length === 0 ? [] : await run(files, runnable);
  let next = 0;
  const results = commands.map((command) => ('command' in command ? ran[next++] : command));
  const secrets = secretsOf(request);
  const redactorOf = redactors(request);
  const shown = publicDests(request);
  let repeats = 0;
  const repeat = async (command: SandboxCommand, emptied: readonly ProposedFile[]) =>
    ++repeats > MAX_REPEATS ? undefined : (await run(emptied, [command]))[0];
  const passed: PassedCheck[] = [];
  for (const [index, command] of planned.entries()) {
    const result = results[index] ?? { type: 'unfinished', reason: 'it has no result' };
    const prepared = commands[index];
    const redact = redactorOf(command.files);
    const repeated =
      redact !== unredacted && prepared !== undefined && 'command' in prepared
        ? await repeatWithoutSecrets(result, request, secrets, (emptied) => repeat(prepared, emptied))
        : undefined;
    const check = checkResultOf(command, repeated ?? result, repeated ? unredacted : redact, shown, request);
    if (result.type === 'ran' && result.ok && prepared !== undefined && 'command' in prepared)
      passed.push({ command: prepared, files: command.files, output: result.output });
    const unread = new Set(result.type === 'ran' && result.ok ? result.unread : []);
    for (const { resource } of command.files) {
      const { dest, service } = resource;
      const isNginx = service?.driver === 'nginx' && isParse(command.command, service);
      // Without having read the file, a command that succeeds says nothing about it.
      const earlier = checks.get(dest) ?? (isNginx ? NOT_INCLUDED : UNREAD);
      checks.set(dest, unread.has(dest) || rank(earlier) > rank(check) ? earlier : check);
    }
  }
  if (request.ignoresWarnings) return checks;
  const runBefore = (again: readonly SandboxCommand[]) => run(request.previous, again);
  for (const { resource, text } of await findNewWarnings(passed, services, runBefore)) {
    const check = checks.get(resource.dest);
    if (check?.result !== 'passed') continue;
    const { dest } = resource;
    const content = files.find((file) => file.resource.dest === dest)?.content;
    const position = firstPosition(text, [{ path: dest, dest, content, isPublic: shown.has(dest) }]);
    const output = redactorOf([{ resource, content }])(text, position);
    const warning = {
      code: 'ServiceWarning',
      service: resource.service?.name ?? '',
      output,
      since: 0,
    } as const;
    const warnings = [check.warnings ?? [], describeReason(warning, dest)].flat().join('\n');
    checks.set(dest, { result: 'passed', warnings });
  }
  return checks;
}

function secretsOf({ files, secret }: CheckRequest): readonly Resource[] {
  return [...secret, ...files.filter(({ isSensitive }) => isSensitive).map(({ resource }) => resource)];
}

/** Returns a function that chooses the redaction for a text about some files, which may quote any file of their service. */
export function redactors(request: CheckRequest): (examined: readonly FileContent[]) => Redact {
  const secretGroups = new Set(secretsOf(request).flatMap(sharingGroups));
  return (examined) =>
    examined.some(({ resource }) => sharingGroups(resource).some((group) => secretGroups.has(group)))
      ? request.redact
      : unredacted;
}

/** The `files` whose destinations aren't among the `excluded`. */
export function without<File extends UntouchedFile>(
  files: readonly File[],
  excluded: readonly UntouchedFile[],
): readonly File[] {
  const dests = new Set(excluded.map(({ resource }) => resource.dest));
  return files.filter(({ resource }) => !dests.has(resource.dest));
}

/** Leaves out the files that are missing or unreadable. */
async function readFromDisk(
  files: readonly UntouchedFile[],
  disk: RenderDeps['files'],
): Promise<readonly ProposedFile[]> {
  const found: ProposedFile[] = [];
  for (const file of files) {
    const content = (await tryReadDestination(file.resource.dest, disk))?.content;
    if (content !== undefined) found.push({ ...file, content });
  }
  return found;
}

/** Each repetition takes a sandbox of its own, so the output of further failures stays redacted. */
const MAX_REPEATS = 3;

/**
 * Repeats a command that has found an error in a file without secrets, this time with all secret files empty. Returns that
 * result if it is the same. Its output needs no redaction, because the command had no secret to quote.
 */
async function repeatWithoutSecrets(
  result: SandboxResult,
  { files, untouched = [] }: CheckRequest,
  secrets: readonly Resource[],
  run: (files: readonly ProposedFile[]) => Promise<SandboxResult | undefined>,
): Promise<SandboxResult | undefined> {
  // A `for_each` stands for files whose paths are unknown, so they can't be emptied.
  if (result.type !== 'ran' || result.ok || secrets.some(({ forEach }) => forEach !== undefined))
    return undefined;
  const emptied = new Map(
    secrets.map((resource) => [resource.dest, { resource, content: Buffer.alloc(0), isSensitive: true }]),
  );
  const isPublic = ({ resource }: UntouchedFile) => !emptied.has(resource.dest);
  const others = files.filter(isPublic);
  if (result.isOnCopies || locatedIn([...others, ...untouched.filter(isPublic)], result.output) === undefined)
    return undefined;
  const repeated = await run([...others, ...emptied.values()]);
  if (repeated?.type !== 'ran' || repeated.ok || repeated.isOnCopies) return undefined;
  return withoutVolatile(repeated.output) === withoutVolatile(result.output) ? repeated : undefined;
}

const UNREAD: CheckResult = {
  result: 'unchecked',
  why: 'unread',
  detail: 'its check has succeeded without reading it',
};
const NOT_INCLUDED: CheckResult = {
  result: 'unchecked',
  why: 'notIncluded',
  detail:
    "nginx doesn't include it on this machine. If it is configuration, add an include, or a link in sites-enabled",
};

/** Of the results of a file's commands, the one with the highest rank counts. */
function rank(check: CheckResult): number {
  if (check.result === 'unchecked' && (check.why === 'unread' || check.why === 'notIncluded')) return 0;
  return { passed: 1, unchecked: 2, failed: 3 }[check.result];
}

/** Returns a result in place of a command whose account or variables can't be found: it must not run as root instead. */
async function withContext(
  { kind, command, inputs, resource: { service }, user, timeoutMs, revision }: PlannedCheck<FileContent>,
  services: RenderDeps['services'],
): Promise<SandboxCommand | SandboxResult> {
  const dests = inputs.map((file) => file.resource.dest);
  try {
    const context =
      service && user !== undefined ? await services(service).configuration?.checkContext(user) : undefined;
    return { kind, command, dests, revision, timeoutMs, ...(context && { context }) };
  } catch (error) {
    return { type: 'skipped', reason: messageOf(error) };
  }
}

/** An owner that this host doesn't know is left out: a CI runner needn't have the accounts of the services. */
export async function withOwners(
  files: readonly ProposedFile[],
  accounts: RenderDeps['accounts'],
): Promise<readonly SandboxFile[]> {
  const owned: SandboxFile[] = [];
  for (const { resource, content, isSensitive } of files) {
    const { dest, mode, owner, group } = resource;
    const uid = resource.uid ?? (owner === undefined ? undefined : await accounts.user(owner));
    const gid = resource.gid ?? (group === undefined ? undefined : await accounts.group(group));
    const isPrivate =
      resource.isRevealed === true && (mode === undefined ? hasPrivateKey(content) : (mode & 0o004) === 0);
    owned.push({ dest, content, mode, uid, gid, isSensitive: isSensitive || isPrivate });
  }
  return owned;
}

function checkResultOf(
  command: PlannedCheck<FileContent>,
  result: SandboxResult,
  redact: Redact,
  shown: ReadonlySet<string>,
  { files, skipsMissingPrograms }: CheckRequest,
): CheckResult {
  const { dest } = command.resource;
  if (result.type === 'unfinished') {
    const exit = { type: 'cancelled' } as const;
    return {
      result: 'failed',
      dest,
      reason: { code: 'CheckFailed', exit, output: result.reason, isLocated: false },
    };
  }
  const why = result.type !== 'ran' && result.lacksSandbox ? 'noSandbox' : 'skipped';
  if (result.type === 'skipped') return { result: 'unchecked', why, detail: result.reason };
  if (result.ok) return { result: 'passed' };
  if (result.type === 'denied') {
    const detail = `its check found no error before it needed privileges: ${redact(lastLines(result.output))}`;
    return { result: 'unchecked', why, detail };
  }
  const program = missingProgram(result.exit, result.output);
  if (program !== undefined && skipsMissingPrograms) return notInstalled(redact(program));
  return {
    result: 'failed',
    dest,
    reason: failureOf(command, result, redact, shown),
    causes: findPossibleCauses(command, files, result.output),
    missingProgram: program !== undefined,
  };
}

function failureOf(
  { kind, files }: PlannedCheck<FileContent>,
  result: CommandResult,
  redact: Redact,
  shown: ReadonlySet<string>,
): Reason {
  const examined = files.map(({ resource: { dest }, content = Buffer.alloc(0) }) => ({
    path: dest,
    dest,
    content,
    isPublic: shown.has(dest),
  }));
  const [first] = examined;
  if (kind === 'check' && first !== undefined)
    return checkFailure(result, first, files[0]?.resource.mainFileHint, redact);
  const output = redact(lastLines(result.output, MAX_CHECK_LINES), firstPosition(result.output, examined));
  return { code: 'VerifyFailed', exit: result.exit, output, rolledBack: false };
}

/** Why a file hasn't passed. Unlike the daemon's text, that of a failed `verify_cmd` doesn't mention a rollback. */
export function describeCheck(check: Exclude<CheckResult, { result: 'passed' }>): string {
  if (check.result === 'unchecked') return check.detail;
  const { reason, dest } = check;
  if (reason.code !== 'VerifyFailed') return describeReason(reason, dest);
  return `verify failed: ${describeExit(reason.exit)}${reason.output && `: ${reason.output}`}`;
}
