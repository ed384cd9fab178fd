// A check has to see what the service sees: see docs/decisions/0026-checks-run-as-the-service.md.
import { ConfetdError, messageOf, systemCode } from '../../lib/index.ts';
import { type Credentials, dropPrivileges } from '../../lib/subprocess/index.ts';
import type { OperatingSystem, ProcessStart, User } from '../os/operating-system.ts';
import type { CheckContext, ServiceSpec } from '../types.ts';
import { expandCommandLine, selectArguments } from './arguments.ts';
import { parseAssignments, parseEnvironmentFile } from './environment-file.ts';
import type { UnitSettings } from './unit-settings.ts';

/** The `check_user` that stands for the account with which the service is started. */
export const UNIT_USER = 'unit';
/** The `check_user` that stands for the account of its workers: see `Driver.workerUser`. */
export const WORKER_USER = 'workers';

const MAX_ENVIRONMENT_FILE_BYTES = 64 * 1024;
/** Stands in for a user that exists only while its unit runs. */
const NOBODY: User = { name: 'nobody', uid: 65_534, gid: 65_534, groups: [], home: '/' };
/** The capabilities that decide whether a check can read a file or bind a port. */
const CHECK_CAPABILITIES: readonly string[] = ['dac_override', 'dac_read_search', 'net_bind_service'];
/** What a process has inherited from its supervisor or its predecessor. With these, a check would act as the service. */
const PROCESS_STATE =
  /^(?:NOTIFY_SOCKET|LISTEN_(?:PID|FDS|FDNAMES)|WATCHDOG_(?:PID|USEC)|JOURNAL_STREAM|NGINX|CONFETD_\w+|HAPROXY_(?:MWORKER\w*|PROCESSES|(?:MASTER_)?CLI|CFGFILES|STARTUP_VERSION|STARTUPLOGS_FD|LOAD_SUCCESS))$/;
/** Variables that are no secret: those that every login has, and the host name. */
const ORDINARY =
  /^(?:HOME|USER|LOGNAME|SHELL|PATH|PWD|OLDPWD|LANG|LC_\w+|TERM|TZ|HOSTNAME|HAPROXY_LOCALPEER|_)$/;

type CheckVariables = Readonly<Record<string, string>>;

/** Fails with `config` if the unit lacks an account or an environment file, so that it couldn't be started. */
export async function contextOfUnit(
  spec: ServiceSpec,
  checkUser: string,
  unit: UnitSettings,
  os: OperatingSystem,
): Promise<CheckContext> {
  const { ownUid } = os.accounts;
  const account = await (checkUser === UNIT_USER ? accountOfUnit(unit, os) : namedAccount(checkUser, os));
  const uid = account?.user.uid ?? ownUid;
  const login = await loginVariables(account?.user, os);
  const base = { credentials: account?.credentials, inheritsVariables: false };
  const unitUser = unit.user === undefined ? undefined : ((await os.accounts.user(unit.user)) ?? NOBODY);
  const secrets = await readEnvironmentFiles(unit, uid, os);
  // Root has written these settings for a program without privileges: they may name files of that account.
  if (uid === 0 && (unitUser?.uid ?? 0) !== 0)
    return { ...base, variables: login, secrets: {}, directory: '/', args: [] };

  const variables = Object.fromEntries(
    Object.entries({ ...login, ...unit.variables, ...secrets }).filter(
      ([name, value]) => !unit.unsetVariables.some((unset) => unset === name || unset === `${name}=${value}`),
    ),
  );
  const directory = unit.directory === '~' ? (unitUser?.home ?? '/root') : unit.directory;
  const args = selectArguments(
    spec.checkArgs ?? [],
    expandCommandLine(unit.commandLine, variables),
    directory,
  );
  return { ...base, variables, secrets, directory, args };
}

/** For a service without a unit. `start` is undefined if it isn't running, or if its process can't be examined. */
export async function contextOfProcess(
  spec: ServiceSpec,
  checkUser: string,
  start: ProcessStart | undefined,
  os: OperatingSystem,
): Promise<CheckContext> {
  const account = await (checkUser === UNIT_USER ? accountOfProcess(start, os) : namedAccount(checkUser, os));
  const credentials = account?.credentials;
  const login = await loginVariables(account?.user, os);
  // confetd's own variables may contain the passwords of its backends.
  const inheritsVariables = credentials === undefined;
  if (start === undefined || !isTrusted(start, credentials, os)) {
    const options = spec.expectedOptions ?? { args: [] };
    return {
      credentials,
      inheritsVariables,
      variables: login,
      secrets: {},
      directory: undefined,
      ...options,
    };
  }

  const inherited = Object.entries(parseAssignments(start.environment)).filter(
    ([name]) => !PROCESS_STATE.test(name),
  );
  return {
    credentials,
    inheritsVariables,
    variables: {
      ...login,
      ...Object.fromEntries(inherited),
      ...(start.uid !== credentials?.uid && credentials && login),
    },
    secrets: secretsOfProcess(start),
    // A daemon changes to the root directory after it has read its files.
    directory: start.directory === '/' ? undefined : start.directory,
    args: selectArguments(spec.checkArgs ?? [], start.commandLine, start.directory),
  };
}

/** A process can rewrite its variables and its arguments, so they count only for a command with no more privileges. */
export function isTrusted(
  { uid }: ProcessStart,
  credentials: Credentials | undefined,
  os: OperatingSystem,
): boolean {
  return [0, os.accounts.ownUid, credentials?.uid].includes(uid);
}

