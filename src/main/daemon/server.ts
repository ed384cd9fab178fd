import type { EmbeddedFeed } from '../../backends/index.ts';
import type { DaemonFlags } from '../../config/index.ts';
import type { LocalMember } from '../../fleet/index.ts';
import type {
  Exposure,
  ListenerTls,
  OwnProblems,
  Registry,
  RenderControl,
  ServeStream,
} from '../../server/index.ts';
import type { Member } from '../../store/index.ts';

export type LoadGrpcHandler = () => Promise<ServeStream>;

/** The component of the daemon that serves clients: a member, a proxy, or just the renderer's API. */
export interface DaemonServer {
  /** Undefined unless the daemon is a member. */
  readonly member?: Member;
  /** The member's keys, for the renderer and for the coordination with other hosts. */
  readonly feed?: EmbeddedFeed;
  readonly keys?: LocalMember;
  /** The locked data directory of a member or a proxy. */
  readonly dataDirectory?: string;
  /** With --demo, the link that opens the web page with the right to change keys. It must not be logged. */
  readonly pageLink?: string | undefined;
  /** The Prometheus metrics of a member or a proxy. */
  readonly registry?: Registry;
  readonly ownProblems: OwnProblems;
  /** The flags from which the renderer gets its backend. */
  readonly rendererFlags: DaemonFlags;
  /** The certificates for https:// client and metrics URLs; undefined if there is no such URL. */
  readonly tls: (() => Promise<ListenerTls>) | undefined;
  /** Tracks the listeners that other machines can reach, to warn about unprotected ones. */
  readonly exposure: Exposure;
  /** Returns warnings about settings that contradict the data directory. `member add` or `member update` may resolve one. */
  conflicts(): readonly string[];
  /**
   * Listens on the client URLs. Returns their gRPC handler, which the local socket shares.
   * @throws `port_in_use`, with a command line that uses other ports, or `usage`. Nothing is served in that case.
   */
  serve(renderer: RenderControl | undefined): Promise<LoadGrpcHandler>;
  close(): Promise<void>;
}
