// The quicker readers are in test/compat/syntax.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect } from 'vitest';
import { type Reader, testReader } from '../../../compat/syntax/property.ts';
import { directoryOf, OUTPUT, pythonReader } from '../../../compat/syntax/readers.ts';
import { nginxModules, peer, pythonWith } from '../../../support/peers.ts';

const ANY = /^/;
const QUOTERS = ['quote', 'squote', 'shquote', 'toJson'];
const NOT_ONE_LINE = /[^\P{Cc}\t]|[\u2028\uffff]/u;

/** Returns the body of the answer to `GET /INDEX`. */
function request(socketPath: string, at: number): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ socketPath, path: `/${at}` }, (response) => resolve(buffer(response).then(String))).on(
      'error',
      reject,
    );
  });
}

/** Starts one server for all files, and asks it about each. The server runs in `directory`, and listens on `socket`. */
function serverReader(
  command: (directory: string) => readonly string[],
  configuration: (directory: string, files: readonly string[]) => string,
  ask: (socket: string, at: number) => Promise<unknown> = request,
): Reader {
  return async (files) => {
    const directory = directoryOf(files);
    const socket = join(directory, 'socket');
    writeFileSync(join(directory, 'main'), configuration(directory, files));
    const [program = '', ...args] = command(directory);
    const server = spawn(program, args, { cwd: directory, stdio: ['ignore', 'ignore', 'pipe'] });
    const [errors, closed] = [text(server.stderr), once(server, 'close')];
    try {
      const answers = () => ask(socket, 0).then(Boolean, () => server.exitCode !== null);
      await expect.poll(answers).toBe(true);
      if (server.exitCode !== null) throw new Error(await errors);
      const results = [];
      for (const at of files.keys()) results.push(await ask(socket, at));
      return results;
    } finally {
      server.kill();
      await closed;
    }
  };
}

