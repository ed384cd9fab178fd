import { resolve } from 'node:path';
import { badArguments, type Invocation } from '../command.js';
import { ifImplemented } from '../request.js';

/**
 * Returns the command's file as the daemon names it; a relative path is resolved against this client's working
 * directory.
 */
export function destOf({ args }: Pick<Invocation, 'args'>, name: string): string | undefined {
  const [dest, ...more] = args;
  if (more.length > 0) throw badArguments(`${name} takes one file`);
  if (dest === '') throw badArguments(`${name}: the file's path is empty`);
  return dest === undefined ? undefined : resolve(dest);
}

export const NO_RENDERER =
  'this server renders no files: it is etcd, or confetd with --no-render; use `confetctl fleet status`, or --endpoints with the address of a renderer (127.0.0.1:2389 for confetd-render.service)';

/** Awaits a call to the renderer, and explains the error if the server has no renderer. */
export function askRenderer<T>(call: Promise<T>): Promise<T> {
  return ifImplemented(call, NO_RENDERER);
}
