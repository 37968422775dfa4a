/** The CustomResourceDefinition of `Addon`. The first `trimast addon enable` installs it. */
import type { CustomResourceDefinition, JSONSchemaProps } from '../api/generated/types/apiextensions-v1.ts';
import { record, text } from '../api/volume-snapshots/schema.ts';
import { addonGroup, addonResource } from './types.ts';

const integer = (description: string): JSONSchemaProps => ({ type: 'integer', format: 'int64', description });

const spec = record('What to install.', {
  manifests: record(
    'The manifests of a user. Absent: the built-in add-on with this name.',
    {
      secret: text('The Secret in kube-system that holds them as a gzipped JSON array.', { maxLength: 253 }),
      sha256: text('The digest of that content.', { pattern: '^[0-9a-f]{64}$' }),
    },
    { required: ['secret', 'sha256'] },
  ),
  options: {
    type: 'object',
    description: 'Options of a built-in add-on.',
    maxProperties: 100,
    additionalProperties: { type: 'string', maxLength: 65_536 },
  },
  adopt: { type: 'boolean', description: 'Take over objects that exist already.' },
});

const status = record('Written by the cluster.', {
  observedGeneration: integer('The generation that this status describes.'),
  revision: integer('The revision of the built-in add-on that was applied.'),
  phase: text('Progressing, Ready, Failed or Removing.'),
  message: text('Why it is not ready.'),
  notes: { type: 'array', description: 'Objects that were left alone, and why.', items: { type: 'string' } },
  inventory: {
    type: 'array',
    description: 'The objects of the add-on.',
    items: record('One object.', {
      apiVersion: text('Its API version.'),
      kind: text('Its kind.'),
      namespace: text('Its namespace.'),
      name: text('Its name.'),
      applied: text('A digest of what was last applied.'),
    }),
  },
});

export const addonDefinition: CustomResourceDefinition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${addonResource.resource}.${addonGroup}` },
  spec: {
    group: addonGroup,
    names: { kind: 'Addon', listKind: 'AddonList', plural: addonResource.resource, singular: 'addon' },
    scope: 'Cluster',
    versions: [
      {
        name: 'v1',
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: record(
            'A set of objects that the cluster applies, keeps and prunes.',
            {
              apiVersion: { type: 'string' },
              kind: { type: 'string' },
              // The name is limited to 63 characters, because it becomes a label's value.
              metadata: { type: 'object', properties: { name: { type: 'string', maxLength: 63 } } },
              spec,
              status,
            },
            { required: ['spec'] },
          ),
        },
        additionalPrinterColumns: [
          { name: 'Phase', type: 'string', jsonPath: '.status.phase' },
          { name: 'Message', type: 'string', jsonPath: '.status.message' },
        ],
      },
    ],
  },
};
