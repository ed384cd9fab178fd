import { isRemoteEtcdError } from '../../../../lib/index.ts';
import { AuthService } from '../../../../proto/generated/etcd_rpc.ts';
import { badArguments, command } from '../../invocation/command.ts';
import { printMessage } from '../../invocation/request.ts';

export const authStatus = command({
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('auth status command does not accept any arguments');
    const response = await invocation.call(AuthService.authStatus, {}, 'read');
    const { enabled, authRevision } = response;
    await printMessage(invocation, response, {
      text: `Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`,
      json: { enabled, authRevision },
    });
  },
});

export const authEnable = command({
  description:
    "The user root must exist: create it with `user add root`. Its role root is created if it doesn't exist. Afterwards, scripts and backups by cron need a user too.",
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('auth enable command does not accept any arguments');
    const enable = () => invocation.call(AuthService.authEnable, {}, 'write');
    try {
      await enable();
    } catch (error) {
      if (!isRemoteEtcdError(error, 'rootRoleMissing')) throw error;
      const name = 'root';
      await invocation.call(AuthService.roleAdd, { name }, 'write').catch((addError: unknown) => {
        // The role exists, and only has to be granted.
        if (!isRemoteEtcdError(addError, 'roleExists')) throw addError;
      });
      await invocation.call(AuthService.userGrantRole, { user: name, role: name }, 'write');
      await enable();
    }
    await invocation.print('Authentication Enabled\n');
  },
});

export const authDisable = command({
  async run(invocation) {
    if (invocation.args.length > 0) throw badArguments('auth disable command does not accept any arguments');
    await invocation.call(AuthService.authDisable, {}, 'write');
    await invocation.print('Authentication Disabled\n');
  },
});
