import { basename } from 'node:path';
import type { Problem, Resource } from '../confdir/index.js';

/**
 * Matches `FILE:LINE:COLUMN: message`, as the Handlebars engine and the conf.d reader write it; the column is optional.
 */
const POSITION_PREFIX = /^(\/[^\n]*?):(\d+)(?::(\d+))?: (.*)$/s;
/** Matches errors of Go templates, which name a template by its base name. */
const GO_POSITION = /(?:^|[\s,])template: ([^\s:]+):(\d+)(?::(\d+))?: /;

/** Converts an error message to a problem at the position that it names, or at the resource if it names none. */
export function locateError(
  message: string,
  { position, srcPath }: Pick<Resource, 'position' | 'srcPath'>,
): Problem {
  const severity = 'error';
  const positioned = POSITION_PREFIX.exec(message);
  if (positioned !== null) {
    const [, file = '', line, column = '0', text = ''] = positioned;
    return { severity, file, line: Number(line), column: Number(column), message: text };
  }
  const go = GO_POSITION.exec(message);
  const [, name, line, column = '0'] = go ?? [];
  // For an included file, only the base name is known.
  if (name === basename(srcPath))
    return { severity, file: srcPath, line: Number(line), column: Number(column), message };
  return { severity, ...position, message };
}
