import type { AuthService } from '../../proto/generated/etcd_rpc.ts';
import { requirePermission } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';
import type { MemberGate, ServiceMethods } from './method.ts';

export type AuthMethods = ServiceMethods<typeof AuthService>;

/** The Auth service. Every user may read their own record and their own roles; only root may read others. */
export function authMethods(
  { users, authRules }: Pick<MemberService, 'users' | 'authRules'>,
  gate: MemberGate,
): AuthMethods {
  type ChangeCase = Parameters<typeof users.change>[0]['$case'];
  type Change<Case> = Extract<Parameters<typeof users.change>[0], { $case: Case }>;
  /** Creates a method that proposes one kind of change to the users and roles. */
  const change = <Case extends ChangeCase>($case: Case) =>
    gate.method({
      permission: 'root',
      run: (value: Change<Case>['value'], principal) =>
        users.change({ $case, value } as Change<Case>, principal),
    });
  return {
    authEnable: change('enable'),
    authDisable: change('disable'),
    authStatus: gate.method({ permission: 'root', linearizableAuth: true, run: () => users.status() }),
    authenticate: gate.method({
      permission: 'none',
      run: (request, _principal, { address }) => users.authenticate(request, address),
    }),
    userAdd: change('userAdd'),
    userGet: gate.method({
      permission: 'user',
      linearizableAuth: true,
      run: ({ name }, { user }) => {
        if (user !== name) requirePermission(authRules, user, 'root', undefined);
        return users.user(name);
      },
    }),
    userList: gate.method({ permission: 'root', linearizableAuth: true, run: () => users.users() }),
    userDelete: change('userDelete'),
    userChangePassword: change('userChangePassword'),
    userGrantRole: change('userGrantRole'),
    userRevokeRole: change('userRevokeRole'),
    roleAdd: change('roleAdd'),
    roleGet: gate.method({
      permission: 'user',
      linearizableAuth: true,
      run: ({ role }, { user }) => {
        if (!authRules.hasRole(user, role)) requirePermission(authRules, user, 'root', undefined);
        return users.role(role);
      },
    }),
    roleList: gate.method({ permission: 'root', linearizableAuth: true, run: () => users.roles() }),
    roleDelete: change('roleDelete'),
    roleGrantPermission: change('roleGrantPermission'),
    roleRevokePermission: change('roleRevokePermission'),
  };
}