const nginx = peer('nginx');
const lua = nginxModules('ndk_http', 'ngx_http_lua');
describe.skipIf(nginx === undefined || lua === undefined)('nginx', () => {
  const read = serverReader(
    (directory) => [nginx ?? '', '-p', directory, '-c', 'main'],
    (directory, files) => `${lua} daemon off; master_process off; pid pid; events {}
      http { access_log off; server { listen unix:${directory}/socket;
        ${files.map((_, at) => `location = /${at} { include ${at}; }`).join('\n')}
      } }`,
  );
  const control = /[^\P{Cc}\t\r\n\x80-\x9f]/u;
  // A `$` without a name passes, as regular expressions need. Where nginx expects a variable, it rejects the file.
  const word = { never: /\$(?![\w{])/, cannotHold: new RegExp(`\\$|${control.source}`, 'u') };
  testReader('nginx', read, [
    { ...word, template: 'set $a @V; return 200 "<$a>";', encoders: QUOTERS, limit: /\s|^$/ },
    { ...word, template: 'return 200 x@V@W;', cannotHold: ANY, limit: /^\s|\s$/ },
    { ...word, template: 'return 200 "<@V@W>";' },
    { ...word, template: "if ($uri ~ \"^/\\d{1,9}$\") { # it's\n  return 200 '<@V@W>';\n}" },
    { template: '# @V\nreturn 200 a;', cannotHold: NOT_ONE_LINE },
    { template: 'content_by_lua_block { ngx.print("}@V@W", \'@W\') }', cannotHold: control },
    {
      template: 'content_by_lua_block { ngx.print("<", @V) }',
      encoders: ['quote', 'toJson'],
      cannotHold: control,
      limit: /^(?!80$)[\w./:-]*\s*$/,
    },
    { template: 'content_by_lua_block { ngx.print([[@V@W]], ">") }', cannotHold: ANY },
    { template: 'content_by_lua_block { --@V\n ngx.print("a") }', cannotHold: ANY },
  ]);
});

const haproxy = peer('haproxy');
describe.skipIf(haproxy === undefined)('HAProxy', () => {
  const command = () => [haproxy ?? '', '-db', '-f', 'main'];
  const defaults = 'defaults\n mode http\n timeout client 1m\n timeout server 1m\n timeout connect 1m\n';
  const read = serverReader(
    command,
    (directory, files) => `global\n maxconn 10\n${defaults}frontend f\n bind ${directory}/socket
      use_backend b%[path,field(2,/)]\n${files.map((file, at) => `backend b${at}\n${file}\n`).join('')}`,
  );
  const reply = 'http-request return status 200 content-type text/plain';
  const word = { cannotHold: /\0/ };
  // An encoder's input may have each `%` doubled on purpose.
  const format = { ...word, never: /%%/ };
  // A log format shows the control characters of a sample as `%01`.
  const shownEncoded = /[^ -~\x80-\uffff]/;
  testReader('haproxy', read, [
    { ...word, template: `${reply} string @V`, encoders: QUOTERS, limit: /\s/, never: /^\s*$/ },
    { ...word, template: `${reply} string x@V@W # it's`, limit: /^\s|\s$/ },
    { ...word, template: `${reply} string "<@V@W>"'<@W@V>'` },
    { ...format, template: `${reply} lf-string x@V`, encoders: ['shquote', 'quote'], limit: /^\s|\s$/ },
    { ...word, template: `${reply} lf-string "%[str(a)]@V@W>"` },
    {
      template: `http-request set-header A "<@V>"\n${reply} lf-string %[req.fhdr(A)]`,
      cannotHold: /[\0\r\n]/,
      never: shownEncoded,
    },
    {
      template: `http-request set-var(txn.a) "str(<@V>)"\n${reply} lf-string %[var(txn.a)]`,
      cannotHold: /[\0,()"'\\\]]/,
      never: shownEncoded,
    },
    { template: `${reply} string a # @V`, cannotHold: NOT_ONE_LINE },
  ]);

  /** Lists the entries of each file. A map's key ends at the first space, which is doubled to show that. */
  const listing = (kind: 'map' | 'acl', use: (at: number) => string): Reader =>
    serverReader(
      command,
      (directory, files) => `global\n maxconn 10\n stats socket ${directory}/socket\n${defaults}frontend f
        bind ${directory}/unused\n${files.map((_, at) => `${use(at)}\n`).join('')}`,
      async (socket, at) => {
        const connection = connect(socket);
        connection.write(`show ${kind} ./${at}\n`);
        const lines = (await text(connection)).split('\n').map((line) => line.replace(/^0x\w+ /, ''));
        return kind === 'map' ? lines.map((line) => line.replace(' ', '  ')) : lines;
      },
    );
  const spaced = new RegExp(`^[ \t#]|[ \t]\n?$|${NOT_ONE_LINE.source}`, 'u');
  testReader(
    'haproxy-map',
    listing('map', (at) => `http-request set-var(txn.a) path,map(./${at})`),
    [
      { template: '@V b\nc d\n', cannotHold: new RegExp(`[ \t]|${spaced.source}`, 'u'), never: /^\s*$/ },
      { template: 'a @V\nc d\n', cannotHold: spaced },
      { template: 'a @V@W\nc d\n', cannotHold: spaced },
    ],
  );
  testReader(
    'haproxy-list',
    listing('acl', (at) => `acl a${at} path -f ./${at}`),
    [
      { template: '/@V\nb\n', cannotHold: NOT_ONE_LINE },
      { template: '@V@W/\nb\n', cannotHold: spaced },
    ],
  );
});

const python = pythonWith('xml');
describe.skipIf(python === undefined)('Python', () => {
  const read = pythonReader(
    python,
    `from xml.etree.ElementTree import fromstring
def read(text): return [[one.tag, one.attrib, one.text or '', one.tail or ''] for one in fromstring(text).iter()]`,
  );
  const cannotHold = /[^\P{Cc}\t\r\n\x7f-\x9f]|\uffff/u;
  testReader('xml', read, [
    { template: '<?xml version="1.0"?>\n<!-- it\'s -->\n<a>@V@W<b/>@V</a>', encoders: ['html'], cannotHold },
    { template: '<a b="@V@W" c=\'>@W\'/>', encoders: ['html'], cannotHold },
    { template: '<!DOCTYPE a [<!-- it\'s --><!ENTITY b "c">]><a>@V<b c="@W"/></a>', cannotHold },
    { template: '<a><![CDATA[@V@W]]></a>', cannotHold },
    { template: '<a><!--@V@W--></a>', cannotHold: ANY },
  ]);
});

const java = peer('java');
describe.skipIf(java === undefined)('Java', () => {
  const program = `import java.nio.file.*;
    class Read {
      public static void main(String[] args) throws Exception {
        var base64 = java.util.Base64.getEncoder();
        for (int at = 0; at < Integer.parseInt(args[0]); at++) {
          var entries = new StringBuilder();
          try (var file = Files.newBufferedReader(Path.of("" + at))) {
            new java.util.Properties() {
              public Object put(Object name, Object value) { return entries.append("<" + name + "> is <" + value + ">"); }
            }.load(file);
          }
          System.out.println(base64.encodeToString(entries.toString().getBytes("UTF-8")));
        }
      }
    }`;
  const read: Reader = (files) => {
    const cwd = directoryOf(files);
    writeFileSync(join(cwd, 'Read.java'), program);
    const lines = execFileSync(java ?? '', ['Read.java', String(files.length)], { ...OUTPUT, cwd }).split(
      '\n',
    );
    return lines.map((line) => Buffer.from(line, 'base64').toString());
  };
  testReader('properties', read, [
    { template: 'a=@V\nb=1\n', encoders: ['js'] },
    { template: 'a @V@W\nb : @W\n' },
    { template: '@V@W=1\nb.@W=2\n' },
    { template: 'a=x,\\\n  @V,\\\n  y\nb=1\n' },
    { template: '# @V\nb=1\n', cannotHold: NOT_ONE_LINE },
  ]);
});
