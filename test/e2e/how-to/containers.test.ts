// Real daemons with the variables, volumes and certificates of the files for Docker, Compose and Kubernetes, in
// namespaces. test/nightly/image/ and test/nightly/kubernetes/ run the same files under Docker and a kubelet.
import { chmodSync, chownSync, cpSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { killChildren } from '../../support/child.ts';
import { eventually, scratch } from '../../support/daemon.ts';
import { CAN_ISOLATE } from '../../support/isolated-host.ts';
import { peers } from '../../support/peers.ts';
import { expectShown } from '../../support/shown-output.ts';
import { Page } from '../operations/lan.ts';
import { type Container, ContainerNetwork, IMAGE_USER, type Variables } from './container-network.ts';
import { Reader } from './reader.ts';

const page = new Page('how-to/containers.md');
const HEALTH_CHECK: string = JSON.parse(
  /^HEALTHCHECK .* CMD (.*)/m.exec(readFileSync('Dockerfile', 'utf8'))?.[1] ?? '',
).join(' ');
const SLOWLY = { timeoutMs: 90_000 };
const CURL = 'curl --silent --fail --insecure';

function volume(uid = 0): string {
  const directory = scratch();
  chmodSync(directory, 0o755);
  chownSync(directory, uid, uid);
  return directory;
}

/** Starts each container's command, and waits until all pass the image's health check. */
async function startDaemons(commands: ReadonlyMap<Container, readonly string[]>): Promise<void> {
  const daemons = [...commands].map(([container, args]) => container.spawn(['confetd', ...args]));
  const what = () => daemons.map(({ output }) => output).join('\n');
  for (const container of commands.keys())
    await eventually(() => container.sh(HEALTH_CHECK), { ...SLOWLY, what });
  expect(what()).not.toContain('open to the network');
}

/** Fails unless `url` answers with the certificate at `accepted`, but neither without one nor with those at `refused`. */
async function expectGuarded(
  client: Container,
  url: string,
  accepted: string,
  ...refused: readonly string[]
) {
  const flags = (path: string) => `--cert ${path}.crt --key ${path}.key`;
  await client.sh(`${CURL} ${flags(accepted)} https://${url}`);
  const attempts = [
    `http://${url}`,
    `https://${url}`,
    ...refused.map((path) => `${flags(path)} https://${url}`),
  ];
  for (const attempt of attempts) expect((await client.run(`${CURL} ${attempt}`)).code, attempt).not.toBe(0);
}

/** `peer` and `user` are the paths of a member's and a client's certificate, without the extension. */
async function expectGuardedMember(client: Container, host: string, peer: string, user: string) {
  await expectGuarded(client, `${host}:2379/v2/keys/`, user);
  await expectGuarded(client, `${host}:2380/members`, peer, user);
}

async function expectOnlyMetrics(client: Container, host: string): Promise<void> {
  await client.sh(`${CURL} http://${host}:2381/health`);
  expect(await client.sh(`${CURL} http://${host}:2381/metrics`)).toContain('# TYPE');
  expect((await client.run(`${CURL} http://${host}:2381/v2/keys/`)).code).not.toBe(0);
}

/** The options of a `docker run` in the guide, and the arguments after the image's name. */
function parseDockerRun(command: string, volumes: Variables) {
  const values = (flag: string, separator: string) =>
    [...command.matchAll(new RegExp(` ${flag} (\\S+)`, 'g'))].map(([, text = '']) => text.split(separator));
  return {
    env: Object.fromEntries(values('-e', '=')),
    mounts: Object.fromEntries(values('-v', ':').map(([name = '', path]) => [path, volumes[name]])),
    cwd: values('-w', ':')[0]?.[0],
    args: command
      .split(/ confetd\s/)
      .at(-1)
      ?.replace('\\\n', ''),
  };
}

interface PodContainer {
  readonly env: readonly { name: string; value?: string; valueFrom?: { fieldRef: { fieldPath: string } } }[];
  readonly volumeMounts: readonly { name: string; mountPath: string }[];
}

/** The variables and mounts that a kubelet gives to a container of the pod `pod`. */
function podOptions({ env, volumeMounts }: PodContainer, pod: string, volumes: Variables) {
  const fields: Variables = { 'metadata.name': pod, 'metadata.namespace': 'default' };
  const variables: Record<string, string> = { HOSTNAME: pod };
  for (const { name, value = '', valueFrom } of env)
    variables[name] =
      fields[valueFrom?.fieldRef.fieldPath ?? ''] ??
      value.replace(/\$\((\w+)\)/g, (text, other) => variables[other] ?? text);
  const mounts = volumeMounts.map(({ name, mountPath }) => [mountPath, volumes[name]]);
  return { env: variables, mounts: Object.fromEntries(mounts) };
}

/** Returns the pod template's spec. Kubernetes reads YAML 1.1, in which 0440 is octal. */
function podSpec(manifest: string) {
  const objects = parseAllDocuments(manifest, { version: '1.1' }).map((document) => document.toJS());
  return objects.find(({ spec }) => spec.template).spec.template.spec;
}

/** Stands in for `kubectl create secret generic NAME --from-file DIRECTORY`, and keeps the Secret in `secrets/NAME`. */
const KUBECTL = 'kubectl() { mkdir -p secrets; cp -r $6 secrets/$4; }\n';

/** Returns a volume with the files of a Secret, which are links, as in a pod. */
async function mountSecret(
  reader: Reader,
  { secretName, defaultMode = 0o644 }: { secretName: string; defaultMode?: number },
  fsGroup = 0,
): Promise<string> {
  const directory = volume();
  const result = await reader.run(`cp -r secrets/${secretName} ${directory}/..1; cd ${directory}
    chmod 755 ..1; chmod ${defaultMode.toString(8)} ..1/*; chgrp ${fsGroup} ..1/*
    ln -s ..1 ..data; ln -s ..data/* .`);
  expect(result).toMatchObject({ code: 0 });
  return directory;
}

describe.skipIf(!CAN_ISOLATE || !peers('nginx'))('certificates are required', { timeout: 240_000 }, () => {
  afterEach(killChildren);

  test('with the one member of the guide', async () => {
    const network = await ContainerNetwork.start(['confetd']);
    const volumes = { confetd: volume(IMAGE_USER), 'confetd-certs': volume(IMAGE_USER) };
    const member = await network.add(parseDockerRun(page.block('one member'), volumes));
    const init = parseDockerRun(page.block('certificates'), volumes);
    await (await network.add(init)).sh(`cd ${init.cwd}; confetd ${init.args}`);
    await startDaemons(new Map([[member, []]]));

    expectShown(
      await member.sh(page.block('greeting').replace('docker exec confetd', '')),
      page.outputOf('greeting'),
    );
    const copy = page.block('copy the certificate').replace('docker cp confetd:', 'cp -r ');
    const answer = await member.sh(`cd ${volume(IMAGE_USER)}\n${copy}${page.block('connect')}`);
    expectShown(answer, page.outputOf('connect'));
    const client = await network.add({ mounts: { '/mnt': volumes['confetd-certs'] } });
    await expectGuarded(client, 'confetd:2379/v2/keys/', '/mnt/certs/admin/client');
    expect((await client.run(`${CURL} https://confetd:2380/members`)).code).not.toBe(0);
  });

  test('with Compose', async () => {
    const readme = new Page('../examples/compose/README.md');
    const file = parse(readFileSync('examples/compose/compose.yaml', 'utf8'), { merge: true });
    // Docker gives a new volume the owner of the image's directory, if there is one.
    const volumes = new Map(
      Object.keys(file.volumes).map((name) => [name, volume(name.endsWith('-certs') ? 0 : IMAGE_USER)]),
    );
    const names = ['a', 'b', 'c', 'web'];
    const network = await ContainerNetwork.start(names);
    const add = (name: string, image: Variables = {}) => {
      const service = file.services[name];
      const mounts = service.volumes.map((text: string) => text.split(':'));
      return network.add({
        ...(service.user === 'root' && { uid: 0 }),
        env: service.environment,
        mounts: {
          ...image,
          ...Object.fromEntries(mounts.map(([from = '', to]: string[]) => [to, volumes.get(from)])),
        },
      });
    };
    const members = [await add('a'), await add('b'), await add('c')];
    const confdir = volume();
    cpSync(resolve('examples/compose/web'), confdir, { recursive: true });
    const web = await add('web', { '/etc/confetd': confdir });
    const certs = await add('certs');
    const { working_dir: directory, entrypoint } = file.services.certs;
    const createCertificates = () => certs.sh(`cd ${directory}\n${entrypoint.at(-1).replaceAll('$$', '$')}`);
    await createCertificates();
    const [, command = ''] = /^CMD (.*)/m.exec(readFileSync(join(confdir, 'Dockerfile'), 'utf8')) ?? [];
    await startDaemons(
      new Map([...members.map((member) => [member, []] as const), [web, JSON.parse(command)]]),
    );

    // Each `docker compose up` repeats the service, also while the others run.
    await createCertificates();
    const added = await web.sh(readme.block('add a server').replace('docker compose exec -T web', ''));
    expectShown(added, readme.outputOf('add a server'));
    const home = volume(IMAGE_USER);
    const copy = readme.block('copy the certificate').replace('docker compose cp certs:', 'cp -r ');
    await certs.sh(`cd ${home}\n${copy}chown -R ${IMAGE_USER} .`);
    expectShown(await web.sh(`cd ${home}\n${readme.block('connect')}`), readme.outputOf('connect'));

    const admin = `${home}/admin/client`;
    for (const name of ['a', 'b', 'c']) await expectGuardedMember(certs, name, '/mnt/a/peer', admin);
    await expectGuarded(certs, 'web:2379/v2/keys/', admin);
    await expectGuarded(certs, 'web:2379/ui', admin);
    for (const name of names) {
      await expectOnlyMetrics(certs, name);
      expect(readdirSync(volumes.get(`${name}-certs`) ?? '')).not.toContain('ca.key');
    }
  });

  test('in Kubernetes, where the sidecar has one', async () => {
    const reader = await Reader.open('containers: A sidecar for nginx in Kubernetes');
    const commands = KUBECTL + page.block("members' certificates") + reader.block('certificate');
    expect(await reader.run(commands)).toMatchObject({ code: 0 });
    const pods = ['confetd-0', 'confetd-1', 'confetd-2'];
    const hosts = pods.map((pod) => `${pod}.confetd-members.default.svc`);
    const network = await ContainerNetwork.start(
      hosts.map((host, index) => (index === 0 ? `${host} confetd` : host)),
    );
    const spec = podSpec(readFileSync('packaging/kubernetes.yaml', 'utf8'));
    const [container] = spec.containers;
    const certs = await mountSecret(reader, spec.volumes[0].secret, spec.securityContext.fsGroup);
    const addMember = (pod: string) =>
      network.add(podOptions(container, pod, { certs, data: volume(IMAGE_USER) }));
    const members = [
      await addMember('confetd-0'),
      await addMember('confetd-1'),
      await addMember('confetd-2'),
    ] as const;
    await startDaemons(new Map(members.map((member) => [member, []])));
    const exec = (block: string) => members[0].sh(block.split('kubectl exec confetd-0 --').at(-1) ?? '');
    expect((await exec(page.block('kubernetes'))).match(/svc:2379/g)).toHaveLength(3);

    const client = await network.add({ uid: 0 });
    const { containerPort } = container.ports.find(({ name }: { name: string }) => name === 'metrics');
    for (const host of hosts) {
      await expectGuardedMember(client, host, `${certs}/peer`, `${reader.directory}/certs/web/client`);
      await expectOnlyMetrics(client, host);
      for (const { httpGet } of [container.startupProbe, container.livenessProbe, container.readinessProbe])
        await client.sh(`${CURL} http://${host}:${containerPort}${httpGet.path}`);
    }
    const pagePort = (await Reader.open('containers: Three members in Kubernetes'))
      .inline('kubectl port-forward')
      .split(':')
      .at(-1);
    await members[0].sh(`${CURL} http://127.0.0.1:${pagePort}/ui`);
    expect((await client.run(`${CURL} http://confetd:${pagePort}/ui`)).code).not.toBe(0);

    const { initContainers, volumes, securityContext } = podSpec(
      readFileSync(join(reader.directory, 'web.yaml'), 'utf8'),
    );
    const [firstRender, sidecar] = initContainers;
    const uid = securityContext.runAsUser;
    const confdir = volume();
    for (const name of ['conf.d', 'templates'])
      cpSync(join(reader.directory, name), join(confdir, name), { recursive: true });
    const podVolumes = { config: volume(uid), certs: await mountSecret(reader, volumes[1].secret) };
    const addToPod = (definition: PodContainer) => {
      const { env, mounts } = podOptions(definition, 'web-1', podVolumes);
      return network.add({
        uid,
        env: { ...env, CONFETD_NAME: 'web-1' },
        mounts: { '/etc/confetd': confdir, ...mounts },
      });
    };
    await exec('confetctl put /web/a 10.0.0.11:8001');
    await (await addToPod(firstRender)).sh(firstRender.command.join(' '));
    expect(readFileSync(join(podVolumes.config, 'nginx.conf'), 'utf8')).toContain('server 10.0.0.11:8001;');
    const pod = await addToPod(sidecar);
    const daemon = pod.spawn(sidecar.command);
    await eventually(() => pod.sh(sidecar.startupProbe.exec.command.at(-1)), {
      ...SLOWLY,
      what: () => daemon.output,
    });
    expect(daemon.output).not.toMatch(/warn|error/i);
  });
});
