// Writes src/proto/generated from the .proto files: `npm run proto`. It installs buf and ts-proto from the lock file in
// this directory. The output is committed, so building needs neither tool.
// With --check, it changes nothing, and fails if the output would differ from what is there.
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { parseArgs } from 'node:util';
import { fromBinary, toBinary } from '@bufbuild/protobuf';
import {
  type DescriptorProto,
  type DescriptorProtoJson,
  type EnumDescriptorProtoJson,
  type FileDescriptorProto,
  FileDescriptorProtoSchema,
  type FileDescriptorSetJson,
  FileDescriptorSetSchema,
} from '@bufbuild/protobuf/wkt';
import { pageMessagesCode } from './page-messages.ts';
import { rewrite } from './rewrite.ts';

const { check } = parseArgs({ options: { check: { type: 'boolean' } } }).values;
const tools = import.meta.dirname;
const protos = join(tools, '../../src/proto');
const out = join(protos, 'generated');
execFileSync(
  'npm',
  ['ci', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error'],
  {
    cwd: tools,
    stdio: ['ignore', 'ignore', 'inherit'],
  },
);
const bin = join(tools, 'node_modules/.bin');
const buf = (...args: string[]) =>
  execFileSync(join(bin, 'buf'), args, {
    cwd: protos,
    // buf looks for ts-proto on the PATH.
    env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
    stdio: ['inherit', 'pipe', 'inherit'],
    maxBuffer: 64 * 1024 * 1024,
  });

/** The name and text of each file in a directory. */
const readFiles = (directory: string) =>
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
const { file: files = [] }: FileDescriptorSetJson = JSON.parse(
  buf('build', '--as-file-descriptor-set', '-o', '-#format=json').toString(),
);
const messages: Record<string, { type: string }[]> = {};
const enums: Record<string, Record<string, number>> = {};
const methods: Record<string, { request: string; response: string }> = {};

/** etcd's names are in upper case: NOT_EQUAL for NotEqual. */
const etcdName = (name: string) => name.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toUpperCase();

function addEnum(scope: string, { name, value = [] }: EnumDescriptorProtoJson): void {
  enums[`${scope}.${name}`] = Object.fromEntries(
    value.map(({ name = '', number = 0 }) => [etcdName(name), number]),
  );
}

function addMessage(
  scope: string,
  { name, field = [], oneofDecl = [], nestedType = [], enumType = [] }: DescriptorProtoJson,
): void {
  const own = `${scope}.${name}`;
  messages[own] = field.map(({ name, jsonName, number, label, type = '', typeName, oneofIndex }) => ({
    name,
    ...(jsonName === name ? {} : { jsonName }),
    number,
    type: type.replace('TYPE_', '').toLowerCase(),
    ...(typeName === undefined ? {} : { typeName: typeName.slice(1) }),
    ...(label === 'LABEL_REPEATED' ? { repeated: true } : {}),
    ...(oneofIndex === undefined ? {} : { oneof: oneofDecl[oneofIndex]?.name }),
  }));
  for (const nested of nestedType) addMessage(own, nested);
  for (const nested of enumType) addEnum(own, nested);
}

for (const { package: scope = '', messageType = [], enumType = [], service = [] } of files.filter(
  ({ name = '' }) => CLIENT_API.includes(name),
)) {
  for (const message of messageType) addMessage(scope, message);
  for (const item of enumType) addEnum(scope, item);
  for (const { name, method = [] } of service)
    for (const { name: own, inputType = '', outputType = '' } of method)
      methods[`/${scope}.${name}/${own}`] = { request: inputType.slice(1), response: outputType.slice(1) };
}

type Scope = { readonly name: string } & {
  readonly [Kind in 'messageType' | 'nestedType' | 'enumType' | 'service' | 'method']?: readonly Scope[];
};

/** The names of all types, services and methods below a scope. */
function symbolsIn(
  scope: string,
  { messageType = [], nestedType = [], enumType = [], service = [], method = [] }: Scope,
): string[] {
  return [...messageType, ...nestedType, ...enumType, ...service, ...method].flatMap((item) => {
    const own = `${scope}.${item.name}`;
    return [own, ...symbolsIn(own, item)];
  });
}

/** Gives the values of all enums below a message or file etcd's names. */
function renameValues(scope: FileDescriptorProto | DescriptorProto): void {
  for (const { value } of scope.enumType) for (const item of value) item.name = etcdName(item.name);
  for (const nested of 'messageType' in scope ? scope.messageType : scope.nestedType) renameValues(nested);
}

// Server reflection sends the description of each file as a message.
const descriptors: Record<string, object> = {};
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

const mapValues = <T>(entries: Record<string, T>, convert: (value: T) => string) =>
  Object.fromEntries(Object.entries(entries).map(([name, value]) => [name, convert(value)]));
const lines = (entries: Record<string, string>) =>
  `{\n${Object.entries(entries)
    .map(([name, value]) => `  ${JSON.stringify(name)}: ${value},\n`)
    .join('')}}`;
const types = Object.values(messages).flatMap((fields) => fields.map(({ type }) => `'${type}'`));

const page = pageMessagesCode(files);
generated.set(
  'descriptors.ts',
  `// Generated by packaging/proto-tools/generate.ts from ${CLIENT_API.join(', ')}.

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
  `// Generated by packaging/proto-tools/generate.ts from ${REFLECTED.join(', ')}.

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
