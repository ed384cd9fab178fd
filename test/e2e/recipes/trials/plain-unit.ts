/** A small web server for the trials of the recipe `systemd`, which stands for any unit. */
import { askHttp } from './common.ts';
import type { Outcome, Script, Trial, Trials } from './types.ts';

/** Serves the pages in a JSON file, reads it again on SIGHUP, and exits if it is invalid. */
const SERVER = `import http.server, json, os, signal, socket, sys, time

def notify(text):
    if 'NOTIFY_SOCKET' in os.environ:
        socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM).sendto(text.encode(), os.environ['NOTIFY_SOCKET'])

def load():
    global pages
    try:
        pages = {'/greeting': os.environ.get('GREETING'), **json.load(open(sys.argv[1]))}
    except ValueError as error:
        print('invalid file:', error, flush=True)
        os._exit(1)

def reload(*_):
    notify(f'RELOADING=1\\nMONOTONIC_USEC={time.monotonic_ns() // 1000}')
    load()
    notify('READY=1')

class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200 if pages.get(self.path) else 404)
        self.end_headers()
        self.wfile.write((pages.get(self.path) or '').encode())
    def log_message(*_):
        pass

signal.signal(signal.SIGHUP, reload)
load()
inherits = 'LISTEN_FDS' in os.environ
server = http.server.HTTPServer(('127.0.0.1', 8080), Handler, not inherits)
if inherits:
    server.socket = socket.socket(fileno=3)
notify('READY=1')
server.serve_forever()
`;

export const EXEC_START = 'ExecStart=/usr/bin/python3 /opt/server.py';
export const VERSION: Script = 'systemctl --version | head -1 | cut -d" " -f1,2';

export const write = (path: string, text: string): Script =>
  `mkdir -p "$(dirname '${path}')"; cat >'${path}' <<'END'\n${text}\nEND\n`;

export const unitFile = (name: string, service: string): Script =>
  write(`/etc/systemd/system/${name}`, `[Service]\n${service}\n[Install]\nWantedBy=multi-user.target`);

export const pages = (answers: Readonly<Record<string, string>>): string => `${JSON.stringify(answers)}\n`;

/** The trials that every unit has. `outcome` is that of a good change. */
export function commonTrials(outcome: Outcome): readonly Trial[] {
  const change = (answers: Readonly<Record<string, string>>) => ({ main: pages(answers) });
  return [
    { kind: 'add', name: 'a page', change: change({ '/a': 'one', '/b': 'new' }), serves: 'one new', outcome },
    {
      kind: 'change',
      name: 'a page',
      change: change({ '/a': 'two', '/b': 'new' }),
      serves: 'two new',
      outcome,
    },
    { kind: 'remove', name: 'a page', change: change({ '/a': 'two' }), serves: 'two 404', outcome },
    { kind: 'rollback', name: 'a file on which the program exits', change: { main: 'invalid\n' } },
  ];
}

export function serverTrials(unit: string, setup: Script, outcome: Outcome, dest = '/etc/app.json'): Trials {
  return {
    recipe: 'systemd',
    unit,
    version: VERSION,
    settings: { unit },
    setup: write('/opt/server.py', SERVER) + setup,
    files: { main: { dest, content: pages({ '/a': 'one' }) } },
    ask: ['a', 'b'].map((page) => askHttp(`localhost:8080/${page}`)).join('\n'),
    serves: 'one 404',
    trials: commonTrials(outcome),
  };
}
