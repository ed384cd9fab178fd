// Does the kubelet's part for the StatefulSet of packaging/kubernetes.yaml, with podman.
import { readFileSync } from 'node:fs';
import { parseAllDocuments } from 'yaml';
import { type CommandLine, inShell } from '../../support/programs.js';

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string };
}

interface PodSpec {
  readonly securityContext: { readonly fsGroup: number };
  readonly containers: readonly [
    {
      readonly image: string;
      readonly env: readonly {
        name: string;
        value?: string;
        valueFrom?: { fieldRef: { fieldPath: string } };
      }[];
      readonly ports: readonly { name: string; containerPort: number }[];
      readonly volumeMounts: readonly [{ mountPath: string }];
      readonly livenessProbe: Probe;
      readonly readinessProbe: Probe;
    },
  ];
}

const { serviceName, template }: { serviceName: string; template: { spec: PodSpec } } = parseAllDocuments(
  readFileSync('packaging/kubernetes.yaml', 'utf8'),
)
  .map((document) => document.toJS())
  .find(({ kind }) => kind === 'StatefulSet').spec;
const [container] = template.spec.containers;

/** The names of the Service for clients. */
export const SERVICE_NAMES = ['confetd', 'confetd.shop.svc', 'confetd.shop.svc.cluster.local'];

/** Some of those that every pod gets for that Service. */
const SERVICE_VARIABLES = {
  CONFETD_SERVICE_HOST: '10.96.0.9',
  CONFETD_SERVICE_PORT_CLIENT: '2379',
  CONFETD_PORT: 'tcp://10.96.0.9:2379',
};

function variablesOf(pod: string): Record<string, string> {
  const fields: Record<string, string> = { 'metadata.name': pod, 'metadata.namespace': 'shop' };
  const variables: Record<string, string> = { ...SERVICE_VARIABLES };
  for (const { name, value = '', valueFrom } of container.env) {
    variables[name] =
      fields[valueFrom?.fieldRef.fieldPath ?? ''] ??
      value.replaceAll(/\$\((\w+)\)/g, (reference, other: string) => variables[other] ?? reference);
  }
  return variables;
}

/** A script that starts a pod in the namespace `shop` and podman's network `pods`. `volume` is a directory. */
export function startPod(pod: string, volume: string): string {
  const command: CommandLine = [
    'podman',
    ...['run', '--detach', '--name', pod, '--hostname', pod, '--network', 'pods'],
    ...[`${pod}.${serviceName}.shop.svc`, ...SERVICE_NAMES].map((name) => `--network-alias=${name}`),
    ...['--read-only', '--read-only-tmpfs=false', '--cap-drop=all', '--security-opt=no-new-privileges'],
    ...Object.entries(variablesOf(pod)).map(([name, value]) => `--env=${name}=${value}`),
    `--volume=${volume}:${container.volumeMounts[0].mountPath}`,
    container.image,
  ];
  return `install -d -g ${template.spec.securityContext.fsGroup} -m 2775 ${volume}; ${inShell(command)}`;
}

export const addressOf = (pod: string): string =>
  `$(podman inspect --format '{{.NetworkSettings.Networks.pods.IPAddress}}' ${pod})`;

/** A script that succeeds if the probe does. */
export function probe(pod: string, name: 'livenessProbe' | 'readinessProbe'): string {
  const { path, port } = container[name].httpGet;
  const number = container.ports.find((candidate) => candidate.name === port)?.containerPort;
  return `curl -fsS http://${addressOf(pod)}:${number}${path}`;
}
