/**
 * `trimast image push FILE|IMAGE [NAME]`: pushes to the built-in registry from a file, a directory or a node on this
 * host.
 */
import { existsSync, readFileSync } from 'node:fs';
import { loadKubeconfig } from '../../client/kubeconfig.ts';
import type { AgentConfig } from '../../node-agent/config.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { destinationOf, usualName } from '../images/push/destination.ts';
import type { Descriptor, ImageSource } from '../images/push/image-source.ts';
import { type PushProgress, pushImage } from '../images/push/push-image.ts';
import { RegistryClient } from '../images/push/registry-client.ts';
import { MachinePaths } from '../install/machine-paths.ts';
import { Progress } from '../progress.ts';
import { reachCluster } from '../reach/index.ts';

const tellEveryMs = 5_000;

export interface PushOptions extends ApiOptions {
  /** Reads the image from the containerd of this node. */
  readonly node?: string | undefined;
}

export async function imagePush(what: string, name: string | undefined, options: PushOptions): Promise<void> {
  const source = await openSource(what, options);
  try {
    const { images } = source;
    if (images.length === 0) throw new CliError(`"${what}" contains no image`);
    if (name !== undefined && images.length > 1)
      throw new CliError(
        `"${what}" contains ${images.length} images, but a name can be specified only for a single image`,
        {
          exitCode: 2,
        },
      );
    const reached = reachCluster(options);
    const access = await reached.api();
    // Uses the registry host that `status` prints, which is the virtual IP if there is one, not the master that is
    // contacted.
    const { host } = new URL(
      existsSync(reached.kubeconfig) ? loadKubeconfig(reached.kubeconfig).server : access.server,
    );
    const askedPrefix = `${new URL(access.server).host}/`;
    await withSession(options, async ({ namespace }) => {
      const client = new RegistryClient(access);
      const progress = new Progress();
      try {
        for (const { names, target } of images) {
          const wanted = name === undefined ? names.map((one) => usualName(one, namespace)) : [name];
          if (wanted.length === 0)
            throw new CliError(
              `the image has no name; specify one, as in "trimast image push ${what} ${namespace}/app:1"`,
              {
                exitCode: 2,
              },
            );
          for (const one of wanted) {
            const destination = destinationOf(
              one.startsWith(askedPrefix) ? one.slice(askedPrefix.length) : one,
              host,
              namespace,
            );
            const image = `${host}/${destination.repository}:${destination.tag}`;
            progress.line(`Pushing ${image}`);
            const digest = await pushImage(source, target, destination, client, telling(progress));
            progress.done(`${image} is there, ${digest}`);
            const [owner = ''] = destination.repository.split('/');
            progress.line(`Next: kubectl run app -n ${owner} --image=${image}`);
          }
        }
      } finally {
        client.close();
      }
    });
  } finally {
    await source.close();
  }
}

async function openSource(what: string, options: PushOptions): Promise<ImageSource> {
  if (options.node !== undefined) {
    const { openNodeImage } = await import('../images/push/from-containerd.ts');
    return openNodeImage(socketOf(options.node, options), options.node, what);
  }
  if (!existsSync(what))
    throw new CliError(
      `no such file: ${what}. To push an image from a node, run "trimast image push --node NAME ${what}"`,
      {
        exitCode: 2,
      },
    );
  const { openFile } = await import('../images/push/from-file.ts');
  return openFile(what);
}

/** Returns the containerd socket of a local cluster's worker, or of this host. */
function socketOf(node: string, options: PushOptions): string {
  const reached = reachCluster(options);
  if (reached.kind === 'folder') {
    const socket = reached.paths.containerdSocket(node);
    if (existsSync(socket)) return socket;
    throw new CliError(`"${node}" is not a running worker of this cluster`, { exitCode: 2 });
  }
  const { agentConfig, containerdSocket } = new MachinePaths();
  if (existsSync(agentConfig)) {
    const { nodeName } = JSON.parse(readFileSync(agentConfig, 'utf8')) as AgentConfig;
    if (nodeName === node) return containerdSocket;
  }
  throw new CliError(
    `this host is not node ${node}: run this command on that node, with --kubeconfig FILE if it is not a master`,
    { exitCode: 2 },
  );
}

/** Prints a line for each blob, and periodic progress for slow uploads. */
function telling(progress: Progress): PushProgress {
  let toldMs = performance.now();
  const mib = (bytes: number) => (bytes / 1024 / 1024).toFixed(1);
  const short = ({ digest }: Descriptor) => digest.slice(0, 'sha256:'.length + 12);
  return {
    onSent(blob, sent) {
      if (performance.now() - toldMs < tellEveryMs) return;
      toldMs = performance.now();
      progress.done(`${short(blob)}  ${mib(sent)} of ${mib(blob.size)} MiB`);
    },
    onBlob: (blob, wasThere) =>
      progress.done(`${short(blob)}  ${mib(blob.size)} MiB${wasThere ? ', was there already' : ''}`),
  };
}
