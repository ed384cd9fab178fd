import { ask, splitUser } from '../../confetctl/access/password.js';
import { failure } from '../../exit-error.js';
import { flag } from '../../flag.js';
import { asLines } from '../../output/go-text.js';
import { command, type Invocation } from '../command.js';
import { authRequest, namesOf, noArguments, onlyName } from './auth.js';

const ROLES = {
  roles: flag.list('roles to grant or revoke, comma-separated', { separator: ',' }),
};

export const userAdd = command({
  synopsis: '<user> | <user>:<password>',
  async run(invocation) {
    const { name: user, password } = splitUser(onlyName(invocation, 'username'));
    const json = { user, password: password ?? (await ask(invocation, 'New password: ')) };
    await authRequest(invocation, 'PUT', `users/${user}`, json);
    await invocation.ports.stdout(`User ${user} created\n`);
  },
});

export const userPasswd = command({
  synopsis: '<user>',
  async run(invocation) {
    const user = onlyName(invocation, 'username');
    const password = await ask(invocation, 'New password: ');
    await authRequest(invocation, 'PUT', `users/${user}`, { user, password });
    await invocation.ports.stdout('Password updated\n');
  },
});

export const userRemove = command({
  synopsis: '<user>',
  async run(invocation) {
    const user = onlyName(invocation, 'username');
    await authRequest(invocation, 'DELETE', `users/${user}`);
    await invocation.ports.stdout(`User ${user} removed\n`);
  },
});

export const userGet = command({
  synopsis: '<user>',
  async run(invocation) {
    const user = onlyName(invocation, 'username');
    const { roles } = await authRequest(invocation, 'GET', `users/${user}`);
    await invocation.ports.stdout(`User: ${user}\nRoles: ${namesOf(roles, 'role').join(' ')}\n`);
  },
});

export const userList = command({
  async run(invocation) {
    noArguments(invocation);
    const { users } = await authRequest(invocation, 'GET', 'users');
    await invocation.ports.stdout(asLines(namesOf(users, 'user')));
  },
});

export const userGrant = command({
  synopsis: '--roles ROLE[,ROLE] <user>',
  flags: ROLES,
  run: (invocation, { roles }) => changeRoles(invocation, 'grant', roles),
});

export const userRevoke = command({
  synopsis: '--roles ROLE[,ROLE] <user>',
  flags: ROLES,
  run: (invocation, { roles }) => changeRoles(invocation, 'revoke', roles),
});

async function changeRoles(
  invocation: Invocation,
  change: 'grant' | 'revoke',
  roles: readonly string[],
): Promise<void> {
  if (roles.length === 0) throw failure('No roles specified; please use `--roles`');
  const user = onlyName(invocation, 'username');
  await authRequest(invocation, 'PUT', `users/${user}`, { user, [change]: roles });
  await invocation.ports.stdout(`User ${user} updated\n`);
}
