/** A server in a running HAProxy. */
export interface FakeServer {
  address: string;
  weight: number;
  maintenance: boolean;
  options: string;
  isDrained?: boolean;
  /** An added server's check is off until `enable health`. */
  isCheckOff?: boolean;
  /** Connections that are still open. */
  connections: number;
}

/** The defaults that HAProxy applies to every server of a file. */
const DEFAULTS = 'pool-purge-delay 5s pool-max-conn -1 on-error fail-check error-limit 10';

/** HAProxy's runtime API with the servers of one backend, `web`. It behaves as version 3.0 does. */
export class FakeHaproxy {
  readonly servers = new Map<string, FakeServer>();
  version = '3.0.11';
  /** The PID that it says it has. */
  pid = (): number => 0;
  readonly commands: string[] = [];
  /** A response that replaces the normal one for matching commands. */
  injectedError: { readonly command: RegExp; readonly response: string } | undefined;

  readonly request = (_path: string, text: string): Promise<string> => {
    const responses = text
      .trim()
      .split('; ')
      .filter((command) => command !== '@1')
      .map((command) => `${this.#run(command)}\n`);
    return Promise.resolve(responses.join(''));
  };

  #run(command: string): string {
    if (command === 'show info') return `Pid: ${this.pid()}`;
    this.commands.push(command);
    if (this.injectedError?.command.test(command)) return this.injectedError.response;
    const [verb, noun, target = '', ...words] = command.split(' ');
    if (verb === 'show') return noun === 'version' ? this.version : this.#table();
    const name = target.replace(/^web\//, '');
    const server = this.servers.get(name);
    if (verb === 'add') return this.#add(name, words);
    if (server === undefined) return 'No such server.';
    if (verb === 'del') {
      if (!server.maintenance) return 'Only servers in maintenance mode can be deleted.';
      if (server.connections > 0) return 'Server still has connections attached to it, cannot remove it.';
      this.servers.delete(name);
      return 'Server deleted.';
    }
    if (verb === 'enable') {
      server.isCheckOff = false;
      return '';
    }
    const [setting, value = '', , port] = words;
    if (verb !== 'set' || noun !== 'server') return 'Unknown command';
    if (setting === 'weight') server.weight = Number(value);
    if (setting === 'state') Object.assign(server, { maintenance: value === 'maint', isDrained: false });
    if (setting !== 'addr') return '';
    server.address = `${value}:${port}`;
    return `IP changed to '${value}' by 'stats socket command'`;
  }

  #add(name: string, [address = '', ...words]: readonly string[]): string {
    if (this.servers.has(name)) return 'Already exists a server with the same name in backend.';
    const options = words.join(' ').replace(DEFAULTS, '').trim();
    const [, weight] = /weight (\d+)$/.exec(options) ?? [];
    this.servers.set(name, {
      address,
      weight: Number(weight ?? 1),
      maintenance: true,
      isCheckOff: true,
      options: options.replace(/ ?weight \d+$/, ''),
      connections: 0,
    });
    return 'New server registered.';
  }

  #table(): string {
    const rows = [...this.servers].map(([name, server], index) => {
      const { address, weight, maintenance, isDrained, isCheckOff } = server;
      const admin = (maintenance ? 1 : 0) + (isDrained ? 8 : 0);
      const [ip, port] = address.split(':');
      return `2 web ${index + 1} ${name} ${ip} 2 ${admin} ${weight} 1 ${port} ${isCheckOff ? 2 : 6}`;
    });
    const columns =
      'be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight';
    return ['1', `# ${columns} srv_port srv_check_state`, ...rows].join('\n');
  }
}
