// Reads the doc comments of the template functions from their source files, so that the programs needn't load them.
// `define` in src/templates/function.ts describes the format.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const DIRECTORIES = ['src/templates/functions', 'src/templates/engines/gotemplate/builtins'];

/** A doc comment, and the name of the function or else the array that it precedes. */
const COMMENT = /\/\*\*((?:(?!\*\/).)*)\*\/\s*(?:(?:define|goFunction)\(\s*'(\w+)'|export const \w+ = \[)/gs;

export interface FunctionDoc {
  readonly name: string;
  /** The name and those of the parameters, separated by spaces. */
  readonly signature: string;
  readonly aliases: readonly string[];
  readonly section: string;
  /** Markdown, on one line. */
  readonly description: string;
  readonly example: string;
  /** Whether the example must fail. */
  readonly fails: boolean;
}

interface Comment {
  /** The text before the tags, on one line. */
  readonly text: string;
  /** The rest of each line that begins with `@`, by the tag's name. */
  readonly tags: Readonly<Record<string, string>>;
}

function parseComment(body: string): Comment {
  const lines = body.split('\n').map((line) => line.replace(/^\s*(\* ?)?/, '').trimEnd());
  const tags = lines.flatMap((line) => {
    const [, name, value] = /^@(\w+) (.*)$/.exec(line) ?? [];
    return name === undefined ? [] : [[name, value]];
  });
  const text = lines.filter((line) => line !== '' && !line.startsWith('@')).join(' ');
  return { text, tags: Object.fromEntries(tags) };
}

/** The comments that have tags, by function. Each has the `@section` of its array, unless it has its own. */
function readComments(): ReadonlyMap<string, Comment> {
  const comments = new Map<string, Comment>();
  const paths = DIRECTORIES.flatMap((directory) =>
    readdirSync(directory).map((name) => join(directory, name)),
  );
  for (const path of paths) {
    let section = '';
    for (const [, body = '', name] of readFileSync(path, 'utf8').matchAll(COMMENT)) {
      const { text, tags } = parseComment(body);
      if (name === undefined) section = tags.section ?? '';
      else if (Object.keys(tags).length > 0) comments.set(name, { text, tags: { section, ...tags } });
    }
  }
  return comments;
}

/** Describes these functions in the same order, except for aliases. Throws if a comment is missing or incomplete. */
export function readFunctionDocs(names: readonly string[]): readonly FunctionDoc[] {
  const comments = readComments();
  const aliasOf = (name: string) => comments.get(name)?.tags.alias;
  return names.flatMap((name) => {
    const { text, tags }: Comment = comments.get(name) ?? { text: '', tags: {} };
    if (tags.alias !== undefined && names.includes(tags.alias) && aliasOf(tags.alias) === undefined)
      return [];
    const [, signature = '', description = ''] = /^`([^`]+)`: (.+)$/.exec(text) ?? [];
    const { section, failingExample, example = failingExample } = tags;
    if (signature.split(' ')[0] !== name || !section || example === undefined)
      throw new Error(
        `${name} needs a doc comment with its signature, a description, a @section and an @example`,
      );
    const aliases = names.filter((other) => aliasOf(other) === name);
    return [{ name, signature, aliases, section, description, example, fails: failingExample !== undefined }];
  });
}
