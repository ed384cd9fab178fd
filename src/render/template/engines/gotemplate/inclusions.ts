import { allNodes } from './parse/nodes.js';
import type { Source } from './parse/token-stream.js';
import type { Program } from './program.js';

/** A call of `include` and its position. */
export interface Inclusion {
  /** Undefined if the name is computed at render time. */
  readonly name: string | undefined;
  readonly source: Source;
  readonly at: number;
}

/** Returns the files that a file's templates include. Templates that the file itself defines aren't counted. */
export function inclusions({ source, trees }: Program): Inclusion[] {
  const found: Inclusion[] = [];
  for (const node of allNodes(trees.values())) {
    if (node.type !== 'command') continue;
    const [first, argument] = node.operands;
    if (first.type !== 'identifier' || first.name !== 'include') continue;
    const name = argument?.type === 'string' ? argument.text : undefined;
    const isOwn = name !== undefined && name !== source.name && trees.has(name);
    if (!isOwn) found.push({ name, source, at: (argument ?? first).at });
  }
  return found;
}
