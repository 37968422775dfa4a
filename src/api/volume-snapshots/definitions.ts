/**
 * The CustomResourceDefinitions of volume snapshots. Fields, columns, names and rules match external-snapshotter 8, so
 * that its controllers and definitions can replace Trimast's.
 */
import type {
  CustomResourceColumnDefinition,
  CustomResourceDefinition,
  CustomResourceDefinitionNames,
  JSONSchemaProps,
} from '../generated/types/apiextensions-v1.ts';
import { approvalAnnotation } from '../kinds/custom-resource-definition/approval.ts';
import { eitherOf, error, fixedText, record, rules, text } from './schema.ts';
import { snapshotGroup } from './types.ts';

const approval = 'https://github.com/kubernetes-csi/external-snapshotter/pull/';
const quantity =
  '^(\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))(([KMGTPE]i)|[numkMGTPE]|([eE](\\+|-)?(([0-9]+(\\.[0-9]*)?)|(\\.[0-9]+))))?$';

const readyToUse: JSONSchemaProps = {
  type: 'boolean',
  description: 'Whether volumes can be created from the snapshot.',
};
const deletionPolicy = text(
  'Whether the snapshot in the storage system is deleted or retained when its VolumeSnapshot is deleted.',
  {
    enum: ['Delete', 'Retain'],
  },
);

const snapshot: JSONSchemaProps = {
  description: 'A request for a snapshot of a volume.',
  required: ['spec'],
  properties: {
    spec: record(
      'The desired snapshot.',
      {
        source: record(
          'The claim to snapshot, or the content of an existing snapshot.',
          {
            persistentVolumeClaimName: fixedText(
              'persistentVolumeClaimName',
              'The name of a claim in the same namespace, whose volume is snapshotted.',
            ),
            volumeSnapshotContentName: fixedText(
              'volumeSnapshotContentName',
              'The name of a VolumeSnapshotContent that represents an existing snapshot.',
            ),
          },
          eitherOf(
            'persistentVolumeClaimName',
            'volumeSnapshotContentName',
            'volumeSnapshotContentName and persistentVolumeClaimName',
          ),
        ),
        volumeSnapshotClassName: text(
          "The VolumeSnapshotClass. Absent: the default one of the volume's driver.",
          rules(['size(self) > 0', 'volumeSnapshotClassName must not be the empty string when set']),
        ),
      },
      { required: ['source'] },
    ),
    status: record('The current state of the snapshot.', {
      boundVolumeSnapshotContentName: text(
        'The name of the bound VolumeSnapshotContent. The binding is valid only if that object also names this VolumeSnapshot.',
      ),
      creationTime: text('The point in time that the snapshot captures.', { format: 'date-time' }),
      error,
      readyToUse,
      restoreSize: text('The minimum size of a volume created from the snapshot.', {
        pattern: quantity,
        'x-kubernetes-int-or-string': true,
      }),
      volumeGroupSnapshotName: text('The VolumeGroupSnapshot that the snapshot belongs to.'),
    }),
  },
};

const reference = record(
  'The VolumeSnapshot that this VolumeSnapshotContent is bound to or reserved for.',
  {
    apiVersion: text('Its API version.'),
    fieldPath: text('Not used.'),
    kind: text('VolumeSnapshot.'),
    name: text('Its name.'),
    namespace: text('Its namespace.'),
    resourceVersion: text('Not used.'),
    uid: text('The UID of the VolumeSnapshot. Absent until the two are bound.'),
  },
  {
    'x-kubernetes-map-type': 'atomic',
    ...rules([
      'has(self.name) && has(self.__namespace__)',
      'both spec.volumeSnapshotRef.name and spec.volumeSnapshotRef.namespace must be set',
    ]),
  },
);

const content: JSONSchemaProps = {
  description: 'A snapshot in the storage system of a CSI driver.',
  required: ['spec'],
  properties: {
    spec: record(
      'The snapshot, its driver and its VolumeSnapshot.',
      {
        deletionPolicy,
        driver: text('The CSI driver.'),
        source: record(
          'The volume to snapshot, or an existing snapshot.',
          {
            snapshotHandle: fixedText('snapshotHandle', "The driver's id of a snapshot that exists."),
            volumeHandle: fixedText(
              'volumeHandle',
              "The driver's id of the volume of which a snapshot is to be taken.",
            ),
          },
          eitherOf('volumeHandle', 'snapshotHandle', 'volumeHandle and snapshotHandle'),
        ),
        sourceVolumeMode: fixedText('sourceVolumeMode', 'The mode of the source volume: Filesystem or Block.'),
        volumeSnapshotClassName: text('The VolumeSnapshotClass with which the snapshot was created.'),
        volumeSnapshotRef: reference,
      },
      {
        required: ['deletionPolicy', 'driver', 'source', 'volumeSnapshotRef'],
        ...rules([
          '!has(oldSelf.sourceVolumeMode) || has(self.sourceVolumeMode)',
          'sourceVolumeMode is required once set',
        ]),
      },
    ),
    status: record('The current state of the snapshot.', {
      creationTime: {
        type: 'integer',
        format: 'int64',
        description: 'The point in time that the snapshot captures, as Unix time in nanoseconds.',
      },
      error,
      readyToUse,
      restoreSize: {
        type: 'integer',
        format: 'int64',
        minimum: 0,
        description: 'The minimum size in bytes of a volume created from the snapshot.',
      },
      snapshotHandle: text("The driver's id of the snapshot."),
      volumeGroupSnapshotHandle: text("The driver's id of the group of snapshots that it is part of."),
    }),
  },
};

