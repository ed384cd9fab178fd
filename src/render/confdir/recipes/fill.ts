import { type CommandSpec, substitute } from '../../../lib/subprocess/index.ts';
import {
  type Loading,
  type Probe,
  type Proof,
  type ProofQuery,
  type ServiceSpec,
  UNIT_USER,
} from '../../../services/index.ts';
import { fillCommand, fillGlob, fillPattern, fillText, type SettingValues } from './placeholders.ts';
import { loadingOf, type Recipe, type RoleChecks } from './types.ts';

/** A recipe (the definition of a kind of service) with its placeholders replaced by the values of its settings. */
export interface FilledRecipe {
  readonly spec: Omit<ServiceSpec, 'reloadTimeoutMs'>;
  /** The service's main configuration file, which `checkCmd` checks. */
  readonly config: string | undefined;
  readonly versionCmd: CommandSpec | undefined;
  readonly checkCmd: CommandSpec | undefined;
  readonly verifyCmd: CommandSpec | undefined;
  readonly checkUser: string;
  readonly roles: readonly RoleChecks[];
  /** Set if the main file was guessed from its name: advice for the case that it is only included by the real one. */
  readonly mainFileHint?: string | undefined;
}

export function fillRecipe(recipe: Recipe, values: SettingValues): FilledRecipe {
  const command = (spec: CommandSpec | undefined) => spec && fillCommand(spec, values);
  const setting = (name: string) => values.get(name) || undefined;
  const user = (name: string) => fillText(name, values) || UNIT_USER;
  const isCustomized = [...recipe.settings].some(
    ([name, { fallback }]) => values.get(name) !== fillText(fallback ?? '', values),
  );
  const config = setting('config');
  const checkCmd = command(recipe.checkCmd);
  const verifyCmd =
    command(recipe.verifyCmd) ?? (checkCmd && config && substitute(checkCmd, { src: config, dest: config }));
  return {
    config,
    versionCmd: command(recipe.versionCmd),
    checkCmd,
    verifyCmd,
    checkUser: user(recipe.checkUser),
    roles: recipe.roles.map((role) => ({
      name: role.name,
      files: role.files.map((glob) => fillGlob(glob, values)),
      content: role.content && fillPattern(role.content, values),
      checkCmd: command(role.checkCmd),
      verifyCmd: command(role.verifyCmd),
      checkUser: role.checkUser && user(role.checkUser),
    })),
    spec: {
      name: recipe.name,
      id: instanceId(recipe, values),
      driver: recipe.driver,
      deferrableCheck: recipe.hasDriverCheck ? verifyCmd : undefined,
      isCustomized,
      config,
      programs: [...new Set(recipe.programs.map((program) => fillText(program, values)))],
      pidFile: setting('pid_file'),
      unit: setting('unit'),
      logFile: setting('log_file'),
      ...fillLoading(recipe, values),
      checkUser: user(recipe.checkUser),
      roles: Object.fromEntries(
        recipe.roles.map((role) => [
          role.name,
          {
            ...fillLoading(loadingOf(recipe, role), values),
            checkUser: user(role.checkUser ?? recipe.checkUser),
          },
        ]),
      ),
      checkCmd,
      checkArgs: fillCheckArgs(recipe.checkArgs ?? [], values),
      localAddresses: (recipe.localAddresses ?? []).map((pattern) => fillPattern(pattern, values)),
      cleanupCmd: command(recipe.cleanupCmd),
      startCmd: command(recipe.startCmd),
      hasDriverStart: recipe.hasDriverStart,
      stopSignal: recipe.stopSignal,
      gracefulStopSignal: recipe.gracefulStopSignal,
      keepsPidFile: recipe.keepsPidFile,
      probe: recipe.probe && fillProbe(recipe.probe, values),
      healthyForMs: recipe.healthyForMs,
    },
  };
}

/** See ServiceSpec.id. */
export function instanceId(recipe: Recipe, values: SettingValues): string {
  const setting = ['config', 'pid_file', 'unit'].find((name) => values.get(name));
  if (setting === undefined) return recipe.name;
  const defaults = new Map<string, string>();
  for (const [name, { fallback = '' }] of recipe.settings) defaults.set(name, fillText(fallback, defaults));
  const value = values.get(setting);
  return value === defaults.get(setting) ? recipe.name : `${recipe.name} ${setting}=${value}`;
}

/** An option that the setting `options` has isn't taken from the service as well. */
function fillCheckArgs(entries: readonly string[], values: SettingValues): readonly string[] {
  const given = (values.get('options') ?? '').split(/\s+/);
  return entries
    .filter((entry) => !given.some((word) => word.startsWith(entry.replace(/ .*/, ''))))
    .map((entry) => fillText(entry, values));
}

function fillLoading(loading: Loading, values: SettingValues): Loading {
  const { reload, restartFor, listen, proof, proofTimeoutMs, compareCmd, compareAsService } = loading;
  return {
    reload:
      typeof reload === 'object' && 'command' in reload
        ? {
            ...reload,
            command: fillCommand(reload.command, values),
            ...(reload.beforeCmd && { beforeCmd: fillCommand(reload.beforeCmd, values) }),
          }
        : reload,
    restartFor: restartFor.map((pattern) => fillPattern(pattern, values)),
    listen: listen.map((pattern) => fillPattern(pattern, values)),
    proof: fillProof(proof, values),
    proofTimeoutMs,
    compareCmd: compareCmd && fillCommand(compareCmd, values),
    compareAsService,
  };
}

function fillProof(proof: Proof, values: SettingValues): Proof {
  switch (proof.type) {
    case 'workers':
      return { ...proof, title: fillPattern(proof.title, values) };
    case 'sockets':
      return proof.orLog === undefined ? proof : { ...proof, orLog: fillLogProof(proof.orLog, values) };
    case 'log':
      return fillLogProof(proof, values);
    case 'haproxy':
      return { ...proof, socket: fillText(proof.socket, values) };
    case 'query':
      return {
        ...proof,
        query: fillQuery(proof.query, values),
        changes: fillPattern(proof.changes, values),
        refused: proof.refused && fillPattern(proof.refused, values),
      };
    default:
      return proof;
  }
}

function fillLogProof(proof: Proof & { type: 'log' }, values: SettingValues): typeof proof {
  return {
    ...proof,
    loaded: fillPattern(proof.loaded, values),
    refused: proof.refused && fillPattern(proof.refused, values),
  };
}

function fillQuery(query: ProofQuery, values: SettingValues): ProofQuery {
  if ('command' in query) return { command: fillCommand(query.command, values) };
  if ('http' in query) return { http: fillText(query.http, values) };
  return { socket: fillText(query.socket, values), send: fillText(query.send, values) };
}

function fillProbe({ http, host, status, tcp, command, timeoutMs }: Probe, values: SettingValues): Probe {
  return {
    http: http && fillText(http, values),
    host: (host && fillText(host, values)) || undefined,
    status,
    tcp: tcp && fillText(tcp, values),
    command: command && fillCommand(command, values),
    timeoutMs,
  };
}
