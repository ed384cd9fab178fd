import {
  deployPermissions,
  type FleetPermissions,
  OBSOLETE_PREFIXES,
  registerPermissions,
} from '../../../../fleet/index.ts';
import {
  isRemoteEtcdError,
  isReservedKey,
  RESERVED_DIRECTORY,
  TEMPLATES_DIRECTORY,
} from '../../../../lib/index.ts';
import { type Permission, Permission_Type as Type } from '../../../../proto/generated/etcd_auth.ts';
import { AuthService } from '../../../../proto/generated/etcd_rpc.ts';
import { fieldLine } from '../../../output/fields.ts';
import { goQuote } from '../../../output/text.ts';
import { prefixRange, utf8 } from '../../invocation/arguments.ts';
import { badArguments, type Invocation } from '../../invocation/command.ts';
import { printMessage } from '../../invocation/request.ts';

type PathsByFlag = Readonly<Record<'deploy' | 'register', readonly string[]>>;

const PERMISSIONS_OF_FLAG = { deploy: deployPermissions, register: registerPermissions } as const;

/** `role add --deploy` and `--register`: creates the role unless it exists, grants what it lacks, and revokes what is obsolete. */
export async function addReadyMadeRole(
  invocation: Invocation,
  name: string,
  { deploy, register }: PathsByFlag,
): Promise<void> {
  const paths = [...deploy, ...register];
  // A variable of the shell that is unset must not grant all keys.
  if (paths.includes('')) throw badArguments('--deploy and --register need a path, such as /services/web/');
  if (paths.includes('/'))
    await invocation.deps.stderr(
      `warning: / includes ${RESERVED_DIRECTORY}, so this role can also control hosts and report in their names\n`,
    );
  const withTemplates = paths.find((path) => path === '/' || `${path}/`.startsWith(TEMPLATES_DIRECTORY));
  if (withTemplates !== undefined)
    await invocation.deps.stderr(
      `warning: with ${withTemplates}, this role can store and preview templates, which amounts to root on the hosts that use them with --template-set\n`,
    );
  const created = await invocation.call(AuthService.roleAdd, { name }, 'write').catch((error: unknown) => {
    if (!isRemoteEtcdError(error, 'roleExists')) throw error;
    return undefined;
  });
  const role = await invocation.call(AuthService.roleGet, { role: name }, 'read');
  const { missing, obsolete } = changesFor(role.perm, { deploy, register });
  // The grants come first, so that the role's users can go on waiting and draining, even if this command is interrupted.
  for (const perm of missing) await invocation.call(AuthService.roleGrantPermission, { name, perm }, 'write');
  for (const { key, rangeEnd } of obsolete)
    await invocation.call(AuthService.roleRevokePermission, { role: name, key, rangeEnd }, 'write');
  const removed = obsolete.map(({ key }) => key.toString());
  const removals = removed.map((prefix) => `Removed from role ${name}: readwrite ${prefix} --prefix\n`);
  const isUpdated = missing.length + obsolete.length > 0;
  const result = created !== undefined ? 'created' : isUpdated ? 'updated' : 'already has these permissions';
  await printMessage(invocation, role, {
    text: `${removals.join('')}Role ${name} ${result}\n`,
    ...(removed.length > 0 && { json: { removed } }),
    fields: removed.map((prefix) => fieldLine('Removed', goQuote(utf8(prefix)))).join(''),
  });
}

/** Compares a role's permissions with what the flags grant. `obsolete` is what they granted only in earlier releases. */
function changesFor(
  granted: readonly Permission[],
  pathsByFlag: PathsByFlag,
): Readonly<Record<'missing' | 'obsolete', readonly Permission[]>> {
  const flags = (['deploy', 'register'] as const).filter((flag) => pathsByFlag[flag].length > 0);
  const wanted = flags.flatMap((flag) => pathsByFlag[flag].flatMap(pathPermissions));
  const obsolete: Permission[] = [];
  for (const flag of flags) {
    const earlier = OBSOLETE_PREFIXES[flag]
      .map((prefix) => forPrefix(prefix, Type.Readwrite))
      .filter(
        (permission) => includes(granted, permission) && !includes([...wanted, ...obsolete], permission),
      );
    obsolete.push(...earlier);
    // An obsolete permission has served all paths of the role, not only those on this command line.
    const paths = [...pathsByFlag[flag], ...(earlier.length > 0 ? writablePaths(granted) : [])];
    wanted.push(...paths.map(PERMISSIONS_OF_FLAG[flag]).flatMap(fleetPermissions));
  }
  const missing: Permission[] = [];
  for (const permission of wanted) {
    const grant = grantFor(permission, [...granted, ...missing]);
    if (grant !== undefined) missing.push(grant);
  }
  return { missing, obsolete };
}

/** The keys and prefixes that a role may write, apart from confetd's own. The reverse of {@link pathPermissions}. */
function writablePaths(granted: readonly Permission[]): readonly string[] {
  const writable = granted.filter(({ permType }) => permType !== Type.Read);
  const keys = writable.filter(({ rangeEnd }) => rangeEnd.length === 0).map(({ key }) => key.toString());
  const prefixes = writable
    .filter(({ key, rangeEnd }) => rangeEnd.equals(prefixRange(key).rangeEnd))
    .map(({ key }) => key.toString())
    .filter((prefix) => !keys.some((key) => prefix === `${key}/`));
  return [...keys, ...prefixes].filter((path) => !isReservedKey(path));
}

/** A key and those below it. A plain prefix would give the owner of `/web` the keys of `/website` too. */
function pathPermissions(path: string): readonly Permission[] {
  if (path.endsWith('/')) return [forPrefix(path, Type.Readwrite)];
  return [
    { permType: Type.Readwrite, key: utf8(path), rangeEnd: Buffer.alloc(0) },
    forPrefix(`${path}/`, Type.Readwrite),
  ];
}

function fleetPermissions({ read, readwrite }: FleetPermissions): readonly Permission[] {
  return [
    ...read.map((prefix) => forPrefix(prefix, Type.Read)),
    ...readwrite.map((prefix) => forPrefix(prefix, Type.Readwrite)),
  ];
}

function forPrefix(prefix: string, permType: Type): Permission {
  return { permType, ...prefixRange(utf8(prefix)) };
}

/** Undefined if the role has the permission. A grant replaces the earlier one of its range, so it has to include that. */
function grantFor(wanted: Permission, granted: readonly Permission[]): Permission | undefined {
  const types = granted.filter((other) => hasSameRange(other, wanted)).map(({ permType }) => permType);
  if (types.includes(wanted.permType) || types.includes(Type.Readwrite)) return undefined;
  return types.length === 0 ? wanted : { ...wanted, permType: Type.Readwrite };
}

function includes(permissions: readonly Permission[], wanted: Permission): boolean {
  return permissions.some((other) => other.permType === wanted.permType && hasSameRange(other, wanted));
}

function hasSameRange(a: Permission, b: Permission): boolean {
  return a.key.equals(b.key) && a.rangeEnd.equals(b.rangeEnd);
}
