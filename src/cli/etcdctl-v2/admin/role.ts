import { fieldsOf } from '../../../base/text/json.js';
import { failure } from '../../exit-error.js';
import { flag } from '../../flag.js';
import { asLines } from '../../output/go-text.js';
import { command, type Invocation } from '../command.js';
import { RequestError } from '../exit.js';
import { authRequest, namesOf, noArguments, onlyName } from './auth.js';

const PATH_FLAGS = {
  path: flag.string('path, such as /foo, or /foo* for all that begin with it'),
  read: flag.boolean('the permission to read'),
  write: flag.boolean('the permission to write'),
  readwrite: flag.boolean('both permissions', { aliases: ['rw'] }),
};

export const roleAdd = command({
  synopsis: '<role>',
  async run(invocation) {
    const role = onlyName(invocation, 'role name');
    const exists = await authRequest(invocation, 'GET', `roles/${role}`).then(
      () => true,
      (error: unknown) => {
        if (error instanceof RequestError) return false;
        throw error;
      },
    );
    // The server would replace the role.
    if (exists) throw failure(`Role ${role} already exists`);
    await authRequest(invocation, 'PUT', `roles/${role}`, { role });
    await invocation.ports.stdout(`Role ${role} created\n`);
  },
});

export const roleRemove = command({
  synopsis: '<role>',
  async run(invocation) {
    const role = onlyName(invocation, 'role name');
    await authRequest(invocation, 'DELETE', `roles/${role}`);
    await invocation.ports.stdout(`Role ${role} removed\n`);
  },
});

export const roleGet = command({
  synopsis: '<role>',
  async run(invocation) {
    const role = onlyName(invocation, 'role name');
    const { permissions } = await authRequest(invocation, 'GET', `roles/${role}`);
    const paths = (access: 'read' | 'write'): string =>
      pathsOf(permissions, access)
        .map((path) => `\t${path}\n`)
        .join('');
    await invocation.ports.stdout(`Role: ${role}\nKV Read:\n${paths('read')}KV Write:\n${paths('write')}`);
  },
});

function pathsOf(permissions: unknown, access: 'read' | 'write'): string[] {
  const paths = fieldsOf(fieldsOf(permissions).kv)[access];
  return Array.isArray(paths) ? paths.map(String) : [];
}

export const roleList = command({
  async run(invocation) {
    noArguments(invocation);
    const { roles } = await authRequest(invocation, 'GET', 'roles');
    await invocation.ports.stdout(asLines(namesOf(roles, 'role')));
  },
});

export const roleGrant = command({
  synopsis: '--path PATH --read|--write|--readwrite <role>',
  flags: PATH_FLAGS,
  run: (invocation, flags) => changePaths(invocation, 'grant', flags),
});

export const roleRevoke = command({
  synopsis: '--path PATH --read|--write|--readwrite <role>',
  flags: PATH_FLAGS,
  run: (invocation, flags) => changePaths(invocation, 'revoke', flags),
});

async function changePaths(
  invocation: Invocation,
  change: 'grant' | 'revoke',
  { path, read, write, readwrite }: { path: string; read: boolean; write: boolean; readwrite: boolean },
): Promise<void> {
  if (path === '') throw failure('No path specified; please use `--path`');
  if (!path.startsWith('/')) throw failure(`Not canonical path; please use \`--path=/${path}\``);
  if ([read, write, readwrite].filter(Boolean).length !== 1)
    throw failure('Please specify exactly one of --read, --write or --readwrite');
  const role = onlyName(invocation, 'role name');
  const kv = { read: write ? [] : [path], write: read ? [] : [path] };
  await authRequest(invocation, 'PUT', `roles/${role}`, { role, [change]: { kv } });
  await invocation.ports.stdout(`Role ${role} updated\n`);
}
