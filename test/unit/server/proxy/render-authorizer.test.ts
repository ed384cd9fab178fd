import { expect, test } from 'vitest';
import { etcdError } from '../../../../src/lib/index.ts';
import { AuthService } from '../../../../src/proto/generated/etcd_rpc.ts';
import { proxyRenderAuthorizer } from '../../../../src/server/proxy/render-authorizer.ts';
import { ANONYMOUS_CALLER, type Caller } from '../../../../src/store/auth/types.ts';
import { ManualClock } from '../../../support/clocks.ts';

/** Returns a request that needs the permissions to pause all files and to run checks. With users, every token is root's. */
function control({ hasUsers = false, restrictsRender = false }) {
  const unary = async ({ path }: { readonly path: string }) => {
    if (path === AuthService.userGet.path) return { roles: ['root'] } as never;
    if (hasUsers) throw etcdError('userEmpty');
    return {} as never;
  };
  const authorizer = proxyRenderAuthorizer({
    calls: { unary },
    listKeys: async () => [],
    hasStoreCredentials: true,
    restrictsRender,
    clock: new ManualClock(),
  });
  const run = authorizer.method({
    permission: 'user',
    async run(_request: object, principal, caller) {
      await authorizer.authorizeCheck(principal, [Buffer.from('/web')], caller);
      return authorizer.allows(principal, [''], 'write');
    },
  });
  return async (caller: Partial<Caller>) =>
    await run({}, { ...ANONYMOUS_CALLER, address: '127.0.0.1', ...caller });
}

const credentials = { token: 'any', certificate: '' };
const root = { account: async () => 0 };

test("with --proxy-restrict-render, the store can't admit an account outside the admin group", async () => {
  const outsider = { restriction: 'not in the group', credentials };
  expect(await control({ hasUsers: true })(outsider)).toBe(true);
  const withUsers = control({ hasUsers: true, restrictsRender: true });
  await expect(withUsers(outsider)).rejects.toMatchObject({ code: 'permission_denied' });

  // Root, and a member of the group.
  for (const caller of [root, { credentials }]) expect(await withUsers(caller)).toBe(true);
  for (const caller of [root, {}]) expect(await control({ restrictsRender: true })(caller)).toBe(true);
});

test("root is served like any other client when it connects to its host's network address", async () => {
  for (const caller of [{ address: '10.0.0.2' }, { address: '10.0.0.1', ...root }]) {
    expect(await control({})(caller)).toBe(true);
    await expect(control({ hasUsers: true })(caller)).rejects.toThrow('user name is empty');
    expect(await control({ hasUsers: true })({ ...caller, credentials })).toBe(true);
  }
});