const snapshotClass: JSONSchemaProps = {
  description: 'The settings with which a CSI driver takes snapshots.',
  required: ['deletionPolicy', 'driver'],
  properties: {
    deletionPolicy,
    driver: text('The CSI driver.'),
    parameters: {
      type: 'object',
      additionalProperties: { type: 'string' },
      description: 'Parameters that are passed to the driver.',
    },
  },
};

type Column = readonly [name: string, jsonPath: string, type?: string];

const age: Column = ['Age', '.metadata.creationTimestamp', 'date'];

interface Kind {
  readonly kind: string;
  readonly shortNames: string[];
  readonly scope: 'Namespaced' | 'Cluster';
  readonly approvedIn: number;
  readonly schema: JSONSchemaProps;
  readonly columns: readonly Column[];
}

const kinds: readonly Kind[] = [
  {
    kind: 'VolumeSnapshotClass',
    shortNames: ['vsclass', 'vsclasses'],
    scope: 'Cluster',
    approvedIn: 814,
    schema: snapshotClass,
    columns: [['Driver', '.driver'], ['DeletionPolicy', '.deletionPolicy'], age],
  },
  {
    kind: 'VolumeSnapshotContent',
    shortNames: ['vsc', 'vscs'],
    scope: 'Cluster',
    approvedIn: 955,
    schema: content,
    columns: [
      ['ReadyToUse', '.status.readyToUse', 'boolean'],
      ['RestoreSize', '.status.restoreSize', 'integer'],
      ['DeletionPolicy', '.spec.deletionPolicy'],
      ['Driver', '.spec.driver'],
      ['VolumeSnapshotClass', '.spec.volumeSnapshotClassName'],
      ['VolumeSnapshot', '.spec.volumeSnapshotRef.name'],
      ['VolumeSnapshotNamespace', '.spec.volumeSnapshotRef.namespace'],
      age,
    ],
  },
  {
    kind: 'VolumeSnapshot',
    shortNames: ['vs'],
    scope: 'Namespaced',
    approvedIn: 814,
    schema: snapshot,
    columns: [
      ['ReadyToUse', '.status.readyToUse', 'boolean'],
      ['SourcePVC', '.spec.source.persistentVolumeClaimName'],
      ['SourceSnapshotContent', '.spec.source.volumeSnapshotContentName'],
      ['RestoreSize', '.status.restoreSize'],
      ['SnapshotClass', '.spec.volumeSnapshotClassName'],
      ['SnapshotContent', '.status.boundVolumeSnapshotContentName'],
      ['CreationTime', '.status.creationTime', 'date'],
      age,
    ],
  },
];

export const snapshotDefinitions: readonly CustomResourceDefinition[] = kinds.map(define);

function define({ kind, shortNames, scope, approvedIn, schema, columns }: Kind): CustomResourceDefinition {
  const singular = kind.toLowerCase();
  const plural = singular.endsWith('s') ? `${singular}es` : `${singular}s`;
  const names: CustomResourceDefinitionNames = { kind, listKind: `${kind}List`, plural, singular, shortNames };
  const additionalPrinterColumns = columns.map(
    ([name, jsonPath, type = 'string']): CustomResourceColumnDefinition => ({ name, jsonPath, type }),
  );
  const own = { apiVersion: { type: 'string' }, kind: { type: 'string' }, metadata: { type: 'object' } };
  const openAPIV3Schema = { type: 'object', ...schema, properties: { ...own, ...schema.properties } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: {
      name: `${plural}.${snapshotGroup}`,
      annotations: { [approvalAnnotation]: `${approval}${approvedIn}` },
    },
    spec: {
      group: snapshotGroup,
      names,
      scope,
      versions: [
        {
          name: 'v1',
          served: true,
          storage: true,
          schema: { openAPIV3Schema },
          ...(schema.properties?.status && { subresources: { status: {} } }),
          additionalPrinterColumns,
        },
      ],
    },
  };
}
