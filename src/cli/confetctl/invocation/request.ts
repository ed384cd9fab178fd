import type { Method } from '../../../client/index.ts';
import type { ResponseHeader } from '../../../proto/generated/etcd_rpc.ts';
import type { Message } from '../../output/printer.ts';
import type { Invocation } from './command.ts';

/** Makes a write whose response has only a header, and prints the response; `text` is for the `simple` format. */
export async function writeAndPrint<
  Request,
  Response extends { readonly header: ResponseHeader | undefined },
>(invocation: Invocation, method: Method<Request, Response>, request: Request, text: string): Promise<void> {
  const response = await invocation.call(method, request, 'write');
  await printMessage(invocation, response, { text, fields: '' });
}

/** Prints a response in the format of --write-out. */
export async function printMessage(
  invocation: Invocation,
  { header }: { readonly header: ResponseHeader | undefined },
  formats: Pick<Message, 'text' | 'json' | 'fields'>,
): Promise<void> {
  const printer = await invocation.printer();
  await invocation.print(printer.message({ ...formats, header }));
}
