/** The CustomResourceDefinition of LogPipeline, with its schema and validation rules. */
import type { CustomResourceDefinition, JSONSchemaProps } from '../generated/types/apiextensions-v1.ts';
import { record, rules, text } from '../volume-snapshots/schema.ts';
import { logFormats, logGroup, logPipelines, logSources, logSystemNamespace, usualNodeFiles } from './types.ts';

/** These size limits keep the estimated cost of the CEL validation rules low. */
const maxNames = 100;
const maxRules = 50;

const names = (description: string): JSONSchemaProps => ({
  type: 'array',
  items: { type: 'string', minLength: 1, maxLength: 253 },
  maxItems: maxNames,
  description,
});

const field = (description: string): JSONSchemaProps => text(description, { minLength: 1, maxLength: 253 });

/**
 * A string that must be a valid RE2 pattern. An invalid one fails the rule's evaluation, which reports the syntax
 * error.
 */
const pattern = (description: string): JSONSchemaProps =>
  text(`${description} RE2.`, {
    minLength: 1,
    maxLength: 1000,
    ...rules(["size([''.matches(self)]) == 1", 'must be a regular expression in the syntax of RE2']),
  });

const expression = record(
  'One requirement.',
  {
    key: field('A label.'),
    operator: text('In, NotIn, Exists or DoesNotExist.', { enum: ['In', 'NotIn', 'Exists', 'DoesNotExist'] }),
    values: names('For In and NotIn.'),
  },
  {
    required: ['key', 'operator'],
    ...rules([
      "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)",
      'values: needed for In and NotIn, and only for them',
    ]),
  },
);

const selector = record('By labels; all must hold.', {
  matchLabels: { type: 'object', additionalProperties: { type: 'string' }, description: 'Labels and their values.' },
  matchExpressions: { type: 'array', items: expression, maxItems: maxNames, description: 'Other requirements.' },
});

const pods = record('Whose logs. Absent: those of all pods that the pipeline may see.', {
  selector,
  namespaces: names(`Only these; for pipelines in ${logSystemNamespace}.`),
  excludedNamespaces: names('Not these.'),
  containers: names('Only containers of these names.'),
});

const parse = record(
  'How lines become events with fields. A pod may name its own format by the annotation trimast.io/logs.',
  {
    format: text('java, python, go and nodejs: text, with stack traces as one event.', { enum: [...logFormats] }),
    pattern: pattern('For the format regex: its named groups, (?P<name>...), become fields.'),
    firstLine: pattern('Lines that do not match belong to the event before.'),
  },
  rules([
    "has(self.pattern) == (has(self.format) && self.format == 'regex')",
    'pattern: needed for the format regex, and only for it',
  ]),
);

const rule = record(
  'One step. Exactly one of drop, mask, rename and discard.',
  {
    drop: field('A field that goes: user.password.'),
    mask: record(
      'What matches is replaced.',
      {
        pattern: pattern('What is to be hidden.'),
        field: field('Only in this field. Absent: in the text and in every field.'),
        with: text('What stands there then. Default ***.', { maxLength: 253 }),
      },
      { required: ['pattern'] },
    ),
    rename: record(
      'A field gets another name.',
      { from: field('Its name.'), to: field('Its new name.') },
      { required: ['from', 'to'] },
    ),
    discard: record(
      'Events that are not sent.',
      { pattern: pattern('What they have in them.'), field: field('In this field. Absent: in their text.') },
      { required: ['pattern'] },
    ),
  },
  rules([
    '[has(self.drop), has(self.mask), has(self.rename), has(self.discard)].filter(x, x).size() == 1',
    'each rule has exactly one of drop, mask, rename and discard: make a rule of its own of each',
  ]),
);

const spec = record(
  'What is wanted.',
  {
    sources: {
      type: 'array',
      items: { type: 'string', enum: [...logSources] },
      maxItems: logSources.length,
      description:
        'pods (the default); node: journal, system logs, Trimast itself; audit: of the API server; events: of Kubernetes; received: what other agents send to the nodes.',
    },
    nodeFiles: names(
      `Files of nodes, for the source node; file names may have * and ?. Default ${usualNodeFiles.join(', ')}.`,
    ),
    pods,
    parse,
    annotations: names('Annotations of pods that go with their events.'),
    rules: {
      type: 'array',
      items: rule,
      maxItems: maxRules,
      description: 'What is done to each event, in this order.',
    },
    output: {
      ...record('Where events go.', { type: field('The protocol.') }, { required: ['type'] }),
      'x-kubernetes-preserve-unknown-fields': true,
    },
  },
  { required: ['output'] },
);

const status = record('Whether it delivers.', {
  message: text('In one sentence.'),
  dropped: record('Events that the receiver refused permanently, or that a node deleted before they were sent.', {
    events: { type: 'integer', format: 'int64', description: 'The total of all nodes.' },
    node: text('The node of the latest drop.'),
    reason: text('The reason for the latest drop.'),
    time: text('When the latest drop was reported.', { format: 'date-time' }),
    nodes: {
      type: 'array',
      description: 'The total of each node.',
      items: record('One node.', {
        node: text('Its name.'),
        events: { type: 'integer', format: 'int64', description: 'Its total.' },
      }),
    },
  }),
  problems: {
    type: 'array',
    description: 'Nodes that cannot deliver.',
    items: record('One node.', {
      node: text('Its name.'),
      message: text('What is wrong.'),
      since: text('Since when.', { format: 'date-time' }),
    }),
  },
});

export const logPipelineDefinition: CustomResourceDefinition = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: `${logPipelines.resource}.${logGroup}` },
  spec: {
    group: logGroup,
    names: {
      kind: 'LogPipeline',
      listKind: 'LogPipelineList',
      plural: logPipelines.resource,
      singular: 'logpipeline',
      shortNames: ['logpipe'],
    },
    scope: 'Namespaced',
    versions: [
      {
        name: logPipelines.version,
        served: true,
        storage: true,
        subresources: { status: {} },
        schema: {
          openAPIV3Schema: {
            type: 'object',
            description: `Sends logs of pods somewhere. In ${logSystemNamespace} it sees all pods, elsewhere those of its namespace.`,
            required: ['spec'],
            properties: {
              apiVersion: { type: 'string' },
              kind: { type: 'string' },
              metadata: { type: 'object' },
              spec,
              status,
            },
          },
        },
        additionalPrinterColumns: [
          { name: 'Output', type: 'string', jsonPath: '.spec.output.type' },
          { name: 'Status', type: 'string', jsonPath: '.status.message' },
          { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
        ],
      },
    ],
  },
};
