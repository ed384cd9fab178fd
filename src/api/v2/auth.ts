import { byteStringToUtf8, type KeyRange, toBytes } from '../../base/bytes.js';
import { ConfetdError } from '../../base/errors.js';
import { etcdMessage } from '../../base/etcd-errors.js';
import { fieldsOf, isRecord, parseJson } from '../../base/text/json.js';
import { Permission_Type as Type } from '../../proto/generated/etcd_auth.js';
import type { AuthRoleGetResponse } from '../../proto/generated/etcd_rpc.js';
import { type HttpAnswer, jsonLine, preset } from '../http/answer.js';
import { HttpCaller } from '../http/caller.js';
import type { HttpRequest, Route, Verb } from '../http/route.js';
import type { AuthMethods } from '../methods/auth.js';
import type { V2Methods } from '../methods/v2.js';
import { isUnauthorized, messageAnswer, refusedWith, unauthorizedAnswer } from './errors.js';
import { type Patterns, patternsOf, rangeOf } from './patterns.js';

const MAX_BODY_BYTES = 64 * 1024;
const ROOT = 'root';
/** Requests without credentials are those of this user, who has the role of the same name. */
const GUEST = 'guest';
/** A success without a body. */
const DONE: HttpAnswer = { status: 200, contentType: 'application/json', body: '' };

interface AuthParts {
  readonly auth: AuthMethods;
  readonly v2: V2Methods;
  readonly clusterId: string;
}

/** `/v2/auth`: the users and roles of the v3 API, in the form of the v2 API. */
export function authRoutes(parts: AuthParts): Route[] {
  const verbs: Verb[] = ['GET', 'PUT', 'DELETE'];
  const paths = { '/v2/auth/enable': enable, '/v2/auth/users/': users, '/v2/auth/roles/': roles };
  return Object.entries(paths).map(([path, respond]) => ({
    path,
    verbs,
    maxBodyBytes: MAX_BODY_BYTES,
    serve: async (request) => {
      preset(request.response, 'X-Etcd-Cluster-Id', parts.clusterId);
      const name = byteStringToUtf8(request.path.slice(path.length));
      const verb = request.verb === 'HEAD' ? 'GET' : request.verb;
      return await respond(parts, name, { ...request, verb }).catch(
        refusedWith((error) => refusal(error, name)),
      );
    },
  }));
}

type Respond = (parts: AuthParts, name: string, request: HttpRequest) => Promise<HttpAnswer>;

const enable: Respond = async ({ auth, v2 }, _name, request) => {
  const caller = new HttpCaller(request);
  const enabled = await v2.isAuthEnabled();
  if (request.verb === 'GET') return jsonLine(200, { enabled });
  if (request.verb === 'DELETE' && !enabled) return messageAnswer(409, 'auth: already disabled');
  await (request.verb === 'PUT' ? auth.authEnable({}, caller) : auth.authDisable({}, caller));
  return DONE;
};

const users: Respond = async ({ auth }, name, request) => {
  const caller = new HttpCaller(request);
  const show = async (user: string) => {
    const { roles: names } = await auth.userGet({ name: user }, caller);
    return { user, roles: await Promise.all(names.map((role) => showRole(auth, role, caller))) };
  };
  if (request.verb === 'GET' && name === '') {
    const { users: names } = await auth.userList({}, caller);
    return jsonLine(200, { users: names.length === 0 ? null : await Promise.all(names.map(show)) });
  }
  if (request.verb === 'GET') return jsonLine(200, await show(name));
  if (request.verb === 'DELETE') {
    await auth.userDelete({ name }, caller);
    return DONE;
  }
  const asked = await readBody(request, 'user', name);
  const { users: known } = await auth.userList({}, caller);
  const isNew = !known.includes(name);
  const password = typeof asked.password === 'string' ? asked.password : '';
  const granted = [...namesIn(asked.roles), ...namesIn(asked.grant)];
  const revoked = namesIn(asked.revoke);
  if (!isNew && password === '' && granted.length + revoked.length === 0)
    return messageAnswer(400, 'auth: User not updated. Use grant/revoke/password to update the user.');
  if (isNew) {
    const options = { noPassword: password === '' };
    await auth.userAdd({ name, password, options, hashedPassword: '' }, caller);
    if (name === ROOT) await auth.userGrantRole({ user: name, role: ROOT }, caller);
  } else if (password !== '') {
    await auth.userChangePassword({ name, password, hashedPassword: '' }, caller);
  }
  for (const role of granted) await auth.userGrantRole({ user: name, role }, caller);
  for (const role of revoked) await auth.userRevokeRole({ name, role }, caller);
  const { roles: names } = await auth.userGet({ name }, caller);
  return jsonLine(isNew && granted.length === 0 ? 201 : 200, { user: name, roles: names });
};

