import { readdirSync, readFileSync, readlinkSync } from 'node:fs';

/** The files below a directory that this process has mapped or open. */
export function openFiles(directory: string): string[] {
  const maps = readFileSync('/proc/self/maps', 'utf8').split('\n');
  const descriptors = readdirSync('/proc/self/fd').map((fd) => {
    try {
      return readlinkSync(`/proc/self/fd/${fd}`);
    } catch {
      // Closed meanwhile, like the descriptor of the listing itself.
      return '';
    }
  });
  return [...maps, ...descriptors].filter((line) => line.includes(`${directory}/`));
}
