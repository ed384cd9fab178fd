import type { OtherHosts } from '../../api/methods/render/render.js';
import type { FileControl } from '../../api/methods/render/render-control.js';
import { ConfetdError } from '../../base/errors.js';
import { type HostRequest, HostRequests } from '../../fleet/requests.js';
import type { Clock } from '../../io/clock.js';
import type { MemberService } from '../../member/types.js';
import { RenderWhyResponse } from '../../proto/generated/render.js';
import { memberKeys, ownPorts } from './own-keys.js';

/** The renderers of all hosts that report to the cluster. `own` is the name of this host. */
export function otherHosts(
  own: string,
  render: FileControl,
  member: MemberService,
  clock: Clock,
): OtherHosts {
  const requests = new HostRequests(ownPorts(memberKeys(member), clock));
  return (host) => {
    if (host === own) return render;
    let subtrees: readonly string[] | undefined;
    const ask = (call: keyof FileControl, ...values: HostRequest['arguments']) => {
      const isByUser = member.rules.isEnabled;
      return requests.ask(host, { call, arguments: values, isByUser, ...(subtrees && { subtrees }) });
    };
    return {
      why: async (...values) => {
        const explained = RenderWhyResponse.fromPartial((await ask('why', ...values)) as object);
        ({ subtrees } = explained);
        return explained;
      },
      pause: async (...values) => void (await ask('pause', ...values)),
      resume: async (dest) => void (await ask('resume', dest)),
      accept: async (dest) => (await ask('accept', dest)) as string[],
      retry: async (dest) => (await ask('retry', dest)) as string[],
    };
  };
}

/** Characters of a list that is passed on. The keys of the store aren't made for megabytes. */
const MAX_WHY = 50_000;

/**
 * Does what another host asks for. `hasMember`: this host decides itself who may change what its renderer does; without
 * a member, only users of the cluster may, and whoever is logged in on this host.
 */
export async function perform(
  render: FileControl,
  { call, arguments: [dest = '', ...more], isByUser, subtrees }: HostRequest,
  hasMember: boolean,
): Promise<unknown> {
  const file = String(dest);
  if (call === 'why') return await shortWhy(render, file, String(more[0]), Number(more[1]));
  if (!hasMember && !isByUser)
    throw new ConfetdError(
      'permission_denied',
      'confetd: without users in the cluster, only this host itself may change what it renders: run the command there',
    );
  if (subtrees !== undefined && !(await seesOnly(render, file, subtrees)))
    throw new ConfetdError(
      'permission_denied',
      `confetd: permissions were checked for other keys than those of ${file}`,
    );
  switch (call) {
    case 'pause':
      return await render.pause(file, Number(more[0]));
    case 'resume':
      return await render.resume(file);
    case 'accept':
      return await render.accept(file);
    case 'retry':
      return await render.retry(file);
    default:
      throw new ConfetdError('unimplemented', `confetd: this host runs a version that has no ${call}`);
  }
}

async function seesOnly(render: FileControl, dest: string, subtrees: readonly string[]): Promise<boolean> {
  const { subtrees: own } = await render.why(dest, '', 0);
  // Only who may change all files may change one without keys.
  return own.length > 0 && own.every((subtree) => subtrees.includes(subtree));
}

/** With as many entries as fit. */
async function shortWhy(
  render: FileControl,
  dest: string,
  resource: string,
  limit: number,
): Promise<RenderWhyResponse> {
  for (let most = limit; ; most = Math.floor(most / 4)) {
    const explained = await render.why(dest, resource, most);
    if (most === 0 || JSON.stringify(explained).length <= MAX_WHY) return explained;
  }
}
