// Writes src/proto/generated from the .proto files: `npm run proto`. It installs buf and ts-proto from the lock file in
// packaging/proto-tools. The output is committed, so building needs neither tool.
// With --check, it changes nothing, and fails if the output would differ from what is there.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import { pageMessagesCode } from './page-messages.mjs';
import { rewrite } from './rewrite.mjs';

const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values;
const here = dirname(fileURLToPath(import.meta.url));
const out = join(here, 'generated');
const tools = join(here, '../../packaging/proto-tools');
execFileSync(
  'npm',
  ['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'],
  {
    cwd: tools,
    stdio: ['ignore', 'ignore', 'inherit'],
  },
);
const bin = join(tools, 'node_modules/.bin');
const buf = (...args) =>
  execFileSync(join(bin, 'buf'), args, {
    cwd: here,
    // buf looks for ts-proto on the PATH.
    env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
    stdio: ['inherit', 'pipe', 'inherit'],
    maxBuffer: 64 * 1024 * 1024,
  });

/** The name and text of each file in a directory. */
const readFiles = (directory) =>
  new Map(readdirSync(directory).map((name) => [name, readFileSync(join(directory, name), 'utf8')]));

function runTsProto() {
  const scratch = mkdtempSync(join(tmpdir(), 'confetd-proto-'));
  try {
    buf('generate', '--output', scratch);
    return readFiles(join(scratch, 'generated'));
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

/** Nothing is written until all files are complete. */
const generated = rewrite(runTsProto());

// The JSON gateway needs the names and types of all fields of the messages that clients exchange.
const CLIENT_API = [
  'etcd_auth.proto',
  'etcd_kv.proto',
  'etcd_rpc.proto',
  'etcd_lock.proto',
  'etcd_election.proto',
  'cluster_view.proto',
  'history.proto',
  'render.proto',
];
const REFLECTED = [...CLIENT_API, 'grpc_health.proto', 'grpc_reflection.proto'];
const { file: files } = JSON.parse(
  buf('build', '--as-file-descriptor-set', '-o', '-#format=json').toString(),
);
const messages = {};
const enums = {};
const methods = {};

/** etcd's names are in upper case: NOT_EQUAL for NotEqual. */
const etcdName = (name) => name.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase();

function addEnum(scope, { name, value }) {
  enums[`${scope}.${name}`] = Object.fromEntries(
    value.map(({ name, number = 0 }) => [etcdName(name), number]),
  );
}

function addMessage(scope, { name, field = [], oneofDecl = [], nestedType = [], enumType = [] }) {
  const own = `${scope}.${name}`;
  messages[own] = field.map(({ name, jsonName, number, label, type, typeName, oneofIndex }) => ({
    name,
    ...(jsonName === name ? {} : { jsonName }),
    number,
    type: type.replace('TYPE_', '').toLowerCase(),
    ...(typeName === undefined ? {} : { typeName: typeName.slice(1) }),
    ...(label === 'LABEL_REPEATED' ? { repeated: true } : {}),
    ...(oneofIndex === undefined ? {} : { oneof: oneofDecl[oneofIndex].name }),
  }));
  for (const nested of nestedType) addMessage(own, nested);
  for (const nested of enumType) addEnum(own, nested);
}

for (const { package: scope, messageType = [], enumType = [], service = [] } of files.filter(({ name }) =>
  CLIENT_API.includes(name),
)) {
  for (const message of messageType) addMessage(scope, message);
  for (const item of enumType) addEnum(scope, item);
  for (const { name, method } of service)
    for (const { name: own, inputType, outputType } of method)
      methods[`/${scope}.${name}/${own}`] = { request: inputType.slice(1), response: outputType.slice(1) };
}

/** The names of all types, services and methods below a scope. */
function symbolsIn(scope, { messageType = [], nestedType = [], enumType = [], service = [], method = [] }) {
  return [...messageType, ...nestedType, ...enumType, ...service, ...method].flatMap((item) => {
    const own = `${scope}.${item.name}`;
    return [own, ...symbolsIn(own, item)];
  });
}

/** Gives the values of all enums below a message or file etcd's names. */
function renameValues({ messageType = [], nestedType = [], enumType }) {
  for (const { value } of enumType) for (const item of value) item.name = etcdName(item.name);
  for (const nested of [...messageType, ...nestedType]) renameValues(nested);
}

// Server reflection sends the description of each file as a message.
const descriptors = {};
const set = buf('build', '--as-file-descriptor-set', '--exclude-source-info', '-o', '-');
for (const file of fromBinary(FileDescriptorSetSchema, set).file) {
  if (!REFLECTED.includes(file.name)) continue;
  renameValues(file);
  descriptors[file.name] = {
    imports: file.dependency,
    symbols: symbolsIn(file.package, file),
    file: Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64'),
  };
}

const mapValues = (entries, convert) =>
  Object.fromEntries(Object.entries(entries).map(([name, value]) => [name, convert(value)]));
const lines = (entries) =>
  `{\n${Object.entries(entries)
    .map(([name, value]) => `  ${JSON.stringify(name)}: ${value},\n`)
    .join('')}}`;
const types = Object.values(messages).flatMap((fields) => fields.map(({ type }) => `'${type}'`));

const page = pageMessagesCode(files);
generated.set(
  'descriptors.ts',
  `// Generated by src/proto/generate.mjs from ${CLIENT_API.join(', ')}.

${page.imports}
export interface FieldDescriptor {
  readonly name: string;
  /** If it differs from the name. */
  readonly jsonName?: string;
  readonly number: number;
  readonly type: ${[...new Set(types)].sort((a, b) => (a < b ? -1 : 1)).join(' | ')};
  /** The message or enum. */
  readonly typeName?: string;
  readonly repeated?: boolean;
  /** The group of fields of which at most one is set. */
  readonly oneof?: string;
}

/** The fields of each message. */
export const MESSAGES: Readonly<Record<string, readonly FieldDescriptor[]>> = ${lines(
    mapValues(
      messages,
      (fields) => `[${fields.map((field) => `\n    ${JSON.stringify(field)},`).join('')}\n  ]`,
    ),
  )};

/** The number of each name. */
export const ENUMS: Readonly<Record<string, Readonly<Record<string, number>>>> = ${lines(mapValues(enums, JSON.stringify))};

/** The messages of each gRPC method, by path. */
export const METHODS: Readonly<Record<string, { readonly request: string; readonly response: string }>> = ${lines(mapValues(methods, JSON.stringify))};
${page.declarations}`,
);

generated.set(
  'reflected-files.ts',
  `// Generated by src/proto/generate.mjs from ${REFLECTED.join(', ')}.

export interface ReflectedFile {
  /** The names of other files. */
  readonly imports: readonly string[];
  /** The full names of its types, services and methods. */
  readonly symbols: readonly string[];
  /** The encoded FileDescriptorProto, in base64. */
  readonly file: string;
}

export const REFLECTED_FILES: Readonly<Record<string, ReflectedFile>> = ${lines(mapValues(descriptors, JSON.stringify))};
`,
);

if (check) {
  const existing = readFiles(out);
  const names = new Set([...generated.keys(), ...existing.keys()]);
  const stale = [...names].filter((name) => generated.get(name) !== existing.get(name));
  if (stale.length > 0) {
    console.error(
      `src/proto/generated doesn't match the .proto files (${stale.join(', ')}): run npm run proto`,
    );
    process.exitCode = 1;
  }
} else {
  rmSync(out, { recursive: true, force: true });
  mkdirSync(out);
  for (const [name, text] of generated) writeFileSync(join(out, name), text);
}
