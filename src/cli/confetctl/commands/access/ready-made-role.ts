import { deployPermissions, type FleetPermissions, registerPermissions } from '../../../../fleet/index.js';
import { isRemoteEtcdError, RESERVED_DIRECTORY } from '../../../../lib/index.js';
import { type Permission, Permission_Type as Type } from '../../../../proto/generated/etcd_auth.js';
import { AuthService } from '../../../../proto/generated/etcd_rpc.js';
import { prefixRange, utf8 } from '../../invocation/arguments.js';
import { badArguments, type Invocation } from '../../invocation/command.js';
import { printMessage } from '../../invocation/request.js';

/** `role add --deploy` and `--register`: creates the role unless it exists, and grants what it lacks. */
export async function addReadyMadeRole(
  invocation: Invocation,
  name: string,
  { deploy, register }: Readonly<Record<'deploy' | 'register', readonly string[]>>,
): Promise<void> {
  const paths = [...deploy, ...register];
  // A variable of the shell that is unset must not grant all keys.
  if (paths.includes('')) throw badArguments('--deploy and --register need a path, such as /services/web/');
  if (paths.includes('/'))
    await invocation.deps.stderr(
      `warning: / includes ${RESERVED_DIRECTORY}, so this role can also control hosts and report in their names\n`,
    );
  const wanted = [
    ...paths.flatMap(pathPermissions),
    ...[...deploy.map(deployPermissions), ...register.map(registerPermissions)].flatMap(fleetPermissions),
  ];
  const created = await invocation.call(AuthService.roleAdd, { name }, 'write').catch((error: unknown) => {
    if (!isRemoteEtcdError(error, 'roleExists')) throw error;
    return undefined;
  });
  const role = await invocation.call(AuthService.roleGet, { role: name }, 'read');
  const missing: Permission[] = [];
  for (const permission of wanted) {
    const grant = grantFor(permission, [...role.perm, ...missing]);
    if (grant !== undefined) missing.push(grant);
  }
  for (const perm of missing) await invocation.call(AuthService.roleGrantPermission, { name, perm }, 'write');
  const result =
    created !== undefined ? 'created' : missing.length > 0 ? 'updated' : 'already has these permissions';
  await printMessage(invocation, role, { text: `Role ${name} ${result}\n`, fields: '' });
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
  const types = granted
    .filter(({ key, rangeEnd }) => key.equals(wanted.key) && rangeEnd.equals(wanted.rangeEnd))
    .map(({ permType }) => permType);
  if (types.includes(wanted.permType) || types.includes(Type.Readwrite)) return undefined;
  return types.length === 0 ? wanted : { ...wanted, permType: Type.Readwrite };
}
