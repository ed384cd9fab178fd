import { ConfetdError } from '../../lib/index.ts';
import { describeExit } from '../../lib/subprocess/index.ts';
import type { OperatingSystem } from '../os/operating-system.ts';
import { parseAssignments } from './environment-file.ts';

const SYSTEMCTL_TIMEOUT_MS = 5_000;
export const SETTINGS_PROPERTIES =
  'LoadState,PIDFile,User,Group,SupplementaryGroups,DynamicUser,AmbientCapabilities,Environment,EnvironmentFiles,UnsetEnvironment,WorkingDirectory,ExecStart,ExecReload,ExecReloadPost,FragmentPath,DropInPaths';
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };

/** How systemd starts a unit, with its drop-ins applied and specifiers such as `%i` replaced. */
export interface UnitSettings {
  readonly name: string;
  readonly pidFile: string | undefined;
  /** Names or numbers. */
  readonly user: string | undefined;
  readonly group: string | undefined;
  readonly supplementaryGroups: readonly string[];
  /** Whether the user exists only while the unit runs. */
  readonly hasDynamicUser: boolean;
  /** Such as `net_bind_service`. */
  readonly capabilities: readonly string[];
  readonly variables: Readonly<Record<string, string>>;
  readonly environmentFiles: readonly { readonly path: string; readonly isOptional: boolean }[];
  readonly unsetVariables: readonly string[];
  /** `~` is the user's home directory. */
  readonly directory: string;
  /** The words of `ExecStart=`, joined by spaces. Variables aren't expanded yet. */
  readonly commandLine: string;
  /** The same for each `ExecReload=`. */
  readonly reloadCommands: readonly string[];
  /** Whether it has `ExecReloadPost=`, which systemd knows from version 259 on. */
  readonly hasStepsAfterReload: boolean;
  /** The unit file. */
  readonly path: string;
  readonly dropInPaths: readonly string[];
}

/**
 * Resolves with undefined if there is no such unit, or if it can't be started, as when it is masked. If systemd doesn't
 * respond, root gets the error `config`, because it would otherwise run the service's commands with its own account.
 */
export async function readUnitSettings(name: string, os: OperatingSystem): Promise<UnitSettings | undefined> {
  const { ok, exit, output } = await os.run(
    ['systemctl', 'show', `--property=${SETTINGS_PROPERTIES}`, '--', name],
    {
      timeoutMs: SYSTEMCTL_TIMEOUT_MS,
    },
  );
  if (!ok && os.accounts.ownUid === 0)
    throw new ConfetdError(
      'config',
      `the account and the variables of ${name} aren't known, because systemctl show has failed (${describeExit(exit)}): check that systemd responds`,
    );
  const lines = output.split('\n');
  const all = (property: string): readonly string[] =>
    lines.filter((line) => line.startsWith(`${property}=`)).map((line) => line.slice(property.length + 1));
  const one = (property: string): string => all(property)[0] ?? '';
  if (!ok || one('LoadState') !== 'loaded') return undefined;
  return {
    name,
    pidFile: one('PIDFile') || undefined,
    user: one('User') || undefined,
    group: one('Group') || undefined,
    supplementaryGroups: splitWords(one('SupplementaryGroups')),
    hasDynamicUser: one('DynamicUser') === 'yes',
    capabilities: splitWords(one('AmbientCapabilities')).map((word) => word.replace(/^cap_/, '')),
    variables: parseAssignments(splitWords(one('Environment'))),
    environmentFiles: all('EnvironmentFiles').flatMap((line) => {
      const [, path, ignoresErrors] = /^(.+) \(ignore_errors=(\w+)\)$/.exec(line) ?? [];
      return path === undefined ? [] : [{ path, isOptional: ignoresErrors === 'yes' }];
    }),
    unsetVariables: splitWords(one('UnsetEnvironment')),
    // A directory that may be missing is shown with a prefix.
    directory: one('WorkingDirectory').replace(/^[!-]/, '') || '/',
    commandLine: commandLineOf(one('ExecStart')),
    reloadCommands: all('ExecReload').filter(Boolean).map(commandLineOf),
    hasStepsAfterReload: one('ExecReloadPost') !== '',
    path: one('FragmentPath'),
    dropInPaths: splitWords(one('DropInPaths')),
  };
}

function commandLineOf(property: string): string {
  return / argv\[\]=(.*) ; ignore_errors=/.exec(property)?.[1] ?? '';
}

/** systemctl puts a word of a list in double quotes if it has special characters. */
function splitWords(list: string): readonly string[] {
  return [...list.matchAll(/"((?:\\.|[^"\\])*)"|\S+/g)].map(
    ([word, quoted]) =>
      quoted?.replace(/\\(.)/g, (_all, escaped: string) => ESCAPES[escaped] ?? escaped) ?? word,
  );
}
