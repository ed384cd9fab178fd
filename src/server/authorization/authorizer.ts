import { ConfetdError } from '../../lib/index.js';
import {
  type AccessPolicy,
  ANONYMOUS,
  type Author,
  type Credentials,
  requirePermission,
} from '../../store/auth/index.js';
import type { MemberService } from '../../store/index.js';

type Member = Pick<MemberService, 'rules' | 'authenticator' | 'linearizable'>;

/** A request before it is known who makes it. */
export interface AccessRequest<Request> {
  readonly credentials: Credentials;
  readonly permission: AccessPolicy<Request>;
  readonly request: Request;
  /** The user of callers without credentials, if he exists. */
  readonly guest: string;
  /** The request needs no agreement of the cluster, so neither does its refusal. */
  readonly isLocal: boolean;
}

/** Finds out who makes a request, and whether he may. */
export class Authorizer {
  readonly #member: Member;
  #lastWithoutUser = ANONYMOUS;

  constructor(member: Member) {
    this.#member = member;
  }

  /** Throws or rejects with etcd's errors. Returns a promise only if it must wait. */
  admit<Request>(applicant: AccessRequest<Request>): Author | Promise<Author> {
    const { credentials, guest } = applicant;
    const author = this.#member.authenticator.identify(credentials);
    if (author instanceof Promise) return author.then((found) => this.#judge(found, applicant));
    return this.#judge(author.user === '' && guest !== '' ? { ...author, user: guest } : author, applicant);
  }

  /**
   * The author while authentication is off. Usually the same object for each request of a client, because the log encodes
   * each object once.
   */
  withoutUser(certificate: string): Author {
    if (certificate === '') return ANONYMOUS;
    if (certificate !== this.#lastWithoutUser.certificate)
      this.#lastWithoutUser = { ...ANONYMOUS, certificate };
    return this.#lastWithoutUser;
  }

  /** The author as far as he is known without waiting: for streams that were opened without authentication. */
  identifyNow(credentials: Credentials): Author {
    try {
      const author = this.#member.authenticator.identify(credentials);
      if (!(author instanceof Promise)) return author;
      // Its client connects again, and then there is time to wait.
      author.catch(() => {});
    } catch (error) {
      if (!(error instanceof ConfetdError)) throw error;
    }
    return ANONYMOUS;
  }

  #judge<Request>(author: Author, applicant: AccessRequest<Request>): Author | Promise<Author> {
    const { rules } = this.#member;
    const { permission, request, isLocal } = applicant;
    try {
      requirePermission(rules, author.user, permission, request);
    } catch (error) {
      if (isLocal || !(error instanceof ConfetdError)) throw error;
      return this.#reauthorize(author, applicant);
    }
    return author.authRevision === rules.revision ? author : { ...author, authRevision: rules.revision };
  }

  /** The permission may have been granted through another member a moment ago. */
  async #reauthorize<Request>(
    author: Author,
    { permission, request }: AccessRequest<Request>,
  ): Promise<Author> {
    const { rules } = this.#member;
    await this.#member.linearizable();
    requirePermission(rules, author.user, permission, request);
    return { ...author, authRevision: rules.revision };
  }
}
