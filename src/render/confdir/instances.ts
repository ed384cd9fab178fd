// An instance of a service, such as one of several nginx on a host, is described by all resources that write its files.
import { dirname } from 'node:path';
import { isWithin } from '../../lib/index.ts';
import type { SettingValues } from './recipes/placeholders.ts';
import { fillService, lacksInstance, namesNoInstance } from './recipes/service.ts';
import { MAIN_ROLE, type ServiceDeclaration } from './recipes/types.ts';
import type { Resource, ServiceUse } from './types.ts';

/**
 * Gives a resource its service and the commands that check its file. The main file is checked before the swap. Any
 * other file is only a part of the configuration, which is verified as a whole after the swap.
 */
export function withService(resource: Resource, use: ServiceUse, settings?: SettingValues): Resource {
  const { dest, reloadCmd, reloadTimeoutMs } = resource;
  const { spec, config, roles, mainFileHint, ...recipe } = fillService(use.declaration, settings);
  const role = use.role ?? (dest === config ? MAIN_ROLE : undefined);
  const main = role === MAIN_ROLE ? roles.find(({ name }) => name === role) : undefined;
  const checkCmd = main?.checkCmd ?? recipe.checkCmd;
  const verifyCmd = main?.verifyCmd ?? recipe.verifyCmd;
  const ownReload = reloadCmd !== undefined && { reload: { command: reloadCmd } };
  // Some services, such as dnsmasq with its hosts, read files that need no main file to be checked.
  const isSelfContained = config === undefined || role === MAIN_ROLE;
  // The new main file of a group may need the other new files, so they can only be checked together.
  const canCheckAlone = !use.hasOtherFiles || verifyCmd === undefined;
  const isCheckedBeforeSwap = isSelfContained && canCheckAlone && checkCmd !== undefined;
  return {
    ...resource,
    service: {
      ...spec,
      ...(ownReload && { ...ownReload, hasOwnReload: true }),
      roles: Object.fromEntries(
        Object.entries(spec.roles ?? {}).map(([name, loading]) => [name, { ...loading, ...ownReload }]),
      ),
      reloadTimeoutMs,
    },
    checkCmd: use.checkCmd ?? (isCheckedBeforeSwap ? checkCmd : undefined),
    verifyCmd: use.verifyCmd ?? (isCheckedBeforeSwap ? undefined : verifyCmd),
    combinedVerifyCmd: isCheckedBeforeSwap && use.checkCmd === undefined ? verifyCmd : undefined,
    checkUser: main?.checkUser ?? recipe.checkUser,
    ownCommands: [use.checkCmd, use.verifyCmd].filter((command) => command !== undefined),
    mainFileHint,
    allowsRestart: use.declaration.allowsRestart,
    probe: use.declaration.probe,
    role,
    roles: roles
      .filter(({ name }) => name !== MAIN_ROLE)
      .map((other) => ({
        ...other,
        checkCmd: use.checkCmd === undefined ? other.checkCmd : undefined,
        verifyCmd: use.verifyCmd === undefined ? other.verifyCmd : undefined,
      })),
  };
}

/** Gives each resource the settings that any resource has for the same instance. */
export function mergeInstances(resources: readonly Resource[]): readonly Resource[] {
  const instances = new Map<string, Map<string, string>>();
  for (const { id, setting, value } of assignmentsOf(resources))
    instances.set(id, (instances.get(id) ?? new Map<string, string>()).set(setting, value));
  const mainFiles = mainFilesOf(resources);
  const withOtherInstance = new Set(
    resources
      .flatMap(({ serviceUse }) => serviceUse?.declaration ?? [])
      .flatMap(({ id, recipe }) => (id === recipe.name ? [] : recipe.name)),
  );
  return resources.map(({ serviceUse, ...resource }) => {
    if (serviceUse === undefined) return resource;
    const id = instanceOf(resource.dest, serviceUse, mainFiles);
    const declaration = { ...serviceUse.declaration, id };
    const merged = withService(resource, { ...serviceUse, declaration }, instances.get(id));
    const isInstanceAssumed = withOtherInstance.has(declaration.recipe.name) && namesNoInstance(declaration);
    return isInstanceAssumed ? { ...merged, isInstanceAssumed } : merged;
  });
}

