import { ConfetdError, type ErrorPosition } from '../../../lib/index.ts';
import { type Phrase, phrase } from '../../phrase.ts';

/** A position in a template; line and column start at 1. `text` is the source text there, for errors. */
export interface SourceLocation extends ErrorPosition {
  readonly text: string;
}

/** Returns the position of a node. */
export function locate(file: string, node: hbs.AST.Node, text = ''): SourceLocation {
  const { line, column } = node.loc.start;
  return { file, line, column: column + 1, text };
}

export function describeLocation({ file, line, column }: SourceLocation): string {
  return `${file}:${line}:${column}`;
}

/** Creates a `template` error that begins with its position. */
export function templateError(
  location: SourceLocation,
  message: Phrase | string,
  cause?: unknown,
): ConfetdError {
  const { file, line, column } = location;
  const position = describeLocation(location);
  const { text, summary } = phrase`${message}`;
  // The template's code shows where the values that are left out have come from.
  const code = summary === text || summary.startsWith(location.text) ? '' : `${location.text}: `;
  return new ConfetdError('template', `${position}: ${text}`, {
    cause,
    summary: `${position}: ${code}${summary}`,
    position: { file, line, column },
  });
}
