/** Bytes per native comparison, which is many times faster than a loop over them. */
const BLOCK = 1024;

/** The number of bytes that two texts have in common at their start, and after that at their end. */
export function commonEnds(a: Buffer, b: Buffer): { readonly head: number; readonly tail: number } {
  const shorter = Math.min(a.length, b.length);
  let head = 0;
  while (head + BLOCK <= shorter && isSameBlock(a, head, b, head)) head += BLOCK;
  while (head < shorter && a[head] === b[head]) head++;

  const rest = shorter - head;
  let tail = 0;
  while (tail + BLOCK <= rest && isSameBlock(a, a.length - tail - BLOCK, b, b.length - tail - BLOCK))
    tail += BLOCK;
  while (tail < rest && a[a.length - 1 - tail] === b[b.length - 1 - tail]) tail++;
  return { head, tail };
}

function isSameBlock(a: Buffer, inA: number, b: Buffer, inB: number): boolean {
  return a.compare(b, inB, inB + BLOCK, inA, inA + BLOCK) === 0;
}
