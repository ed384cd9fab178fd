import type { IncomingHttpHeaders } from 'node:http';
import { unescape as percentDecoded } from 'node:querystring';
import { TLSSocket } from 'node:tls';
import { MESSAGE_HEADER, USER_HEADER } from '../../lib/index.ts';
import type { Caller, Credentials } from '../../store/auth/index.ts';
import { accountNameOf, accountOf, FORWARDING_HEADERS } from '../authorization/connection-accounts.ts';
import { presentedPageToken } from '../authorization/page-token.ts';
import { REQUIRE_AUTHENTICATION, requestRestriction } from '../authorization/restricted-callers.ts';
import { clientAddress } from '../connection/unix-socket.ts';
import type { HttpRequest } from './router.ts';

/** The client of an HTTP request. */
export class HttpCaller implements Caller {
  protected readonly request: Pick<HttpRequest, 'headers' | 'response'>;

  constructor(request: Pick<HttpRequest, 'headers' | 'response'>) {
    this.request = request;
  }

  get requiresLeader(): boolean {
    return false;
  }

  get address(): string {
    return clientAddress(this.request.response.req.socket);
  }

  /** Undefined for requests through a proxy: the account would be that of the proxy. */
  get accountName(): string | undefined {
    const { headers, response } = this.request;
    return FORWARDING_HEADERS.some((name) => name in headers)
      ? undefined
      : accountNameOf(response.req.socket);
  }

  /** The denial message for a local account outside --admin-group; undefined for other callers. */
  get restriction(): string | undefined {
    const { headers, response } = this.request;
    return requestRestriction(response.req, headers[REQUIRE_AUTHENTICATION]);
  }

  get credentials(): Credentials {
    const { certificate } = this;
    const login = parseBasicAuth(this.request.headers, this.address);
    return login === undefined ? { token: '', certificate } : { token: '', certificate, login };
  }

  get pageToken(): string | undefined {
    return presentedPageToken(this.request.headers);
  }

  /**
   * The common name of the client certificate. Empty for requests through a proxy: the certificate would be that of the
   * proxy.
   */
  get certificate(): string {
    const { headers, response } = this.request;
    return headers.via === undefined ? peerCommonName(response.req.socket) : '';
  }
}

/** A malformed header yields credentials that fail to log in, so that the request isn't treated as anonymous. */
function parseBasicAuth({ authorization }: IncomingHttpHeaders, address: string): Credentials['login'] {
  if (authorization === undefined) return undefined;
  const [, encoded = ''] = /^basic +([\w+/=-]+)$/i.exec(authorization) ?? [];
  const [, user = '', password = ''] =
    /^([^:]*):(.*)$/s.exec(Buffer.from(encoded, 'base64').toString()) ?? [];
  return { user, password, address };
}

/** The common name in the certificate of a socket's peer; empty if there is none. */
export function peerCommonName(socket: unknown): string {
  if (!(socket instanceof TLSSocket)) return '';
  const name: unknown = socket.getPeerCertificate().subject?.CN;
  return typeof name === 'string' ? name : '';
}

/** The client of the JSON gateway. Its certificate names no user, as in etcd. */
export class GatewayCaller extends HttpCaller {
  override get requiresLeader(): boolean {
    return this.request.headers['grpc-metadata-hasleader'] === 'true';
  }

  override get credentials(): Credentials {
    return { token: this.request.headers.authorization ?? '', certificate: '' };
  }

  get claimedUser(): string {
    return percentDecoded(this.request.headers[USER_HEADER]?.toString() ?? '');
  }

  get encodedMessage(): string | undefined {
    return this.request.headers[MESSAGE_HEADER]?.toString();
  }

  /** Undefined for requests through a proxy, like `accountName`. */
  async httpAccount(): Promise<number | undefined> {
    const { headers, response } = this.request;
    return FORWARDING_HEADERS.some((name) => name in headers)
      ? undefined
      : await accountOf(response.req.socket);
  }

  onDisconnect(onCancel: () => void): void {
    const { response } = this.request;
    response.once('close', () => {
      if (!response.writableFinished) onCancel();
    });
  }
}
