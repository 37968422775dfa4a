/**
 * Routes below `/v2/_trimast/`, for `trimast image check`, `adopt` and `prune`:
 *
 *   GET  check                                                        a RegistryReport
 *   POST adopt?namespace=&repository=&tags=move|keep&layers=NAME:TAG  an Outcome per line
 *   POST prune?namespace=&repository=&olderThanSeconds=               the same; untagged manifests
 *   POST discard                                                      the same; images and layers without a record
 *
 * Each POST takes `dryRun=true`. Disks hold the layers of all namespaces, so every request needs cluster-wide rights,
 * except a `prune` that names a namespace.
 */
import { maintenancePath, type Outcome } from '../../api/image-registry/reports.ts';
import { resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { RegistryVerb } from '../access.ts';
import type { Holdings } from '../holdings.ts';
import { holdMs } from '../holds.ts';
import { pruneRepository } from '../prune/prune.ts';
import { listImageUsers } from '../prune/workloads.ts';
import { adoptImages, adoptLayers } from '../reconcile/adopt.ts';
import { discardUnrecorded } from '../reconcile/discard.ts';
import { isPushed } from '../reconcile/manifest-copy.ts';
import { checkRegistry } from '../reconcile/report.ts';
import { type SurveyOptions, takeSurvey } from '../reconcile/survey.ts';
import { RegistryError } from '../registry-error.ts';
import { fullName, isTag, parseRepository, type Repository } from '../repository.ts';
import { answerJson, type Call, mustBeAllowed } from './call.ts';

export interface MaintenanceOptions extends SurveyOptions {
  readonly client: ApiClient;
  readonly clock: Clock;
}

export async function answerMaintenance(
  options: MaintenanceOptions,
  holdings: Holdings,
  call: Call,
  path: string,
): Promise<void> {
  switch (`${call.method} ${path.slice(maintenancePath.length)}`) {
    case 'GET check':
      return check(options, call);
    case 'POST adopt':
      return sendLines(call, adopt(options, holdings, call));
    case 'POST prune':
      return sendLines(call, prune(options, holdings, call));
    case 'POST discard': {
      const { dryRun } = parameters(call, []);
      await mustBeAllowedIn(call, 'delete', '');
      return sendLines(call, discardUnrecorded(options, await takeSurvey(options), dryRun));
    }
  }
  throw new RegistryError('UNSUPPORTED', `the registry has no route ${call.method} ${path}`, { status: 404 });
}

async function check(options: MaintenanceOptions, call: Call): Promise<void> {
  await mustBeAllowedIn(call, 'get', '');
  const { items } = await options.client.list(resources.nodes, { resourceVersion: '0' });
  const all = items.map(({ metadata }) => metadata?.name ?? '');
  answerJson(call, await checkRegistry(options, all));
}

async function* adopt(options: MaintenanceOptions, holdings: Holdings, call: Call): AsyncGenerator<Outcome> {
  const { dryRun, includes } = parameters(call, ['namespace', 'repository', 'tags', 'layers']);
  const tags = call.query.get('tags') ?? undefined;
  if (tags !== undefined && tags !== 'move' && tags !== 'keep')
    throw badRequest(`the parameter tags must be "move" or "keep", not "${tags}"`);
  const layers = call.query.get('layers');
  const target = layers === null ? undefined : parseTagged(layers);
  for (const verb of ['get', 'create'] as const) await mustBeAllowedIn(call, verb, '');
  const prepare = async (repository: Repository) => {
    await mustBeAllowed(call, 'create', repository);
    await holdings.prepare(repository.namespace, (namespace) => call.access.mayCreateNamespace(call.user, namespace));
  };
  const adoption = { holdings, store: options.store, survey: await takeSurvey(options), prepare, dryRun };
  yield* target ? adoptLayers(adoption, target.repository, target.tag) : adoptImages(adoption, { includes, tags });
}

async function* prune({ client, clock }: MaintenanceOptions, holdings: Holdings, call: Call): AsyncGenerator<Outcome> {
  const { dryRun, namespace, name, includes } = parameters(call, ['namespace', 'repository', 'olderThanSeconds']);
  const seconds = call.query.get('olderThanSeconds') ?? String(holdMs / 1_000);
  if (!/^\d{1,12}$/.test(seconds))
    throw badRequest(`the parameter olderThanSeconds must be a whole number of at most 12 digits, not "${seconds}"`);
  for (const verb of dryRun ? (['get'] as const) : (['get', 'delete'] as const))
    await mustBeAllowedIn(call, verb, namespace ?? '', name);
  const images = await (namespace === undefined
    ? holdings.catalog.allImages()
    : holdings.catalog.images(namespace, name));
  const all = images
    .filter(isPushed)
    .map(({ metadata, spec }) => ({ namespace: metadata?.namespace ?? '', name: spec.repository }));
  const request = {
    users: await listImageUsers(client),
    pushedBeforeMs: clock.nowMs() - Number(seconds) * 1_000,
    dryRun,
  };
  for (const repository of new Map(all.filter(includes).map((one) => [fullName(one), one])).values())
    yield* pruneRepository(holdings, repository, request);
}

/**
 * Parses the query parameters. A misspelled or empty parameter is an error, because ignoring it would widen a deletion.
 */
function parameters({ query }: Call, allowed: readonly string[]) {
  for (const [key, value] of query) {
    if (key !== 'dryRun' && !allowed.includes(key)) throw badRequest(`unknown parameter "${key}"`);
    if (value === '' || query.getAll(key).length > 1)
      throw badRequest(`the parameter ${key} must have exactly one non-empty value`);
  }
  const dryRun = query.get('dryRun') ?? 'false';
  if (dryRun !== 'true' && dryRun !== 'false')
    throw badRequest(`the parameter dryRun must be "true" or "false", not "${dryRun}"`);
  const [namespace, name] = [query.get('namespace') ?? undefined, query.get('repository') ?? undefined];
  if (name !== undefined && namespace === undefined)
    throw badRequest('the parameter repository also requires the parameter namespace');
  const includes = (one: Repository) =>
    (namespace ?? one.namespace) === one.namespace && (name ?? one.name) === one.name;
  return { dryRun: dryRun === 'true', namespace, name, includes };
}

function parseTagged(text: string): { repository: Repository; tag: string } {
  const [name = '', tag = '', ...rest] = text.split(':');
  if (!isTag(tag) || rest.length > 0) throw badRequest(`layers is "${text}": expected NAMESPACE/NAME:TAG`);
  return { repository: parseRepository(name), tag };
}

/** Throws DENIED unless the user has the right. An empty `namespace` means all namespaces. */
async function mustBeAllowedIn(
  { access, user }: Call,
  verb: RegistryVerb,
  namespace: string,
  name?: string,
): Promise<void> {
  if (await access.may(user, verb, namespace, name)) return;
  const scope = namespace === '' ? 'in all namespaces' : `in namespace "${namespace}"`;
  throw new RegistryError(
    'DENIED',
    `user "${user.name}" needs permission to ${verb} images.registry.trimast.io ${scope}`,
  );
}

/** Streams the outcomes. Stops when the client disconnects. An error after the first line closes the connection. */
async function sendLines({ response, signal }: Call, outcomes: AsyncIterable<Outcome>): Promise<void> {
  response.setHeader('content-type', 'application/x-ndjson');
  for await (const outcome of outcomes) {
    signal.throwIfAborted();
    response.write(`${JSON.stringify(outcome)}\n`);
  }
  response.end();
}

function badRequest(message: string): RegistryError {
  return new RegistryError('UNSUPPORTED', message, { status: 400 });
}
