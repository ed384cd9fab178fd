import {
  type ServerReflectionRequest,
  type ServerReflectionResponse,
  ServerReflectionService,
} from '../../../proto/generated/grpc_reflection.ts';
import { REFLECTED_FILES } from '../../../proto/generated/reflected-files.ts';
import type { GrpcService, OpenStream } from '../call.ts';
import { Status } from '../status.ts';

type MessageResponse = NonNullable<ServerReflectionResponse['messageResponse']>;

const { serverReflectionInfo } = ServerReflectionService;
/** The previous version, which many tools still use, has the same messages. */
const PATHS = [serverReflectionInfo.path, serverReflectionInfo.path.replace('.v1.', '.v1alpha.')];

/** gRPC's server reflection: describes the services of a server to tools such as grpcurl. */
export function reflection(services: readonly GrpcService[]): GrpcService {
  const served = services.flatMap(({ definition }) => Object.values(definition)).map(({ path }) => path);
  const names = [...served, ...PATHS]
    .map((path) => path.split('/')[1] ?? '')
    .filter((name, index, all) => all.indexOf(name) === index)
    .sort();
  const open: OpenStream<ServerReflectionRequest, ServerReflectionResponse> = (call) => ({
    onMessage: (request) => {
      const messageResponse = respond(request, names);
      call.send({ validHost: request.host, originalRequest: request, messageResponse });
    },
    onHalfClose: () => call.end(),
    onCancel: () => undefined,
  });
  return {
    definition: Object.fromEntries(PATHS.map((path) => [path, { ...serverReflectionInfo, path }])),
    handlers: Object.fromEntries(PATHS.map((path) => [path, open])),
  };
}

function respond({ messageRequest }: ServerReflectionRequest, services: readonly string[]): MessageResponse {
  switch (messageRequest?.$case) {
    case 'listServices':
      return { $case: 'listServicesResponse', value: { service: services.map((name) => ({ name })) } };
    case 'fileByFilename':
      return fileResponse(Object.keys(REFLECTED_FILES).find((name) => name === messageRequest.value));
    case 'fileContainingSymbol':
      return fileResponse(findFile(messageRequest.value));
    case 'fileContainingExtension':
    case 'allExtensionNumbersOfType':
      return errorResponse(Status.NOT_FOUND, 'none of the messages has extensions');
    case undefined:
      return errorResponse(Status.INVALID_ARGUMENT, 'the request is empty');
  }
}

/** The file that defines a type, service or method. */
function findFile(symbol: string): string | undefined {
  // Both versions of reflection are described by the newer one.
  const current = symbol.replace('.v1alpha.', '.v1.');
  return Object.keys(REFLECTED_FILES).find((name) => REFLECTED_FILES[name]?.symbols.includes(current));
}

function fileResponse(name: string | undefined): MessageResponse {
  if (name === undefined) return errorResponse(Status.NOT_FOUND, 'no such file or symbol');
  const files = new Set([name]);
  // Iterating over a Set also visits the entries that are added meanwhile, so this finds transitive imports.
  for (const file of files) for (const imported of REFLECTED_FILES[file]?.imports ?? []) files.add(imported);
  const fileDescriptorProto = [...files].map((file) =>
    Buffer.from(REFLECTED_FILES[file]?.file ?? '', 'base64'),
  );
  return { $case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}

function errorResponse(errorCode: Status, errorMessage: string): MessageResponse {
  return { $case: 'errorResponse', value: { errorCode, errorMessage } };
}
