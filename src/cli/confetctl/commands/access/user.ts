import { flag } from '../../../../lib/flags/index.ts';
import { isRemoteEtcdError } from '../../../../lib/index.ts';
import {
  AuthService,
  AuthUserAddRequest,
  AuthUserChangePasswordRequest,
} from '../../../../proto/generated/etcd_rpc.ts';
import { failure } from '../../../exit-error.ts';
import { onlyArgument } from '../../invocation/arguments.ts';
import { badArguments, command, type Invocation } from '../../invocation/command.ts';
import { promptNewPassword, requireNonEmpty, splitUser } from '../../invocation/password.ts';
import { printMessage, writeAndPrint } from '../../invocation/request.ts';
import { printRole } from './role.ts';

const INTERACTIVE_FLAG = {
  interactive: flag.boolean('prompt twice for the password; if false, read it as a line of standard input', {
    default: true,
  }),
};

export const userAdd = command({
  synopsis: '<user name or user:password>',
  flags: {
    ...INTERACTIVE_FLAG,
    'new-user-password': flag.string('the password, instead of a prompt'),
    'no-password': flag.boolean('set no password: the user can only log in with a client certificate'),
  },
  async run(invocation, flags) {
    const argument = onlyArgument(invocation, 'user add command requires user name as its argument');
    const noPassword = flags['no-password'];
    const { name, password } = noPassword
      ? { name: argument }
      : flags['new-user-password'] !== ''
        ? { name: argument, password: flags['new-user-password'] }
        : splitUser(argument);
    if (name === '') throw badArguments('empty user name is not allowed');
    const request = AuthUserAddRequest.create({
      name,
      password: noPassword
        ? ''
        : requireNonEmpty(password ?? (await readNewPassword(invocation, name, flags.interactive))),
      options: { noPassword },
    });
    await writeAndPrint(invocation, AuthService.userAdd, request, `User ${name} created\n`);
  },
});

export const userPasswd = command({
  synopsis: '<user name>',
  flags: INTERACTIVE_FLAG,
  async run(invocation, flags) {
    const name = onlyArgument(invocation, 'user passwd command requires user name as its argument');
    const password = requireNonEmpty(await readNewPassword(invocation, name, flags.interactive));
    const request = AuthUserChangePasswordRequest.create({ name, password });
    const response = await invocation
      .call(AuthService.userChangePassword, request, 'write')
      .catch((error: unknown) => {
        failIfPasswordless(name, error);
        throw error;
      });
    // etcd discards the password of a --no-password user without an error, and only a login shows that. The user who runs
    // this command has logged in already.
    if (name !== splitUser(invocation.globals.user).name)
      await invocation
        .call(AuthService.authenticate, { name, password }, 'read')
        .catch((error: unknown) => failIfPasswordless(name, error));
    await printMessage(invocation, response, { text: 'Password updated\n', fields: '' });
  },
});

function failIfPasswordless(name: string, error: unknown): void {
  if (isRemoteEtcdError(error, 'noPassword'))
    throw failure(
      `no password was set, because ${name} was added with --no-password: delete the user, add it with a password, and grant its roles again`,
    );
}

async function readNewPassword(invocation: Invocation, user: string, interactive: boolean): Promise<string> {
  if (interactive) return await promptNewPassword(invocation, user);
  // etcdctl takes only the first word, which silently weakens a passphrase.
  const line = await invocation.readLine();
  return line.trim() === '' ? '' : line;
}

export const userDelete = command({
  synopsis: '<user name>',
  async run(invocation) {
    const name = onlyArgument(invocation, 'user delete command requires user name as its argument');
    await writeAndPrint(invocation, AuthService.userDelete, { name }, `User ${name} deleted\n`);
  },
});

export const userGet = command({
  synopsis: '[--detail] <user name>',
  flags: {
    detail: flag.boolean("also print the permissions of the user's roles"),
  },
  async run(invocation, flags) {
    const name = onlyArgument(invocation, 'user get command requires user name as its argument');
    const response = await invocation.call(AuthService.userGet, { name }, 'read');
    const { roles } = response;
    if (!flags.detail) {
      await printMessage(invocation, response, {
        text: `User: ${name}\nRoles:${roles.map((role) => ` ${role}`).join('')}\n`,
        json: { roles },
      });
      return;
    }
    await invocation.print(`User: ${name}\n`);
    for (const role of roles) {
      const roleResponse = await invocation.call(AuthService.roleGet, { role }, 'read');
      await invocation.print('\n');
      await printRole(invocation, role, roleResponse);
    }
  },
});

export const userList = command({
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('user list command requires no arguments');
    const response = await invocation.call(AuthService.userList, {}, 'read');
    const { users } = response;
    await printMessage(invocation, response, {
      text: users.map((user) => `${user}\n`).join(''),
      json: { users },
    });
  },
});

export const userGrantRole = command({
  synopsis: '<user name> <role name>',
  async run(invocation) {
    const [user, role, ...more] = invocation.args;
    if (user === undefined || role === undefined || more.length > 0)
      throw badArguments('user grant command requires user name and role name as its argument');
    const request = { user, role };
    await writeAndPrint(
      invocation,
      AuthService.userGrantRole,
      request,
      `Role ${role} is granted to user ${user}\n`,
    );
  },
});

export const userRevokeRole = command({
  synopsis: '<user name> <role name>',
  async run(invocation) {
    const [name, role, ...more] = invocation.args;
    if (name === undefined || role === undefined || more.length > 0)
      throw badArguments('user revoke-role requires user name and role name as its argument');
    const text = `Role ${role} is revoked from user ${name}\n`;
    await writeAndPrint(invocation, AuthService.userRevokeRole, { name, role }, text);
  },
});
