/** The CustomResourceDefinitions of the image registry. */
import type {
  CustomResourceColumnDefinition,
  CustomResourceDefinition,
  JSONSchemaProps,
} from '../generated/types/apiextensions-v1.ts';
import { record, text } from '../volume-snapshots/schema.ts';
import { defaultCacheSize, defaultCopies, registryGroup, registryName } from './types.ts';

interface Kind {
  readonly kind: string;
  /** Defaults to the lowercase kind plus "s". */
  readonly plural?: string;
  /** If set, the kind is a cluster-scoped singleton with this name. Otherwise it is namespaced. */
  readonly only?: string;
  readonly spec: JSONSchemaProps;
  readonly columns: readonly (readonly [name: string, path: string, type?: string])[];
}

const texts = (description: string): JSONSchemaProps => ({ type: 'array', description, items: { type: 'string' } });
const bytes = (description: string): JSONSchemaProps => ({ type: 'integer', format: 'int64', description });
const repository = text('The repository, without the namespace.');
const digest = text('The digest of the content, such as sha256:…');
const age = ['Age', '.metadata.creationTimestamp', 'date'] as const;

const kinds: readonly Kind[] = [
  {
    kind: 'Image',
    spec: record(
      'A manifest in a repository of the registry.',
      {
        repository,
        digest,
        mediaType: text('The media type of the manifest.'),
        sizeBytes: bytes('Size of the manifest itself.'),
        manifest: text('The manifest as it was pushed, gzip-compressed and base64-encoded.'),
        blobs: texts('Digests of config and layers.'),
        manifests: texts('Digests of the manifests in an index.'),
        subject: text(
          'The digest of the manifest that this one refers to, such as the image that a signature belongs to.',
        ),
      },
      { required: ['repository', 'digest', 'mediaType', 'sizeBytes', 'manifest'] },
    ),
    columns: [['Repository', '.spec.repository'], ['Digest', '.spec.digest'], age],
  },
  {
    kind: 'ImageTag',
    spec: record(
      'A tag in a repository of the registry.',
      { repository, tag: text('The tag.'), digest: text('The digest of the manifest that the tag points to.') },
      { required: ['repository', 'tag', 'digest'] },
    ),
    columns: [['Repository', '.spec.repository'], ['Tag', '.spec.tag'], ['Digest', '.spec.digest'], age],
  },
  {
    kind: 'ImageBlob',
    spec: record(
      'A config or layer, and where it is kept.',
      {
        digest,
        sizeBytes: bytes('Its size.'),
        nodes: texts('The nodes that keep a copy.'),
        holds: {
          type: 'array',
          description:
            'Pushes in progress that use the blob. They keep it from being deleted before a manifest references it.',
          items: record('A push.', {
            repository,
            since: text('When a client last confirmed that the blob exists.', { format: 'date-time' }),
          }),
        },
      },
      { required: ['digest', 'sizeBytes', 'nodes'] },
    ),
    columns: [['Digest', '.spec.digest'], ['Size', '.spec.sizeBytes', 'integer'], ['Nodes', '.spec.nodes'], age],
  },
  {
    kind: 'ImageRegistry',
    plural: 'imageregistries',
    only: registryName,
    spec: record('How the image registry of this cluster works.', {
      copies: {
        type: 'integer',
        format: 'int32',
        description: 'The number of nodes that store each layer. If there are fewer nodes, all of them store it.',
        minimum: 1,
        maximum: 9,
        default: defaultCopies,
      },
      caches: {
        type: 'array',
        description:
          'Upstream registries whose images the cluster caches, so that each image is downloaded once for all nodes.',
        maxItems: 50,
        items: record(
          'A registry.',
          {
            registry: text('The host of the registry as it appears in image names, such as docker.io.', {
              pattern: '^[a-z0-9.-]+(:[0-9]+)?$',
              maxLength: 100,
            }),
            server: text(
              'The URL of the registry. Defaults to https:// followed by its host, or to https://registry-1.docker.io for docker.io.',
              {
                pattern: '^https?://[^/]+$',
                maxLength: 200,
              },
            ),
            secret: text(
              'The name of a Secret in kube-system, of type kubernetes.io/dockerconfigjson, with the credentials for this registry.',
            ),
            ca: text(
              'CA certificates in PEM format that masters trust when they connect to this registry, in addition to the CAs that their host trusts.',
              {
                pattern: '-----BEGIN CERTIFICATE-----',
                maxLength: 65_536,
              },
            ),
            maxSize: text(
              'The size limit for all images cached from this registry. The least recently used images are evicted first.',
              {
                default: defaultCacheSize,
                pattern: '^[0-9]+([.][0-9]+)?(k|M|G|T|Ki|Mi|Gi|Ti)?$',
              },
            ),
          },
          { required: ['registry'] },
        ),
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': ['registry'],
      },
    }),
    columns: [['Copies', '.spec.copies', 'integer'], age],
  },
];

export const registryDefinitions: readonly CustomResourceDefinition[] = kinds.map((one) => {
  const { kind, spec, columns, only } = one;
  const singular = kind.toLowerCase();
  const plural = one.plural ?? `${singular}s`;
  const onlyRule = [
    {
      rule: `self.metadata.name == '${only}'`,
      message: `the name must be "${only}", because a cluster has only one ${kind}`,
    },
  ];
  const own = { apiVersion: { type: 'string' }, kind: { type: 'string' }, metadata: { type: 'object' } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${registryGroup}` },
    spec: {
      group: registryGroup,
      names: { kind, listKind: `${kind}List`, plural, singular },
      scope: only === undefined ? 'Namespaced' : 'Cluster',
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: {
            openAPIV3Schema: {
              type: 'object',
              required: ['spec'],
              properties: { ...own, spec },
              ...(only !== undefined && { 'x-kubernetes-validations': onlyRule }),
            },
          },
          additionalPrinterColumns: columns.map(
            ([name, jsonPath, type = 'string']): CustomResourceColumnDefinition => ({ name, jsonPath, type }),
          ),
        },
      ],
    },
  };
});