/** The main file of a resource's service, if confetd has chosen it. */
export function assumedConfigOf({ service, isInstanceAssumed, role }: Resource): string | undefined {
  const isDefault = service?.id === service?.name && !service?.givenSettings?.includes('config');
  return role !== MAIN_ROLE && (isInstanceAssumed || isDefault) ? service?.config : undefined;
}

interface MainFile {
  readonly directory: string;
  readonly declaration: ServiceDeclaration;
}

/** The main files that the resources write for other instances than the default ones, deepest directory first. */
function mainFilesOf(resources: readonly Resource[]): readonly MainFile[] {
  return resources
    .flatMap(({ dest, serviceUse }) =>
      serviceUse?.declaration.settings.get('config') === dest
        ? [{ directory: dirname(dest), declaration: serviceUse.declaration }]
        : [],
    )
    .sort((a, b) => b.directory.length - a.directory.length);
}

/**
 * Returns the ID of a file's instance. If its resource leaves that open, it is the instance of the nearest main file
 * beside or above it, unless two are equally near.
 */
function instanceOf(dest: string, { declaration, role }: ServiceUse, mainFiles: readonly MainFile[]): string {
  const [nearest, next] = mainFiles.filter(
    (main) => main.declaration.recipe.name === declaration.recipe.name && isWithin(main.directory, dest),
  );
  if (nearest === undefined || nearest.directory === next?.directory) return declaration.id;
  return role !== MAIN_ROLE && lacksInstance(dest, declaration) ? nearest.declaration.id : declaration.id;
}

/**
 * Returns an error message for each resource that contradicts another one in a setting of their instance. A value that
 * is among those of the `previous` resources stays valid, so that a new one can't take a running service's files out of
 * effect.
 */
export function findSettingConflicts(
  resources: readonly Resource[],
  previous: readonly Resource[],
): ReadonlyMap<Resource, string> {
  const assignments = assignmentsOf(resources);
  // For each setting of each instance, the first resource with each value.
  const values = new Map<string, Map<string, Resource>>();
  for (const { key, value, resource } of assignments) {
    values.getOrInsertComputed(key, () => new Map()).getOrInsert(value, resource);
  }
  const established = new Map(assignmentsOf(previous).map(({ key, value }) => [key, value]));
  const conflicts = new Map<Resource, string>();
  for (const { key, setting, value, resource } of assignments) {
    const [, other] = [...(values.get(key) ?? [])].find(([otherValue]) => otherValue !== value) ?? [];
    if (other === undefined || established.get(key) === value) continue;
    // The values aren't quoted, because they may contain secrets from the environment.
    conflicts.set(
      resource,
      `the service's ${setting} differs from that in ${other.position.file}:${other.position.line}, which describes the same instance of ${other.service?.name}: set it in only one place`,
    );
  }
  return conflicts;
}

/** A value that a resource gives to a setting of its service. */
interface Assignment {
  readonly resource: Resource;
  /** The ID of the instance. */
  readonly id: string;
  readonly setting: string;
  /** Identifies the instance and the setting. */
  readonly key: string;
  readonly value: string;
}

function assignmentsOf(resources: readonly Resource[]): readonly Assignment[] {
  const mainFiles = mainFilesOf(resources);
  return resources.flatMap((resource) => {
    const { dest, serviceUse } = resource;
    if (serviceUse === undefined) return [];
    const id = instanceOf(dest, serviceUse, mainFiles);
    const { settings } = serviceUse.declaration;
    return [...settings].map(([setting, value]) => ({
      resource,
      id,
      setting,
      key: `${setting} ${id}`,
      value,
    }));
  });
}
