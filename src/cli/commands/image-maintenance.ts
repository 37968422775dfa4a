/**
 * `trimast image check|adopt|prune`: reconciles the built-in registry's records with its disks, and prunes old
 * manifests.
 */
import type { Outcome, RegistryReport } from '../../api/image-registry/reports.ts';
import { parseDurationMs } from '../../lib/duration.ts';
import { type ApiOptions, withSession } from '../api/api-session.ts';
import { CliError } from '../cli-error.ts';
import { askRegistry } from '../images/ask-registry.ts';
import { renderReport } from '../images/render-report.ts';

export interface AdoptOptions extends ApiOptions {
  readonly dryRun?: boolean | undefined;
  readonly tags?: string | undefined;
  readonly layers?: string | undefined;
}

export interface PruneOptions extends ApiOptions {
  readonly dryRun?: boolean | undefined;
  readonly allNamespaces?: boolean | undefined;
  readonly olderThan?: string | undefined;
  readonly unrecorded?: boolean | undefined;
}

type Query = Readonly<Record<string, string | undefined>>;

const print = (text: string) => void process.stdout.write(text);
const usage = (message: string) => new CliError(message, { exitCode: 2 });

export async function imageCheck(options: ApiOptions & { readonly output?: string | undefined }): Promise<void> {
  if (options.output !== undefined && options.output !== 'json')
    throw usage(`--output ${options.output}: expected json`);
  await withSession(options, async ({ client }) => {
    for await (const report of askRegistry<RegistryReport>(client.transport, 'GET', 'check', {})) {
      print(options.output ? `${JSON.stringify(report, undefined, 2)}\n` : renderReport(report));
      if (report.incompleteImages.length > 0) process.exitCode = 1;
    }
  });
}

export async function imageAdopt(repository: string | undefined, options: AdoptOptions): Promise<void> {
  const { tags, layers, namespace } = options;
  if (layers !== undefined && (repository ?? tags ?? namespace) !== undefined)
    throw usage(
      '--layers adopts all layers that belong to no image, so it cannot be combined with a repository, --namespace or --tags',
    );
  const query = (usual: string) => ({
    tags,
    layers,
    ...(repository === undefined ? { namespace } : placeOf(repository, usual, options)),
  });
  await run(options, 'adopt', query, 'Nothing to adopt.');
}

export async function imagePrune(repository: string | undefined, options: PruneOptions): Promise<void> {
  const { allNamespaces, olderThan, unrecorded, namespace } = options;
  if (unrecorded) {
    if ((repository ?? namespace ?? olderThan) !== undefined)
      throw usage(
        '--unrecorded covers the whole cluster, so it cannot be combined with a repository, --namespace or --older-than',
      );
    return run(options, 'discard', () => ({}), 'No layers without a record.');
  }
  if (allNamespaces && (repository ?? namespace) !== undefined)
    throw usage('--all-namespaces cannot be combined with a repository or --namespace');
  const olderThanMs = olderThan === undefined ? undefined : parseDurationMs(olderThan, { days: true });
  if (olderThan !== undefined && (olderThanMs === undefined || olderThanMs < 0))
    throw usage(`--older-than "${olderThan}": expected a duration such as 0s, 12h or 30d`);
  const query = (usual: string) => ({
    olderThanSeconds: olderThanMs === undefined ? undefined : String(Math.ceil(olderThanMs / 1_000)),
    ...(repository === undefined
      ? { namespace: allNamespaces ? undefined : usual }
      : placeOf(repository, usual, options)),
  });
  await run(options, 'prune', query, 'No untagged manifests.');
}

/**
 * Calls a maintenance route of the registry and prints each outcome. `query` receives the namespace from `--namespace`
 * or the kubeconfig.
 */
async function run(
  options: ApiOptions & { readonly dryRun?: boolean | undefined },
  route: string,
  query: (namespace: string) => Query,
  nothing: string,
): Promise<void> {
  const dryRun = options.dryRun === true;
  const words = {
    adopted: dryRun ? 'would adopt' : 'adopted',
    deleted: dryRun ? 'would delete' : 'deleted',
    kept: 'kept',
    failed: 'failed',
  };
  await withSession(options, async ({ client, namespace }) => {
    let [count, failures] = [0, 0];
    const parameters = { ...query(namespace), dryRun: String(dryRun) };
    for await (const { name, result, detail } of askRegistry<Outcome>(client.transport, 'POST', route, parameters)) {
      print(`${words[result]} ${name} (${detail})\n`);
      count++;
      if (result === 'failed') failures++;
    }
    if (count === 0) print(`${nothing}\n`);
    if (failures > 0) throw new CliError(`${failures} of ${count} items failed`);
  });
}

/** Parses `[NAMESPACE/]NAME`, as `image push` does. */
function placeOf(text: string, usual: string, options: ApiOptions): Query {
  const [, namespace = usual, repository] = /^(?:([^/.:@]+)\/|(?=[^/]+$))([^:@]+)$/.exec(text) ?? [];
  if (repository === undefined)
    throw usage(`"${text}" is not a repository name: expected NAME or NAMESPACE/NAME, without host or tag`);
  if ((options.namespace ?? namespace) !== namespace)
    throw usage(`the namespace of repository ${text} differs from --namespace ${options.namespace}`);
  return { namespace, repository };
}
