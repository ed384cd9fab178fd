import { fieldsOf } from '../../../base/text/json.js';
import { failure } from '../../exit-error.js';
import { command, type Invocation } from '../command.js';
import { RequestError } from '../exit.js';
import { bodyOf } from './members.js';

export const authEnable = command({
  description: 'The user root must exist: create it with `user add root`.',
  async run(invocation) {
    noArguments(invocation);
    await authRequest(invocation, 'PUT', 'enable');
    await invocation.ports.stdout('Authentication Enabled\n');
  },
});

export const authDisable = command({
  async run(invocation) {
    noArguments(invocation);
    await authRequest(invocation, 'DELETE', 'enable');
    await invocation.ports.stdout('Authentication Disabled\n');
  },
});

/** Sends a request to `/v2/auth/PATH` and returns the body of the response. */
export async function authRequest(
  invocation: Invocation,
  method: 'GET' | 'PUT' | 'DELETE',
  path: string,
  json?: object,
): Promise<Readonly<Record<string, unknown>>> {
  const client = await invocation.client();
  const response = await client.send({ method, path: `/v2/auth/${path}`, ...(json && { json }) });
  return bodyOf(response, response.status === 201 ? 201 : 200);
}

export function noArguments({ args }: Invocation): void {
  if (args.length > 0) throw failure('No arguments accepted');
}

/** The only argument of a command; `what` is missing otherwise. */
export function onlyName({ args: [name, ...more] }: Invocation, what: string): string {
  if (name === undefined || more.length > 0) throw failure(`Please provide a ${what}`);
  return name;
}

/** The names in a list of users or roles, which the server sends as names or as objects. */
export function namesOf(list: unknown, field: 'user' | 'role'): string[] {
  if (!Array.isArray(list)) return [];
  return list.map((each: unknown) => {
    const name = typeof each === 'string' ? each : fieldsOf(each)[field];
    if (typeof name !== 'string')
      throw new RequestError(`the server sent a list without the names of ${field}s`);
    return name;
  });
}
