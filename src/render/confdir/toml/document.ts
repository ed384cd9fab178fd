import { placeOfBadByte, type TextPlace } from '../../../lib/text/index.js';
import type { Problem } from '../types.js';
import { Fields } from './fields.js';
import { Positions } from './positions.js';
import { parseToml, type TomlTable } from './parse.js';

export interface TomlDocument {
  readonly root: Fields;
  readonly table: TomlTable;
}

/** Parses a TOML file. Returns undefined if it can't be parsed; the reason is then added to `problems`. */
export function openDocument(bytes: Buffer, file: string, problems: Problem[]): TomlDocument | undefined {
  const fault = ({ line, column }: TextPlace, message: string): undefined => {
    problems.push({ severity: 'error', file, line, column, message });
    return undefined;
  };
  let text: string;
  try {
    text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
  } catch {
    return fault(placeOfBadByte(bytes), 'not UTF-8 text: save the file in that encoding');
  }
  // Not only a warning: the files that it defined would no longer be updated, and everything would look healthy.
  if (text.trim() === '') {
    return fault(
      { line: 1, column: 1 },
      'the file is empty, perhaps because the disk was full when it was saved: restore it, delete it, or write a comment into it to define nothing',
    );
  }
  const { table, fault: syntax } = parseToml(text);
  if (syntax !== undefined) return fault(syntax, syntax.message);
  return { root: new Fields(table, [], file, new Positions(text), problems), table };
}
