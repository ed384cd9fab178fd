// Rewrites the code that ts-proto generates, for generate.mjs: it then reads and writes with wire.ts, which is several
// times faster than the package for which it was made, and refuses damaged messages. A pattern that no longer fits the
// generator's output would silently drop such a check, so every rewrite is verified.

/** Occurs once for each type of message, and so for each decoder. */
const MESSAGE = /^function createBase/gm;

/**
 * `from` is replaced with `to`, in this order, and must match in at least one file. `oncePer`: it must match as often as
 * this in every file. `removes`: no file may match this afterwards. Both are looser than `from`, so they also find a place
 * that is written in another way.
 */
const REWRITES = [
  {
    from: /import \{ BinaryReader, BinaryWriter \} from "@bufbuild\/protobuf\/wire";/g,
    to: 'import { BinaryReader, BinaryWriter, EMPTY, wrongWireType } from "../wire.js";',
    removes: /@bufbuild/,
  },
  { from: /Buffer\.alloc\(0\)/g, to: 'EMPTY', removes: /Buffer\.alloc\b/ },
  { from: /Buffer\.from\(reader\.bytes\(\)\)/g, to: 'reader.bytes()', oncePer: /reader\.bytes\(/g },
  { from: /Buffer\.from\((\w+\.encode\(value\)\.finish\(\))\)/g, to: '$1', removes: /Buffer\.from\b/ },
  // Requests don't live long, so they may refer to the packet in which they have arrived.
  {
    from: /(requestDeserialize: [^=]+=>\s+\w+\.decode)\(value\)/g,
    to: '$1(new BinaryReader(value, true))',
    oncePer: /requestDeserialize/g,
  },
  // Like Go's code, refuse what isn't a valid message. Otherwise a damaged put would be one without a value.
  {
    from: /if \(\(tag & 7\) === 4 \|\| tag === 0\) \{\s*break;\s*\}\s*reader\.skip\(tag & 7\);/g,
    to: 'reader.skip(tag);',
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
  { from: /longToNumber\(reader\.(u?int64)\(\)\)/g, to: 'reader.$1Number()' },
  { from: /\nfunction longToNumber\([\s\S]*?\n\}\n/g, to: '', removes: /longToNumber/ },
  {
    from: /\(reader as any\)\.__tsProtoDecodeDepth(?: \?\? 0)?/g,
    to: 'reader.depth',
    removes: /reader as any/,
  },
  // The generator's range checks build two BigInts for every field of a hot message; what we encode is a safe integer or
  // a bigint that came out of a 64-bit field.
  {
    from: /\n *if \((?:globalThis\.)?BigInt\.as(?:Uint|Int)N\(64, [^\n]+\) \{\s*throw new globalThis\.Error\(\s*[^\n]+?,?\s*\);\s*\}/g,
    to: '',
    removes: /BigInt\.as(?:Uint|Int)N/,
  },
  // Most numbers are small, and the writer is faster with a number than with a BigInt.
  { from: /\.(u?int64)\(BigInt\(([\w.!]+)\)\)/g, to: '.$1($2)', removes: /int64\(\s*BigInt/ },
  { from: /, EMPTY, (?=wrongWireType \}(?![\s\S]*EMPTY))/g, to: ', ' },
];

/**
 * Takes and returns a map from the name of a file to its code. Throws if a rewrite doesn't match where it should, and
 * names the rewrite and the file.
 */
export function rewrite(generated) {
  const files = new Map(generated);
  for (const { from, to, oncePer, removes } of REWRITES) {
    const failure = (what) =>
      new Error(`the rewrite of ${from} ${what}: adapt src/proto/rewrite.mjs to the output of ts-proto`);
    let total = 0;
    for (const [name, before] of files) {
      const matches = count(from, before);
      const expected = oncePer === undefined ? matches : count(oncePer, before);
      if (matches !== expected) throw failure(`matched ${matches} of ${expected} places in ${name}`);
      const after = before.replace(from, to);
      if (removes?.test(after)) throw failure(`left ${removes} in ${name}`);
      files.set(name, after);
      total += matches;
    }
    if (total === 0) throw failure('matched nothing');
  }
  return files;
}

function count(pattern, text) {
  return text.match(pattern)?.length ?? 0;
}
