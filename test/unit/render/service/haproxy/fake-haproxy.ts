/** A server in a running HAProxy. */
export interface FakeServer {
  address: string;
  weight: number;
  maintenance: boolean;
  options: string;
  /** Connections that have not ended yet. */
  connections: number;
}

/** What HAProxy itself gives to every server of a file. */
const DEFAULTS = 'pool-purge-delay 5s pool-max-conn -1 on-error fail-check error-limit 10';

/** HAProxy's command line with the servers of one backend, `web`. It behaves as version 2.6 does. */
export class FakeHaproxy {
  readonly servers = new Map<string, FakeServer>();
  readonly commands: string[] = [];
  /** An answer for commands that match. */
  fault: { readonly command: RegExp; readonly answer: string } | undefined;

  readonly request = (_path: string, text: string): Promise<string> => {
    const answers = text
      .trim()
      .split('; ')
      .filter((command) => command !== '@1')
      .map((command) => `${this.#run(command)}\n`);
    return Promise.resolve(answers.join(''));
  };

  #run(command: string): string {
    this.commands.push(command);
    if (this.fault?.command.test(command)) return this.fault.answer;
    const [verb, noun, target = '', ...words] = command.split(' ');
    if (verb === 'show') return this.#table();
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
    if (verb === 'enable') return '';
    const [what, value = '', , port] = words;
    if (verb !== 'set' || noun !== 'server') return 'Unknown command';
    if (what === 'weight') server.weight = Number(value);
    if (what === 'state') server.maintenance = value === 'maint';
    if (what !== 'addr') return '';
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
      options: options.replace(/ ?weight \d+$/, ''),
      connections: 0,
    });
    return 'New server registered.';
  }

  #table(): string {
    const rows = [...this.servers].map(([name, { address, weight, maintenance }], at) => {
      const [ip, port] = address.split(':');
      return `2 web ${at + 1} ${name} ${ip} 2 ${maintenance ? 1 : 0} ${weight} 1 ${port}`;
    });
    const titles =
      'be_id be_name srv_id srv_name srv_addr srv_op_state srv_admin_state srv_uweight srv_iweight';
    return ['1', `# ${titles} srv_port`, ...rows].join('\n');
  }
}
