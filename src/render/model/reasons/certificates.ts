// What can be wrong with a certificate or its key, for the reasons and warnings that report it.

export type CertificateProblem =
  /** `atMs` is the end or the beginning of its validity, in Unix milliseconds. `isOfList`: it is a revocation list. */
  | { readonly kind: 'expired' | 'notYetValid'; readonly atMs: number; readonly isOfList?: true }
  /** A certificate follows its issuer; or the file has a chain, but not that of its certificate. */
  | { readonly kind: 'order' | 'otherIssuer' };

/** The key belongs to no certificate of the chain, or to a later one. */
export interface KeyProblem {
  readonly kind: 'mismatch' | 'notFirst';
}

/** Why a service couldn't use a certificate or key. `other` is the file with the other half, if it may be named. */
export type PairProblem = (
  | KeyProblem
  /** There is no file with the key. */
  | { readonly kind: 'missing' }
  /** The account that reads the file for each handshake isn't allowed to. */
  | { readonly kind: 'unreadable'; readonly user: string }
) & { readonly other?: string | undefined };

export function pairText(problem: PairProblem, dest: string): string {
  if (problem.kind === 'unreadable')
    return `the workers read this file for each handshake, and their account ${problem.user} couldn't: set its owner, group or mode`;
  const other = problem.other === undefined ? '' : ` (the other half is ${problem.other})`;
  const what = problem.kind === 'missing' ? 'the certificate has no private key' : certificateText(problem);
  return `${what}${other}: ${dest} is left as it is until they make a pair`;
}

export function certificateText(problem: CertificateProblem | KeyProblem): string {
  switch (problem.kind) {
    case 'expired':
      return `${problem.isOfList ? 'the revocation list' : 'the certificate, or its issuer in the chain,'} expired at ${new Date(problem.atMs).toISOString()}`;
    case 'notYetValid':
      return `by this host's clock, the ${problem.isOfList ? 'revocation list' : 'certificate'} isn't valid before ${new Date(problem.atMs).toISOString()}`;
    case 'order':
    case 'notFirst':
      return "the chain is in the wrong order (the server's certificate comes first, and each issuer follows what it has signed)";
    case 'otherIssuer':
      return "the certificate's issuer isn't in the chain that follows it";
    case 'mismatch':
      return "the certificate and the private key don't belong together";
  }
}
