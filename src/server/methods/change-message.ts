import { parseChangeMessage, type Thenable } from '../../lib/index.ts';
import type { ResponseHeader } from '../../proto/generated/etcd_rpc.ts';
import type { Caller, Principal } from '../../store/auth/index.ts';
import type { MemberService } from '../../store/index.ts';

/**
 * Makes the handler of a method that changes keys. It passes the caller's message to `write` if the cluster can keep
 * it, and confirms that in the response. Otherwise the change is made without the message.
 */
export function withMessage<Request, Response extends { header: ResponseHeader | undefined }>(
  member: Pick<MemberService, 'keepsMessages'>,
  write: (request: Request, principal: Principal) => Thenable<Response>,
): (request: Request, principal: Principal, caller: Caller) => Thenable<Response> {
  const writeAndConfirm = async (request: Request, principal: Principal): Promise<Response> => {
    const response = await write(request, principal);
    return { ...response, header: response.header && { ...response.header, messageKept: true } };
  };
  return (request, principal, { encodedMessage }) => {
    if (!encodedMessage) return write(request, principal);
    const message = parseChangeMessage(encodedMessage);
    return member.keepsMessages
      ? writeAndConfirm(request, { ...principal, message })
      : write(request, principal);
  };
}
