/** The REST API as curl sees it: status codes, content types and bodies. */
import type { CustomResourceDefinition } from '../../../src/api/generated/types/apiextensions-v1.ts';
import type { Scenario } from '../scenario.ts';
import type { Session } from '../session.ts';

const patchHeaders = (type: string) => ({ 'content-type': `application/${type}` });
const byName = <T extends { name: string }>(items: readonly T[], describe: (item: T) => unknown) =>
  Object.fromEntries(items.map((item) => [item.name, describe(item)]));
/** The verbs section records `managedFields`. Elsewhere they would only repeat the object. */
const withoutManagers = (object: { metadata?: object }) => ({
  ...object,
  metadata: { ...object.metadata, managedFields: undefined },
});

async function verbs(session: Session): Promise<void> {
  await session.createNamespace();
  const path = `/api/v1/namespaces/${session.name}/configmaps`;
  const mine = `${path}?labelSelector=app%3Dshop`;
  const configMap = (name: string, data: object = { color: 'red' }) => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, labels: { app: 'shop' } },
    data,
  });
  const data = { select: (object: { data: object }) => ({ data: object.data }) };
  const created = JSON.parse(await session.rest('POST', path, { body: configMap('a') }));
  await session.rest('POST', path, { note: 'duplicate', body: configMap('a') });
  await session.rest('POST', path, { note: 'invalid name', body: configMap('Not_Valid') });
  await session.rest('POST', path, { note: 'unknown field', body: { ...configMap('b'), extra: 1 }, ...data });
  await session.rest('POST', `${path}?dryRun=All`, { body: configMap('dry'), ...data });
  await session.rest('GET', `${path}/dry`);
  await session.rest('PUT', `${path}/a`, { body: { ...created, data: { color: 'green' } }, ...data });
  await session.rest('PUT', `${path}/a`, { note: 'stale', body: created });
  for (const [type, body] of [
    ['merge-patch+json', { data: { size: 'large' } }],
    ['strategic-merge-patch+json', { data: { color: null } }],
    ['json-patch+json', [{ op: 'replace', path: '/data/size', value: 'small' }]],
  ] as const)
    await session.rest('PATCH', `${path}/a`, { note: type, body, headers: patchHeaders(type), ...data });
  const apply = { body: configMap('a', { size: 'huge' }), headers: patchHeaders('apply-patch+yaml') };
  await session.rest('PATCH', `${path}/a?fieldManager=till`, apply);
  await session.rest('PATCH', `${path}/a?fieldManager=till&force=true`, { ...apply, ...data });
  const page = JSON.parse(await session.rest('GET', `${mine}&limit=1`, { varying: ['continue', 'managedFields'] }));
  const token = encodeURIComponent(page.metadata.continue);
  session.alias(token, '<token>');
  await session.rest('GET', `${mine}&limit=1&continue=${token}`, { varying: ['continue'] });
  await session.rest('GET', `${path}?fieldSelector=metadata.name%3Dnone`);
  for (const as of ['Table', 'PartialObjectMetadataList'])
    await session.rest('GET', `${path}?fieldSelector=metadata.name%3Db`, {
      note: as,
      headers: { accept: `application/json;as=${as};v=v1;g=meta.k8s.io` },
      varying: ['description', 'managedFields', /(?<=cells\[2\] = ")\w+/],
    });
  await session.rest('DELETE', `${path}/a`, { note: 'precondition', body: { preconditions: { uid: 'other' } } });
  await session.rest('DELETE', `${path}/a`);
  session.alias(`resourceVersion=${page.metadata.resourceVersion}`, 'resourceVersion=<listed>');
  await session.rest('GET', `${mine}&watch=1&timeoutSeconds=2&resourceVersion=${page.metadata.resourceVersion}`, {
    varying: ['managedFields'],
  });
  await session.rest('DELETE', mine, { varying: ['managedFields'] });
  await session.rest('GET', path, { note: 'anonymous', anonymous: true });
  await session.rest('GET', path, { note: 'impersonated', headers: { 'impersonate-user': 'ada' } });
}

/** The defaults that the server fills in. Dry runs keep controllers from changing the objects. */
async function defaults(session: Session): Promise<void> {
  await session.createNamespace();
  const labels = { app: 'shop' };
  const containers = [{ name: 'main', image: 'example.com/shop:1', ports: [{ containerPort: 8080 }] }];
  const workload = { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: { containers } } };
  const job = { template: { spec: { containers, restartPolicy: 'Never' } } };
  const objects = [
    ['api/v1', 'pods', { spec: { containers } }],
    ['api/v1', 'services', { spec: { selector: labels, clusterIP: 'None', ports: [{ port: 80 }] } }],
    ['api/v1', 'secrets', { stringData: { word: 'sesame' } }],
    ['apis/apps/v1', 'deployments', { spec: workload }],
    ['apis/apps/v1', 'statefulsets', { spec: { ...workload, serviceName: 'shop' } }],
    ['apis/apps/v1', 'daemonsets', { spec: workload }],
    ['apis/batch/v1', 'jobs', { spec: job }],
    ['apis/batch/v1', 'cronjobs', { spec: { schedule: '0 3 * * *', jobTemplate: { spec: job } } }],
    ['apis/networking.k8s.io/v1', 'networkpolicies', { spec: { podSelector: {} } }],
  ] as const;
  for (const [prefix, resource, fields] of objects)
    await session.rest('POST', `/${prefix}/namespaces/${session.name}/${resource}?dryRun=All`, {
      body: { metadata: { name: 'shop' }, ...fields },
      select: withoutManagers,
      varying: [/(?<=kube-api-access-)\w+/],
    });
  const deployments = `/apis/apps/v1/namespaces/${session.name}/deployments`;
  await session.send('POST', deployments, { metadata: { name: 'idle' }, spec: { ...workload, replicas: 0 } });
  await session.rest('GET', `${deployments}/idle/scale`);
  await session.rest('GET', deployments, { varying: ['metadata', 'spec', 'status'] });
}

