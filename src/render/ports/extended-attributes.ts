import type { RunCommand } from '../../command/types.js';
import type { Log } from '../../io/log.js';
import { Slots } from './slots.js';

/** Maximum number of paths on one command line. */
const MAX_PATHS = 256;
const MAX_COPIES = 8;
const TIMEOUT_MS = 10_000;

/** The paths for one run of a program, and those of them that have attributes. */
interface Batch {
  readonly paths: string[];
  readonly found: Promise<ReadonlySet<string>>;
}

/**
 * Reads and copies ACLs and extended attributes, including SELinux labels. Node.js can't, so this runs programs:
 * `getfattr`, or `ls` where that isn't installed (it shows only ACLs and labels), and `cp`.
 */
export class ExtendedAttributes {
  readonly #run: RunCommand;
  readonly #log: Log;
  readonly #copies = new Slots(MAX_COPIES);
  readonly #runs = new Slots(1);
  /** The newest batch, until its run begins. */
  #open: Batch | undefined;
  #hasGetfattr = true;
  #warned = false;

  constructor(run: RunCommand, log: Log) {
    this.#run = run;
    this.#log = log;
  }

  /** Whether a file has any. Calls made while a program runs are batched for the next run. */
  async has(path: string): Promise<boolean> {
    if (this.#open === undefined || this.#open.paths.length === MAX_PATHS) this.#open = this.#newBatch();
    this.#open.paths.push(path);
    return (await this.#open.found).has(path);
  }

  /** Copies them to an existing file, with mode and owner. Its content stays as it is. */
  async copy(from: string, to: string): Promise<void> {
    const command = ['cp', '--attributes-only', '--preserve=all', '--', from, to];
    const { ok, outcome, output } = await this.#copies.run(() =>
      this.#run(command, { timeoutMs: TIMEOUT_MS }),
    );
    const said = [outcome, output.trim()].filter((text) => text !== '').join(': ');
    if (!ok) {
      throw new Error(
        `the ACL and extended attributes of ${from} can't be copied to the new file (${said}): write in_place = true to keep the file itself, or remove them with setfacl -b and setfattr -x`,
      );
    }
    // `cp` reports attributes that only a more privileged user may set, but still succeeds.
    if (output.trim() !== '')
      this.#log.warn({ path: from }, `not all attributes of ${from} are kept: ${said}`);
  }

  #newBatch(): Batch {
    const paths: string[] = [];
    const found = this.#runs.run(async () => {
      // Lets passes that begin together share one batch.
      await Promise.resolve();
      if (this.#open?.paths === paths) this.#open = undefined;
      return this.#find(paths);
    });
    return { paths, found };
  }

  async #find(paths: readonly string[]): Promise<ReadonlySet<string>> {
    if (this.#hasGetfattr) {
      const found = await this.#printed(['getfattr', '--absolute-names', '-m', '-', '--', ...paths]);
      if (found !== undefined) return new Set(parseGetfattr(found));
      this.#hasGetfattr = false;
    }
    const listed = await this.#printed(['ls', '-ldU', '--quoting-style=escape', '--', ...paths]);
    const lines = listed?.split('\n').filter((line) => /^[-a-zA-Z]{10}/.test(line)) ?? [];
    if (lines.length === paths.length) {
      return new Set(paths.filter((_path, at) => /[+.@]/.test(lines[at]?.[10] ?? '')));
    }
    // A file has disappeared meanwhile, so the lines can't be matched to the paths. Copying from a file without
    // attributes does no harm.
    if (lines.length > 0) return new Set(paths);
    if (!this.#warned) {
      const message =
        'files lose their ACLs and extended attributes when they are replaced: install getfattr (package attr)';
      this.#log.warn({}, message);
    }
    this.#warned = true;
    return new Set();
  }

  /** Returns the complete output of a program; undefined if it isn't installed. */
  async #printed(command: readonly string[]): Promise<string | undefined> {
    const chunks: Buffer[] = [];
    const onOutput = (chunk: Buffer): void => void chunks.push(chunk);
    const { exitCode, outcome } = await this.#run(command, { timeoutMs: TIMEOUT_MS, onOutput });
    // Both programs report files that have disappeared meanwhile, and exit with a code.
    if (exitCode !== undefined) return Buffer.concat(chunks).toString();
    if (outcome.startsWith('not ')) return undefined;
    throw new Error(`can't read the extended attributes of files: ${command[0]}: ${outcome}`);
  }
}

/** The entry of each file starts with `# file: PATH`, where special characters are octal escapes. */
function parseGetfattr(output: string): string[] {
  return [...output.matchAll(/^# file: (.*)$/gm)].map(([, path = '']) =>
    path.replace(/\\(\d{3})/g, (_all, digits: string) => String.fromCharCode(Number.parseInt(digits, 8))),
  );
}
