import { basename, isAbsolute } from 'node:path';
import type { ErrorPosition } from '../../lib/index.ts';
import type { ConfigProblem, Resource } from '../confdir/index.ts';
import type { Reason } from '../model/index.ts';

type Place = Pick<Resource, 'position' | 'srcPath'>;

/** Converts an error to a problem at its position, or at the resource if it has none. */
export function locateError(
  message: string,
  position: ErrorPosition | undefined,
  resource: Place,
): ConfigProblem {
  if (position === undefined) return problemAt(resource.position, message);
  if (isAbsolute(position.file)) return problemAt(position, message);
  // Of a file that a Go template includes, only the base name is known.
  const isMain = position.file === basename(resource.srcPath);
  return problemAt(isMain ? { ...position, file: resource.srcPath } : resource.position, message);
}

export function locateReason(reason: Reason, message: string, resource: Place): ConfigProblem {
  return locateError(message, reason.code === 'TemplateFailed' ? reason.position : undefined, resource);
}

/** A problem is printed after its position, so a message that begins with the same one doesn't repeat it. */
export function problemAt({ file, line, column }: ErrorPosition, message: string): ConfigProblem {
  const prefix = [`${file}:${line}:${column}: `, `${file}:${line}: `].find((one) => message.startsWith(one));
  return { severity: 'error', file, line, column, message: message.slice(prefix?.length) };
}
