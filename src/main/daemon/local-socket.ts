import { chmod, chown } from 'node:fs/promises';
import { createServer, type Socket } from 'node:net';
import { resolve } from 'node:path';
import {
  backendNames,
  type Config,
  type DaemonFlags,
  dataDirectory,
  servesKeys,
} from '../../config/index.ts';
import { ConfetdError, crc32c, messageOf, parseUnixUrl } from '../../lib/index.ts';
import { findGroup, shareWithGroup } from '../../lib/linux/index.ts';
import { listenLocally } from '../../lib/local-socket/index.ts';
import { type AdminGroup, importLocalApi, type LocalApi, type ServeStream } from '../../server/index.ts';
import type { DaemonContext } from './context.ts';
import { adminGroupName, needsClientCertificate } from './listeners.ts';
import type { LoadGrpcHandler } from './server.ts';

const MAX_CONNECTIONS = 1_024;

/** The Unix socket on which the daemon answers confetctl. The protocols are loaded for its first client. */
export class LocalSocketServer {
  readonly #context: DaemonContext;
  readonly #adminGroup: AdminGroup | undefined;
  readonly #server = createServer((socket) => void this.#accept(socket));
  readonly #connections = new Set<Socket>();
  #api: Promise<LocalApi> | undefined;
  #loadHandler: LoadGrpcHandler | undefined;
  #handler: ServeStream | undefined;

  constructor(adminGroup: AdminGroup | undefined, context: DaemonContext) {
    this.#context = context;
    this.#adminGroup =
      adminGroupName(context.flags) !== '' && portsAdmitGroup(context.config) ? adminGroup : undefined;
    this.#server.maxConnections = MAX_CONNECTIONS;
    // Accepting may fail, for example when no file descriptors are left; the server keeps listening.
    this.#server.on('error', () => {});
  }

  /** Never rejects: files are more important than their status. */
  async listen(): Promise<void> {
    const { flags, log } = this.#context;
    try {
      const path = await listenLocally(this.#server, socketLabel(flags), process.env);
      log.debug({ path }, 'listening for confetctl');
      // The start doesn't wait for the name service.
      if (this.#adminGroup !== undefined) void this.#admitGroup(path);
    } catch (error) {
      log.warn(
        {},
        `can't create the socket for confetctl (${messageOf(error)}): set CONFETD_RUNTIME_DIR to a writable directory, for both confetd and confetctl`,
      );
    }
  }

  /** Until this is called, clients are told that the daemon is starting. */
  async serve(loadHandler: LoadGrpcHandler): Promise<void> {
    this.#loadHandler = loadHandler;
    if (this.#api !== undefined) this.#handler = await loadHandler();
  }

  /** May be called again. */
  async close(): Promise<void> {
    this.#server.close();
    await (await this.#api)?.drain();
    for (const socket of this.#connections) socket.destroy();
  }

  async #admitGroup(path: string): Promise<void> {
    const { flags, log } = this.#context;
    try {
      const gid = await findGroup(flags['admin-group']);
      if (gid === undefined) return;
      await chown(path, -1, gid).then(
        () => chmod(path, 0o660),
        // Only root and the members of a group can give it a file.
        () => shareWithGroup(path, gid),
      );
    } catch (error) {
      log.warn(
        {},
        `the group ${flags['admin-group']} can't use ${path} (${messageOf(error)}): add the daemon's account to that group`,
      );
    }
  }

  async #accept(socket: Socket): Promise<void> {
    this.#connections.add(socket);
    socket.on('error', () => {}).on('close', () => this.#connections.delete(socket));
    try {
      this.#api ??= this.#createApi();
      if (this.#loadHandler !== undefined) this.#handler ??= await this.#loadHandler();
      await (await this.#api).accept(socket);
    } catch (error) {
      this.#context.log.error({}, `can't answer confetctl: ${messageOf(error)}`);
      socket.destroy();
    }
  }

  async #createApi(): Promise<LocalApi> {
    const { clock, log } = this.#context;
    const serve: ServeStream = (stream) => {
      if (this.#handler === undefined)
        throw new ConfetdError(
          'unavailable',
          'confetd: the daemon is still starting, and has rendered nothing: it waits for its cluster or its network address, as its log shows',
        );
      this.#handler(stream);
    };
    return new (await importLocalApi()).LocalApi({ adminGroup: this.#adminGroup, serve, clock, log });
  }
}

/** False if every client URL requires a certificate or has a mode of its own, which the socket must not bypass. */
function portsAdmitGroup({ flags, clientUrlsGiven }: Config): boolean {
  if (!servesKeys(flags) && !clientUrlsGiven) return true;
  return flags['listen-client-urls'].some(
    (url) => !needsClientCertificate(url, flags) && parseUnixUrl(url) === undefined,
  );
}

/** Lets an operator recognize the daemon among several. The checksum separates those that look alike. */
function socketLabel(flags: DaemonFlags): string {
  const words = [
    resolve(flags.confdir).slice(1),
    backendNames(flags),
    flags.name === 'default' ? '' : flags.name,
  ];
  const identity = [...words, dataDirectory(flags), flags['state-dir'], flags.prefix].join('\0');
  return [...words, crc32c(0, Buffer.from(identity)).toString(16).slice(-4)].join(' ');
}