/**
 * For a command that needs confetd's account, as for the journal, but must not parse the service's files with it. It gets
 * the words that run a program with the account of `check`, and no variable that the program could leak or has chosen.
 */
export function privilegedContext(check: CheckContext): CheckContext {
  if (check.credentials === undefined) return check;
  const variables = { CONFETD_AS_SERVICE: dropPrivileges(check.credentials).join(' ') };
  return {
    credentials: undefined,
    inheritsVariables: false,
    variables,
    secrets: {},
    directory: '/',
    args: [],
  };
}

/** The variables of a process whose values must not be shown: see `hideSecrets`. */
export function secretsOfProcess({ environment }: Pick<ProcessStart, 'environment'>): CheckVariables {
  return Object.fromEntries(
    Object.entries(parseAssignments(environment)).filter(
      ([name]) => !PROCESS_STATE.test(name) && !ORDINARY.test(name),
    ),
  );
}

/** Another account than confetd's own. Only root can run a check with one. */
interface Account {
  readonly user: User;
  readonly credentials: Credentials;
}

/** `account` is `USER`, or `USER:GROUP` for another group than the user's own. */
export async function namedAccount(account: string, os: OperatingSystem): Promise<Account | undefined> {
  if (os.accounts.ownUid !== 0) return undefined;
  const [name = '', group] = account.split(':');
  const user = await os.accounts.user(name);
  if (user === undefined)
    throw new ConfetdError(
      'config',
      `the check has to run as the user ${name}, who doesn't exist: create the user, or correct the service's settings`,
    );
  const { uid } = user;
  const gid = (group === undefined ? undefined : await os.accounts.group(group)) ?? user.gid;
  const groups = user.groups.map((id) => (id === user.gid ? gid : id));
  return uid === 0 ? undefined : { user, credentials: { uid, gid, groups, capabilities: [] } };
}

async function accountOfUnit(
  unit: UnitSettings,
  { accounts }: OperatingSystem,
): Promise<Account | undefined> {
  if (accounts.ownUid !== 0 || unit.user === undefined) return undefined;
  const missing = (what: string): never => {
    throw new ConfetdError(
      'config',
      `${unit.name} runs with the ${what}, which doesn't exist: create it, or correct the unit`,
    );
  };
  const user =
    (await accounts.user(unit.user)) ?? (unit.hasDynamicUser ? NOBODY : missing(`user ${unit.user}`));
  if (user.uid === 0) return undefined;
  const findGroup = async (name: string): Promise<number> =>
    (await accounts.group(name)) ?? (unit.hasDynamicUser ? NOBODY.gid : missing(`group ${name}`));
  const gid = unit.group === undefined ? user.gid : await findGroup(unit.group);
  const supplementary = await Promise.all(unit.supplementaryGroups.map(findGroup));
  const groups = [...new Set([gid, ...user.groups.filter((id) => id !== user.gid), ...supplementary])];
  const capabilities = unit.capabilities.filter((name) => CHECK_CAPABILITIES.includes(name));
  return { user, credentials: { uid: user.uid, gid, groups, capabilities } };
}

/** A process that has dropped its privileges may have read its files as root. */
async function accountOfProcess(
  start: ProcessStart | undefined,
  { accounts }: OperatingSystem,
): Promise<Account | undefined> {
  if (accounts.ownUid !== 0 || start === undefined || start.uid === 0 || start.hasChangedUser)
    return undefined;
  const { uid, gid, groups } = start;
  const user = (await accounts.user(String(uid))) ?? { ...NOBODY, name: String(uid), uid, gid };
  // The process may have this capability, and checks such as nginx's bind the ports.
  return {
    user,
    credentials: { uid, gid, groups, capabilities: start.mayBindLowPorts ? ['net_bind_service'] : [] },
  };
}

/** Without HOME, a program such as Caddy keeps its data in the working directory. */
async function loginVariables(
  other: User | undefined,
  { accounts }: OperatingSystem,
): Promise<CheckVariables> {
  const user = other ?? (await accounts.user(String(accounts.ownUid)));
  return user === undefined ? {} : { HOME: user.home, USER: user.name, LOGNAME: user.name };
}

/** Leaves out the files that belong to another account than root and `uid`, the user of the check. */
async function readEnvironmentFiles(
  unit: UnitSettings,
  uid: number,
  os: OperatingSystem,
): Promise<CheckVariables> {
  const variables: Record<string, string> = {};
  for (const { path: pattern, isOptional } of unit.environmentFiles) {
    const failure = (problem: string) =>
      new ConfetdError('config', `${unit.name} needs the environment file ${pattern}, ${problem}`);
    const missing = () => failure("which doesn't exist: create it, or write EnvironmentFile=-… in the unit");
    const paths = await os.files.expand(pattern);
    if (paths.length === 0 && !isOptional) throw missing();
    for (const path of paths) {
      const file = await os.files.read(path, MAX_ENVIRONMENT_FILE_BYTES).catch((error: unknown) => {
        // systemd reads it as root.
        if (isOptional || (systemCode(error) === 'EACCES' && os.accounts.ownUid !== 0))
          return 'skipped' as const;
        throw failure(`which can't be read: ${messageOf(error)}`);
      });
      if (file === undefined && !isOptional) throw missing();
      if (typeof file === 'object' && (file.untrustedUid ?? uid) === uid)
        Object.assign(variables, parseEnvironmentFile(file.text));
    }
  }
  return variables;
}
