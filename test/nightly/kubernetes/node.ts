import { join, resolve } from 'node:path';
import { exec, pathWith } from '../../e2e/docs/terminal.ts';
import { BUILD_TIMEOUT_MS, succeed } from '../../support/builds.ts';
import { Child, type Result } from '../../support/child.ts';
import { childrenOf } from '../../support/container.ts';
import { scratch } from '../../support/daemon.ts';
import { CONFETCTL, CONFETD } from '../../support/programs.ts';

/** The address at which pods reach programs on the node. */
export const NODE_ADDRESS = '10.99.0.1';

/** A Kubernetes cluster of one node with a real kubelet, in namespaces of its own. It ends with the test file. */
export class KubernetesNode {
  readonly #pid: number;
  readonly #env: Readonly<Record<string, string>>;

  private constructor(pid: number, env: Readonly<Record<string, string>>) {
    this.#pid = pid;
    this.#env = env;
  }

  /** `images` is an archive from `docker save`. It must contain `pause`, the first process of each pod. */
  static async start(images: string): Promise<KubernetesNode> {
    const programs = (await succeed('test/support/peers/kubernetes.sh', [], BUILD_TIMEOUT_MS)).trim();
    const cwd = scratch();
    const env = {
      PATH: `${programs}:${pathWith({ confetd: exec(CONFETD), confetctl: exec(CONFETCTL) })}`,
      KUBECONFIG: join(cwd, 'kubeconfig'),
      KUBECACHEDIR: join(cwd, 'cache'),
    };
    const namespaces = ['--net', '--uts', '--pid', '--fork', '--kill-child', '--mount-proc'];
    const script = [resolve(import.meta.dirname, 'node.sh'), NODE_ADDRESS, 'confetd', '--no-render'];
    const holder = new Child('unshare', [...namespaces, ...script], { cwd, env });
    await holder.printed('the node is ready', BUILD_TIMEOUT_MS);
    const node = new KubernetesNode(childrenOf(holder.pid)[0] ?? 0, env);
    await node.sh(`ctr --namespace k8s.io images import ${images}`);
    return node;
  }

  /** Starts a script on the node, with `bash -e`, in the checkout. It reaches pods and services by their addresses. */
  spawn(script: string): Child {
    const enter = ['--target', `${this.#pid}`, '--net', '--uts', '--pid', '--mount'];
    const shell = ['env', '-C', process.cwd(), 'bash', '-ec', script];
    return new Child('nsenter', [...enter, ...shell], { env: this.#env, open: true });
  }

  async run(script: string): Promise<Result> {
    const child = this.spawn(script);
    return { ...(await child.exited), stdout: child.stdout, stderr: child.stderr };
  }

  /** Like {@link run}, but returns standard output, and rejects if the script fails. */
  async sh(script: string): Promise<string> {
    const { code, stdout, stderr } = await this.run(script);
    if (code !== 0) throw new Error(`${script}\nexit ${code}:\n${stdout}${stderr}`);
    return stdout;
  }

  serviceAddress(name: string): Promise<string> {
    return this.sh(`kubectl get service ${name} -o jsonpath={.spec.clusterIP}`);
  }

  /** The names of the pods that have this label `app`, including those that are terminating. */
  async pods(app: string): Promise<string[]> {
    return (await this.sh(`kubectl get pods -l app=${app} -o 'jsonpath={.items[*].metadata.name}'`)).split(
      ' ',
    );
  }
}
