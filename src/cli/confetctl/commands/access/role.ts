import { flag } from '../../../../lib/flags/index.ts';
import { prefixEnd, toByteString, toBytes } from '../../../../lib/index.ts';
import { type Permission, Permission_Type as Type } from '../../../../proto/generated/etcd_auth.ts';
import { type AuthRoleGetResponse, AuthService } from '../../../../proto/generated/etcd_rpc.ts';
import { enumName } from '../../../../proto/index.ts';
import { fieldLine } from '../../../output/fields.ts';
import { omitEmpty } from '../../../output/json-line.ts';
import { goQuote } from '../../../output/text.ts';
import {
  keyRange,
  onlyArgument,
  RANGE_FLAGS,
  type RangeFlags,
  type RangeSelector,
  utf8,
} from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { printMessage, writeAndPrint } from '../../invocation/request.ts';

const PERMISSION_TYPES: Readonly<Record<string, Type>> = {
  read: Type.Read,
  write: Type.Write,
  readwrite: Type.Readwrite,
};

export const roleAdd = command({
  synopsis: '<role name> [--deploy PATH] [--register PATH]',
  description:
    'With a flag, the role may read and write PATH and the keys below it, and an existing role is extended. Both flags may be repeated. A permission that only an earlier release granted for the flag is replaced, and its removal is printed.',
  flags: {
    deploy: flag.list('for a deployment, which changes these keys with checks, --wait and --drain'),
    register: flag.list('for a server that registers itself there, and is drained when it stops'),
  },
  async run(invocation, flags) {
    const name = onlyArgument(invocation, 'role add command requires role name as its argument');
    if (flags.deploy.length + flags.register.length > 0) {
      const { addReadyMadeRole } = await import('./ready-made-role.ts');
      return await addReadyMadeRole(invocation, name, flags);
    }
    await writeAndPrint(invocation, AuthService.roleAdd, { name }, `Role ${name} created\n`);
  },
});

export const roleDelete = command({
  synopsis: '<role name>',
  async run(invocation) {
    const role = onlyArgument(invocation, 'role delete command requires role name as its argument');
    await writeAndPrint(invocation, AuthService.roleDelete, { role }, `Role ${role} deleted\n`);
  },
});

export const roleGet = command({
  synopsis: '<role name>',
  async run(invocation) {
    const role = onlyArgument(invocation, 'role get command requires role name as its argument');
    const response = await invocation.call(AuthService.roleGet, { role }, 'read');
    await printRole(invocation, role, response);
  },
});

/** Prints a role with its permissions in the format of --write-out. */
export function printRole(
  invocation: Invocation,
  role: string,
  response: AuthRoleGetResponse,
): Promise<void> {
  const { perm } = response;
  const ranges = (excluded: Type): string =>
    perm
      .filter(({ permType }) => permType !== excluded)
      .map((permission) => `\t${formatRange(permission)}\n`)
      .join('');
  const text = `Role ${toByteString(utf8(role))}\nKV Read:\n${ranges(Type.Write)}KV Write:\n${ranges(Type.Read)}`;
  return printMessage(invocation, response, {
    text: toBytes(text),
    json: {
      perm: perm.map(({ permType, key, rangeEnd }) => omitEmpty({ permType, key, range_end: rangeEnd })),
    },
    fields: perm
      .map(
        ({ permType, key, rangeEnd }) =>
          `${fieldLine('PermType', ` ${enumName(Type, permType)?.toUpperCase()}`)}${fieldLine('Key', goQuote(key))}${fieldLine('RangeEnd', goQuote(rangeEnd))}`,
      )
      .join(''),
  });
}

/** Formats the range of a permission as etcdctl does. Returns a byte string, because keys needn't be UTF-8. */
function formatRange({ key, rangeEnd }: Pick<Permission, 'key' | 'rangeEnd'>): string {
  const [from, end] = [toByteString(key), toByteString(rangeEnd)];
  if (end === '') return from;
  const range = end === '\0' ? `[${from}, <open ended>` : `[${from}, ${end})`;
  return from !== '' && prefixEnd(from) === end ? `${range} (prefix ${from})` : range;
}

export const roleList = command({
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('role list command requires no arguments');
    const response = await invocation.call(AuthService.roleList, {}, 'read');
    const { roles } = response;
    await printMessage(invocation, response, {
      text: roles.map((role) => `${role}\n`).join(''),
      json: { roles },
      fields: `"Roles" :${roles.map((role) => ` ${goQuote(role)}`).join('')}\n`,
    });
  },
});

export const roleGrantPermission = command({
  synopsis: '[flags] <role name> read|write|readwrite <key> [endkey]',
  flags: RANGE_FLAGS,
  async run(invocation, flags) {
    const [name, type, ...keys] = invocation.args;
    if (name === undefined || type === undefined || keys.length === 0) {
      throw badArguments(
        'role grant command requires role name, permission type, and key [endkey] as its argument',
      );
    }
    const permType = PERMISSION_TYPES[type.toLowerCase()];
    if (permType === undefined)
      throw badArguments(`invalid permission type: ${type}: expected read, write or readwrite`);
    const perm = { permType, ...permittedRange(keys, flags) };
    await writeAndPrint(
      invocation,
      AuthService.roleGrantPermission,
      { name, perm },
      `Role ${name} updated\n`,
    );
  },
});

export const roleRevokePermission = command({
  synopsis: '[flags] <role name> <key> [endkey]',
  description: 'The keys must be those of a permission that was granted.',
  flags: RANGE_FLAGS,
  async run(invocation, flags) {
    const [role, ...keys] = invocation.args;
    if (role === undefined || keys.length === 0) {
      throw badArguments(
        'role revoke-permission command requires role name and key [endkey] as its argument',
      );
    }
    const { key, rangeEnd } = permittedRange(keys, flags);
    const end = rangeEnd.toString('utf8');
    const subject =
      end === '' ? `key ${keys[0]}` : `range [${keys[0]}, ${end === '\0' ? '<open ended>' : `${end})`}`;
    const request = { role, key, rangeEnd };
    const text = `Permission of ${subject} is revoked from role ${role}\n`;
    await writeAndPrint(invocation, AuthService.roleRevokePermission, request, text);
  },
});

function permittedRange([key = '', end, ...more]: readonly string[], flags: RangeFlags): RangeSelector {
  const { prefix, 'from-key': fromKey } = flags;
  if (prefix && fromKey) throw badArguments('--from-key and --prefix flags are mutually exclusive');
  if (end !== undefined && prefix) throw badArguments('unexpected endkey argument with --prefix flag');
  if (end !== undefined && fromKey) throw badArguments('unexpected endkey argument with --from-key flag');
  if (more.length > 0) throw badArguments(`unexpected argument ${JSON.stringify(more[0])} after endkey`);
  const range = keyRange(utf8(key), end === undefined ? undefined : utf8(end), flags);
  // An empty key isn't valid, so the lowest key replaces it.
  return range.key.length > 0 ? range : { ...range, key: Buffer.of(0) };
}