async function custom(session: Session): Promise<void> {
  await session.createNamespace();
  const group = `${session.name}.example.com`;
  const spec = { type: 'object', properties: { watts: { type: 'integer', minimum: 1, default: 40 } } };
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  await session.send('POST', definitions, {
    metadata: { name: `bulbs.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { plural: 'bulbs', kind: 'Bulb' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  const path = `/apis/${group}/v1/namespaces/${session.name}/bulbs`;
  await session.until<CustomResourceDefinition>(path, Boolean);
  const bulb = (spec: object) => ({ apiVersion: `${group}/v1`, kind: 'Bulb', metadata: { name: 'desk' }, spec });
  await session.rest('POST', path, { note: 'invalid', body: bulb({ watts: 0 }) });
  await session.rest('POST', path, { body: bulb({ pruned: true }), select: withoutManagers });
  await session.rest('GET', path, { varying: ['managedFields'] });
}

async function routes(session: Session): Promise<void> {
  for (const path of ['/healthz', '/livez', '/readyz', '/api/v1/nothing']) await session.rest('GET', path);
  await session.rest('GET', '/version', {
    varying: ['minor', 'emulationMinor', 'minCompatibilityMinor', 'gitVersion', 'buildDate', 'compiler', 'platform'],
  });
  await session.rest('GET', '/.well-known/openid-configuration');
  await session.rest('GET', '/openid/v1/jwks', { varying: ['kid', 'n', 'x', 'y'] });
  await session.rest('POST', '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews', {
    body: { spec: { resourceAttributes: { verb: 'get', resource: 'pods' } } },
    select: ({ status }) => status,
  });
  await session.rest('GET', '/metrics', {
    mayGrow: true,
    arrange: (lines) => lines.filter((line) => line.startsWith('# TYPE ')).sort(),
  });
  if (session.since('8b724f9')) await session.rest('GET', '/v2/');
  if (session.since('21eb6bf')) await session.rest('GET', '/statusz', { varying: [/(?<=^Up: |version: ).+/] });
}

/** One line for each resource and verb would be long, so the verbs of a resource share a line. */
async function discovery(session: Session): Promise<void> {
  type Resource = { name: string; kind: string; namespaced: boolean; verbs: string[]; shortNames?: string[] };
  const { groups } = await session.send<{ groups: { versions: { groupVersion: string }[] }[] }>('GET', '/apis');
  const versions = groups.flatMap((group) => group.versions.map(({ groupVersion }) => `/apis/${groupVersion}`));
  const served: Record<string, unknown> = {};
  for (const path of ['/api/v1', ...versions.filter((version) => !version.includes('.example.com'))]) {
    const { resources } = await session.send<{ resources: Resource[] }>('GET', path);
    served[path] = byName(resources, ({ kind, namespaced, verbs, shortNames = [] }) =>
      [kind, namespaced ? 'namespaced' : 'cluster', verbs.toSorted(), shortNames].join(' ').trim(),
    );
  }
  await session.rest('GET', '/apis', { note: 'and each version that it lists', select: () => served });
}

export const rest: Scenario = {
  name: 'rest',
  since: 'faf274d',
  stages: [{ verbs, defaults, custom, discovery }, { routes }],
};
