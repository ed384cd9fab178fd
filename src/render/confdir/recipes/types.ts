import type { CommandSpec } from '../../../lib/subprocess/index.ts';
import type { Loading, Probe, ServiceSpec } from '../../../services/index.ts';
import type { SettingValues } from './placeholders.ts';

/**
 * A recipe defines one kind of service, such as nginx: how to check its files, how to reload it, and how to verify that
 * it has loaded them (its `proof`). All strings and commands may contain placeholders for the settings. Durations are
 * in milliseconds.
 */
export interface Recipe
  extends Omit<
    ServiceSpec,
    | 'id'
    | 'isCustomized'
    | 'givenSettings'
    | 'deferrableCheck'
    | 'config'
    | 'pidFile'
    | 'unit'
    | 'isUnitAssumed'
    | 'logFile'
    | 'reloadTimeoutMs'
    | 'roles'
  > {
  /**
   * The files that define the recipe: the one that it extends, if any, and then its own. The path of a custom file is
   * absolute. That of a shipped one is relative, for `readPackageFile`, because the executable has no directory.
   */
  readonly files: readonly string[];
  readonly title: string;
  /** The versions with which the recipe was tested, such as `nginx 1.22.1`. */
  readonly tested: readonly string[];
  /** The limitations of the proof, in whole sentences; '' if there are none. */
  readonly limits: string;
  /** Prints the version of the installed program. */
  readonly versionCmd: CommandSpec | undefined;
  /** Checks the main file before it replaces the old one. */
  readonly checkCmd: CommandSpec | undefined;
  /** Checks the whole configuration after a file that the main file includes was replaced. */
  readonly verifyCmd: CommandSpec | undefined;
  /** Whether those two commands come from the file that names the `driver`. */
  readonly hasDriverCheck: boolean;
  /** The account with which the checks run, or `unit` for that of the service. */
  readonly checkUser: string;
  /** In the order in which they are tried. */
  readonly roles: readonly Role[];
  readonly settings: ReadonlyMap<string, Setting>;
}

/** The role of the file that the setting `config` names. */
export const MAIN_ROLE = 'main';
/** The role of a file that has no other one. */
export const FRAGMENT_ROLE = 'fragment';
/** The role of a file that the service compiles when a request runs it, and may then keep until its next reload. */
export const SCRIPT_ROLE = 'script';

/** Which files have a role, and how they are checked. */
export interface RoleChecks {
  readonly name: string;
  /** Globs for the base name of a file, or for its path if they contain a slash. */
  readonly files: readonly string[];
  /** A regular expression for the text of a file. */
  readonly content: string | undefined;
  /** Checks the file alone, before it replaces the old one. */
  readonly checkCmd: CommandSpec | undefined;
  readonly verifyCmd: CommandSpec | undefined;
  readonly checkUser?: string | undefined;
}

/** A kind of file that a service reads, such as a zone: a table `[roles.NAME]` of a recipe. */
export interface Role extends RoleChecks {
  readonly help: string;
  /** Only what the role sets itself. */
  readonly loading: Partial<Loading>;
}

/** How the files of a role are loaded. The patterns of a recipe describe the syntax of its main file and fragments only. */
export function loadingOf(recipe: Loading, { name, loading }: Pick<Role, 'name' | 'loading'>): Loading {
  const { reload, restartFor, listen, proof, proofTimeoutMs, compareCmd, compareAsService } = recipe;
  const patterns =
    name === MAIN_ROLE || name === FRAGMENT_ROLE ? { restartFor, listen } : { restartFor: [], listen: [] };
  return { reload, proof, proofTimeoutMs, compareCmd, compareAsService, ...patterns, ...loading };
}

/** A recipe, or why it can't be used. */
export type RecipeOrError = Recipe | { readonly error: string };

/** A value that a resource may set for its service. */
export interface Setting {
  /** The default value; undefined if every resource has to set one. */
  readonly fallback: string | undefined;
  /** The default to use if the service's main configuration file is not in its default directory. */
  readonly elsewhere?: string | undefined;
  /** An absolute path with `*` or `{new,old}` in place of a version. The highest one that it finds replaces the default. */
  readonly find?: string | undefined;
  /** The versions that `find` has found on this host, highest first. */
  readonly installed?: readonly string[];
  /** Explains the setting; '' for the settings that all recipes have in common. */
  readonly help: string;
}

/** Descriptions of the settings that all recipes share. */
export const COMMON_SETTINGS: Readonly<Record<string, string>> = {
  config: 'The main file.',
  pid_file: 'The file that contains the PID of the main process.',
  log_file: 'The file to which the service writes its errors.',
  unit: 'The systemd unit.',
  options: 'Further options for the commands of the recipe.',
};

/** What one resource or group says about its service. */
export interface ServiceDeclaration {
  readonly recipe: Recipe;
  /** Identifies the instance: see ServiceSpec.id. */
  readonly id: string;
  /** The settings that it gives, with absolute paths. */
  readonly settings: SettingValues;
  /** The destination that is taken for the main file because of its name. */
  readonly assumedMainFile: string | undefined;
  readonly probe: Probe | undefined;
  /** `allow_restart` */
  readonly allowsRestart: boolean | undefined;
  /** Base directory for relative paths in the recipe's defaults. */
  readonly cwd: string;
}
