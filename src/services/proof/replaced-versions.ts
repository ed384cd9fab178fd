import { hash } from 'node:crypto';
import { ownedBytes } from '../../lib/index.ts';
import { hasPreviousPlaceholder } from '../../lib/subprocess/index.ts';
import { loadingOf } from '../recipe/roles.ts';
import type { FileChange, ServiceSpec } from '../types.ts';
import type { ComparisonRequest } from './compare.ts';

const MAX_VERSIONS = 8;

/**
 * The earlier versions of files that aren't in effect. What a service has kept after its removal from a file is missing
 * from all later versions, so only a comparison with these finds it. They may be secret, and stay in memory.
 */
export class ReplacedVersions {
  readonly #byDest = new Map<string, readonly Buffer[]>();

  /** The comparison for a file; undefined if its role has none. */
  comparisonFor(spec: ServiceSpec, file: FileChange): ComparisonRequest | undefined {
    const {
      compareCmd: command,
      compareAsService: asService,
      checkUser,
      proofTimeoutMs: retryForMs,
    } = loadingOf(spec, file);
    return command === undefined
      ? undefined
      : { command, asService, checkUser, dest: file.dest, previous: this.#of(file), retryForMs };
  }

  /** Whether a comparison can miss what has kept the file from being in effect, as after a restart of confetd. */
  lacksPreviousVersions(spec: ServiceSpec, file: FileChange): boolean {
    const { dest, after, notInEffect } = file;
    const { compareCmd } = loadingOf(spec, file);
    if (notInEffect === undefined || compareCmd === undefined || !hasPreviousPlaceholder(compareCmd))
      return false;
    return !this.#byDest.has(dest) && (after === undefined || contentDigest(after) !== notInEffect.content);
  }

  /** Remembers the version that a change has replaced. */
  add(file: FileChange): void {
    const isComplete = file.notInEffect === undefined || this.#byDest.has(file.dest);
    const versions = this.#of(file);
    if (isComplete && versions.length <= MAX_VERSIONS) this.#byDest.set(file.dest, versions.map(ownedBytes));
    else this.#byDest.delete(file.dest);
  }

  delete(dest: string): void {
    this.#byDest.delete(dest);
  }

  #of({ dest, before, notInEffect }: FileChange): readonly Buffer[] {
    const earlier = (notInEffect && this.#byDest.get(dest)) ?? [];
    return before === undefined || earlier.some((version) => version.equals(before))
      ? earlier
      : [...earlier, before];
  }
}

export function contentDigest(content: Buffer | undefined): string {
  return content === undefined ? '' : hash('sha256', content);
}