const roles: Respond = async ({ auth }, name, request) => {
  const caller = new HttpCaller(request);
  if (request.verb === 'GET' && name === '') {
    const { roles: names } = await auth.roleList({}, caller);
    const all = [...new Set([...names, ROOT])].sort();
    return jsonLine(200, { roles: await Promise.all(all.map((role) => showRole(auth, role, caller))) });
  }
  if (request.verb === 'GET') return jsonLine(200, await showRole(auth, name, caller));
  if (name === ROOT) return messageAnswer(403, 'auth: Cannot modify role root: is root role.');
  if (request.verb === 'DELETE') {
    await auth.roleDelete({ role: name }, caller);
    return DONE;
  }
  const asked = await readBody(request, 'role', name);
  const { roles: known } = await auth.roleList({}, caller);
  const isNew = !known.includes(name);
  const granted = [...accessesIn(asked.permissions), ...accessesIn(asked.grant)];
  const revoked = accessesIn(asked.revoke);
  if (isNew) await auth.roleAdd({ name }, caller);
  for (const access of granted) await setAccess(auth, name, access, true, caller);
  for (const access of revoked) await setAccess(auth, name, access, false, caller);
  if (name === GUEST) await addGuest(auth, caller);
  return jsonLine(isNew ? 201 : 200, await showRole(auth, name, caller));
};

async function addGuest(auth: AuthMethods, caller: HttpCaller): Promise<void> {
  const { users: known } = await auth.userList({}, caller);
  if (!known.includes(GUEST)) {
    const options = { noPassword: true };
    await auth.userAdd({ name: GUEST, password: '', options, hashedPassword: '' }, caller);
  }
  await auth.userGrantRole({ user: GUEST, role: GUEST }, caller);
}

async function showRole(
  auth: AuthMethods,
  role: string,
  caller: HttpCaller,
): Promise<{ readonly role: string; readonly permissions: Patterns }> {
  if (role === ROOT) return { role, permissions: { kv: { read: ['/*'], write: ['/*'] } } };
  const { perm } = await auth.roleGet({ role }, caller);
  return { role, permissions: patternsOf(perm) };
}

interface Access extends KeyRange {
  readonly type: Type.Read | Type.Write;
}

/** The v2 API grants reading and writing separately, and the v3 API has one permission for both. */
async function setAccess(
  auth: AuthMethods,
  name: string,
  { key, end, type }: Access,
  isGranted: boolean,
  caller: HttpCaller,
): Promise<void> {
  const range = { key: toBytes(key), rangeEnd: toBytes(end) };
  const other = type === Type.Read ? Type.Write : Type.Read;
  const { perm }: AuthRoleGetResponse = await auth.roleGet({ role: name }, caller);
  const before = perm.find(
    (one) => one.key.equals(range.key) && one.rangeEnd.equals(range.rangeEnd),
  )?.permType;
  const hasOther = before === other || before === Type.Readwrite;
  if (!isGranted && !hasOther) {
    await auth.roleRevokePermission({ role: name, ...range }, caller);
    return;
  }
  const permType = !isGranted ? other : hasOther ? Type.Readwrite : type;
  await auth.roleGrantPermission({ name, perm: { permType, ...range } }, caller);
}

/** Throws `invalid_argument`, in etcd's words. */
async function readBody(
  { body }: HttpRequest,
  kind: 'user' | 'role',
  name: string,
): Promise<Readonly<Record<string, unknown>>> {
  const parsed = parseJson((await body()).toString('utf8'));
  if (!isRecord(parsed)) throw new ConfetdError('invalid_argument', 'Invalid JSON in request body.');
  if (parsed[kind] === name) return parsed;
  const what = kind === 'user' ? 'User' : 'Role';
  throw new ConfetdError('invalid_argument', `${what} JSON name does not match the name in the URL`);
}

function namesIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((name) => typeof name === 'string') : [];
}

/** What `{"kv":{"read":["/web*"],"write":[]}}` lists. */
function accessesIn(value: unknown): readonly Access[] {
  const kv = fieldsOf(fieldsOf(value).kv);
  const listed = (patterns: unknown, type: Access['type']): Access[] =>
    Array.isArray(patterns) ? patterns.map((pattern) => ({ ...rangeOf(pattern), type })) : [];
  return [...listed(kv.read, Type.Read), ...listed(kv.write, Type.Write)];
}

function refusal(error: ConfetdError, name: string): HttpAnswer {
  const { message, code } = error;
  if (isUnauthorized(error)) return unauthorizedAnswer();
  if (message === etcdMessage('userNotFound'))
    return messageAnswer(404, `auth: User ${name} does not exist.`);
  if (message === etcdMessage('roleNotFound'))
    return messageAnswer(404, `auth: Role ${name} does not exist.`);
  if (message === etcdMessage('rootUserMissing') || message === etcdMessage('rootRoleMissing'))
    return messageAnswer(409, 'auth: No root user available, please create one');
  if (message === etcdMessage('invalidAuthManagement'))
    return messageAnswer(403, 'auth: Cannot delete root user while auth is enabled.');
  if (message === etcdMessage('permissionNotGranted'))
    return messageAnswer(400, 'auth: Role not updated. Use grant/revoke to update the role.');
  if (code === 'unavailable') return messageAnswer(503, message);
  // From 500 on, etcd's clients would try another member and hide the message.
  return messageAnswer(code === 'invalid_argument' ? 400 : 409, message);
}
