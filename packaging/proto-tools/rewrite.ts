// Rewrites the code that ts-proto generates, for generate.ts. A pattern that no longer fits the generator's output would
// silently drop a check, so every rewrite is verified.

/** Occurs once for each type of message, and so for each decoder. */
const MESSAGE = /^function createBase/gm;

interface Rewrite {
  readonly from: RegExp;
  /** The replacement, or a function that makes it from the whole file. */
  readonly to: string | ((code: string) => string);
  readonly oncePer?: RegExp;
  readonly removes?: RegExp;
}

/**
 * `from` is replaced with `to`, in this order, and must match in at least one file. `oncePer`: it must match as often as
 * this in every file. `removes`: no file may match this afterwards. Both are looser than `from`, so they also find a place
 * that is written in another way.
 */
const REWRITES: readonly Rewrite[] = [
  // Like Go's code, reject what isn't a valid message. Otherwise a damaged put would be one without a value.
  {
    from: /if \(\(tag & 7\) === 4 \|\| tag === 0\) \{\s*break;\s*\}\s*reader\.skip\(tag & 7\);/g,
    to: 'reader.skip(tag & 7, tag >>> 3);',
    oncePer: MESSAGE,
  },
  {
    from: /(if \(tag !== \d+\)) \{\s*break;\s*\}/g,
    to: '$1 throw wrongWireType(tag);',
    oncePer: /\btag\s*!==?/g,
  },
  {
    from: /(\n *)return message;(\s*\} finally)/g,
    to: '$1reader.endAt(end);$1return message;$2',
    oncePer: MESSAGE,
  },

  // Leave 64-bit numbers to wire.ts. The generated code throws above 2^53, but etcd's clients send the largest number for
  // "no limit". Its range check also throws for any `number` in a oneof.
  { from: /longToNumber\(reader\.(u?int64)\(\)\)/g, to: 'reader.$1Number()' },
  { from: /\nfunction longToNumber\([\s\S]*?\n\}\n/g, to: '', removes: /longToNumber/ },
  {
    from: /\n *if \((?:globalThis\.)?BigInt\.as(?:Uint|Int)N\(64, [^\n]+\) \{\s*throw new globalThis\.Error\(\s*[^\n]+?,?\s*\);\s*\}/g,
    to: '',
    removes: /BigInt\.as(?:Uint|Int)N/,
  },
  { from: /\.(u?int64)\(BigInt\(([\w.!]+)\)\)/g, to: '.$1($2)', removes: /int64\(\s*BigInt/ },

  // Allocate and copy less: see docs/decisions/0035-performance.md.
  { from: /new BinaryWriter\(\)/g, to: 'takeWriter()', oncePer: MESSAGE },
  { from: /Buffer\.alloc\(0\)/g, to: 'EMPTY', removes: /Buffer\.alloc\b/ },
  {
    from: /Buffer\.from\((reader\.bytes\(\)|\w+\.encode\(value\)\.finish\(\))\)/g,
    to: '$1',
    removes: /Buffer\.from\b/,
  },
  // Requests don't live long, so they may refer to the packet in which they have arrived.
  {
    from: /(requestDeserialize: [^=]+=>\s+\w+\.decode)\(value\)/g,
    to: '$1(new BinaryReader(value, true))',
    oncePer: /requestDeserialize/g,
  },

  {
    from: /import \{ BinaryReader, BinaryWriter \} from "@bufbuild\/protobuf\/wire";/g,
    to: (code) =>
      `import { BinaryReader, type BinaryWriter, ${/\bEMPTY\b/.test(code) ? 'EMPTY, ' : ''}takeWriter, wrongWireType } from "../wire.ts";`,
    removes: /@bufbuild/,
  },
];

/**
 * Takes and returns a map from the name of a file to its code. Throws if a rewrite doesn't match where it should, and
 * names the rewrite and the file.
 */
export function rewrite(generated: ReadonlyMap<string, string>): Map<string, string> {
  const files = new Map(generated);
  for (const { from, to, oncePer, removes } of REWRITES) {
    const failure = (what: string) =>
      new Error(
        `the rewrite of ${from} ${what}: adapt packaging/proto-tools/rewrite.ts to the output of ts-proto`,
      );
    let total = 0;
    for (const [name, before] of files) {
      const matches = count(from, before);
      const expected = oncePer === undefined ? matches : count(oncePer, before);
      if (matches !== expected) throw failure(`matched ${matches} of ${expected} places in ${name}`);
      const after = before.replace(from, typeof to === 'string' ? to : to(before));
      if (removes?.test(after)) throw failure(`left ${removes} in ${name}`);
      files.set(name, after);
      total += matches;
    }
    if (total === 0) throw failure('matched nothing');
  }
  return files;
}

function count(pattern: RegExp, text: string): number {
  return text.match(pattern)?.length ?? 0;
}
