/**
 * `trimast image list|where|prefetch`: shows which nodes have which images, and pulls images in advance. Uses only the
 * public API.
 */
import { randomUUID } from 'node:crypto';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { isValidReference } from '../../lib/image-reference.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { keptIn } from '../images/kept.ts';
import { imageRows, imageTable, rowsNamed } from '../images/rows.ts';
import { renderTable } from '../render-table.ts';

/** The pause image, which every node has. */
const waitingImage = 'trimast.local/pause:latest';
const runLabel = 'trimast.io/prefetch';
const defaultTimeoutMs = 30 * 60_000;

export interface ImageOptions extends ApiOptions {
  readonly output?: string | undefined;
}

const print = (text: string) => void process.stdout.write(text);

async function nodesOf(client: HttpClient): Promise<readonly Node[]> {
  return (await client.list<Node>(resources.nodes)).items;
}

function checkOutput(output: string | undefined): void {
  if (output !== undefined && output !== 'json')
    throw new CliError(`--output ${output}: expected json`, { exitCode: 2 });
}

export async function imageList(options: ImageOptions): Promise<void> {
  checkOutput(options.output);
  await withSession(options, async ({ client }) => {
    const nodes = await nodesOf(client);
    const rows = imageRows(nodes);
    if (options.output) print(`${JSON.stringify(rows, undefined, 2)}\n`);
    else if (rows.length === 0) print('No node has told of images yet.\n');
    else print(renderTable(imageTable(rows, nodes.length)));
  });
}

export async function imageWhere(image: string, options: ImageOptions): Promise<void> {
  checkOutput(options.output);
  await withSession(options, async ({ client }) => {
    const nodes = await nodesOf(client);
    const rows = rowsNamed(imageRows(nodes), image);
    if (options.output) return print(`${JSON.stringify(rows, undefined, 2)}\n`);
    const kept = await keptIn(client, image);
    if (rows.length === 0 && !kept) throw new CliError(`no node reports an image "${image}"`);
    if (rows.length > 0) print(renderTable(imageTable(rows, nodes.length)));
    if (kept) print(`${kept}\n`);
  });
}

export interface PrefetchOptions extends ApiOptions {
  readonly nodes?: readonly string[] | undefined;
  readonly secret?: string | undefined;
  readonly serviceAccount?: string | undefined;
}

/**
 * Starts a pod on each selected node, by default on all. The pod mounts the image as a volume, so the image needs no
 * executable. Once the pod runs, the image is pulled.
 */
export async function imagePrefetch(image: string, options: PrefetchOptions): Promise<void> {
  if (!isValidReference(image)) throw new CliError(`"${image}" is not a valid image name`, { exitCode: 2 });
  await withSession(options, async ({ client, namespace }) => {
    const known = (await nodesOf(client)).map(({ metadata }) => metadata!.name!);
    const unknown = options.nodes?.filter((name) => !known.includes(name)) ?? [];
    if (unknown.length > 0) throw new CliError(`no such node: ${unknown.join(', ')}`, { exitCode: 2 });
    const run = randomUUID().slice(0, 8);
    const selection = { namespace, labelSelector: `${runLabel}=${run}` };
    const { resourceVersion } = await client.list<Pod>(resources.pods, selection);
    const waiting = new Set(options.nodes ?? known);
    try {
      for (const node of waiting)
        await client.create(resources.pods, prefetchPod(image, node, run, namespace, options));
      const signal = AbortSignal.timeout(defaultTimeoutMs);
      for await (const event of client.watch<Pod>(resources.pods, { ...selection, resourceVersion, signal })) {
        if (event.type === 'ERROR') break;
        if (event.type === 'BOOKMARK') continue;
        const { spec, status } = event.object;
        const node = spec?.nodeName ?? '';
        if (!waiting.has(node) || (status?.phase !== 'Running' && status?.phase !== 'Failed')) continue;
        if (status.phase === 'Failed') throw new CliError(`${node}: ${status.message ?? status.reason ?? 'failed'}`);
        waiting.delete(node);
        print(`${node}: ${image} is there\n`);
        if (waiting.size === 0) return;
      }
      throw new CliError(`the image is not yet on these nodes: ${[...waiting].join(', ')}`);
    } finally {
      await client.deleteCollection(resources.pods, selection);
    }
  });
}

function prefetchPod(image: string, node: string, run: string, namespace: string, options: PrefetchOptions): Pod {
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { namespace, generateName: 'prefetch-', labels: { [runLabel]: run } },
    spec: {
      nodeName: node,
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 0,
      // Stops the pod if this command dies before deleting it.
      activeDeadlineSeconds: defaultTimeoutMs / 1000,
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      tolerations: [{ operator: 'Exists' }],
      ...(options.secret !== undefined && { imagePullSecrets: [{ name: options.secret }] }),
      ...(options.serviceAccount !== undefined && { serviceAccountName: options.serviceAccount }),
      containers: [
        {
          name: 'wait',
          image: waitingImage,
          imagePullPolicy: 'Never',
          volumeMounts: [{ name: 'image', mountPath: '/image' }],
        },
      ],
      volumes: [{ name: 'image', image: { reference: image, pullPolicy: 'Always' } }],
    },
  };
}
