export interface SrvTarget {
  /** A host name without the trailing dot. */
  readonly host: string;
  readonly port: number;
}

export interface Dns {
  /** The targets of an SRV record, preferred ones first; empty if there is no such record. Rejects if the lookup fails. */
  srv(record: string): Promise<readonly SrvTarget[]>;
  /** The IP addresses of a host; empty if they can't be found. */
  addresses(host: string): Promise<readonly string[]>;
}
