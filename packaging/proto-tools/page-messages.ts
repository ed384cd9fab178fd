// Describes the messages that the web page decodes, for generate.ts. The full descriptors would make the page too large.
import type { FieldDescriptorProtoJson, FileDescriptorProtoJson } from '@bufbuild/protobuf/wkt';

const PACKAGE = 'confetdpb';

/** The page passes these to code that it shares with the daemon. It reads other responses as JSON. */
const RESPONSES = [
  'RenderStatusResponse',
  'RenderAcceptResponse',
  'RenderPreviewResponse',
  'ClusterViewResponse',
];

/** Returns the code of `PAGE_MESSAGES`, `PAGE_ENUMS` and `PageMessages`. `files` are the descriptors of the .proto files. */
export function pageMessagesCode(files: readonly FileDescriptorProtoJson[]) {
  const messages = new Map<string, { module: string; fields: Record<string, string> }>();
  const enums = new Map<string, Record<string, number>>();

  function addType(name: string): string {
    const [outer, inner] = name.split('.');
    const file = files.find(
      ({ package: scope, messageType }) => scope === PACKAGE && named(messageType, outer),
    );
    const message = named(file?.messageType, outer);
    if (file?.name === undefined || message === undefined)
      throw new Error(`${PACKAGE} has no message ${outer}`);
    if (inner !== undefined) {
      const value = named(message.enumType, inner)?.value ?? [];
      enums.set(name, Object.fromEntries(value.map(({ name, number = 0 }) => [name, number])));
    } else if (!messages.has(name)) {
      const fields: Record<string, string> = {};
      messages.set(name, { module: file.name.replace('.proto', ''), fields });
      for (const field of message.field ?? []) fields[field.jsonName ?? ''] = typeOf(field) + suffixOf(field);
    }
    return name;
  }

  function typeOf({ name, type, typeName, options }: FieldDescriptorProtoJson): string {
    if (typeName !== undefined) return addType(typeName.slice(`.${PACKAGE}.`.length));
    if (type === 'TYPE_BYTES') throw new Error(`the web page can't decode bytes: make ${name} a string`);
    if (type?.endsWith('64')) return options?.jstype === 'JS_NUMBER' ? 'number' : 'bigint';
    if (type === 'TYPE_STRING') return 'string';
    return type === 'TYPE_BOOL' ? 'boolean' : 'number';
  }

  for (const name of RESPONSES) addType(name);
  const block = <T>(entries: ReadonlyMap<string, T>, line: (name: string, value: T) => string) =>
    `{\n${[...entries].map((entry) => `  ${line(...entry)}\n`).join('')}}`;
  const modules = new Set([...messages.values()].map(({ module }) => module));
  const imports = [...modules]
    .map((module) => `import type * as ${module} from "./${module}.ts";\n`)
    .join('');
  const declarations = `
/** The messages that the web page decodes. */
export interface PageMessages ${block(messages, (name, { module }) => `${name}: ${module}.${name};`)}

/** The type of each of their fields in TypeScript. A list ends with \`[]\`, and an optional field with \`?\`. */
export const PAGE_MESSAGES: Readonly<Record<string, Readonly<Record<string, string>>>> = ${block(messages, (name, { fields }) => `${name}: ${JSON.stringify(fields)},`)};

/** The number of each name in their enums. */
export const PAGE_ENUMS: Readonly<Record<string, Readonly<Record<string, number>>>> = ${block(enums, (name, values) => `"${name}": ${JSON.stringify(values)},`)};
`;
  return { imports, declarations };
}

function named<T extends { name?: string }>(items: readonly T[] | undefined, name: string | undefined) {
  return items?.find((item) => item.name === name);
}

function suffixOf({ label, proto3Optional }: FieldDescriptorProtoJson): string {
  if (label === 'LABEL_REPEATED') return '[]';
  return proto3Optional ? '?' : '';
}
