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
    values: names('The label values, for the operators In and NotIn.'),
  },
  {
    required: ['key', 'operator'],
    ...rules([
      "(self.operator in ['In', 'NotIn']) == (has(self.values) && size(self.values) > 0)",
      'values is required for the operators In and NotIn, and forbidden for the others',
    ]),
  },
);

const selector = record('Selects pods by label. A pod must meet all requirements.', {
  matchLabels: { type: 'object', additionalProperties: { type: 'string' }, description: 'Labels and their values.' },
  matchExpressions: { type: 'array', items: expression, maxItems: maxNames, description: 'Other requirements.' },
});

const pods = record('Selects the pods whose logs are sent. Defaults to all pods that the pipeline may read.', {
  selector,
  namespaces: names(`Only pods in these namespaces. Allowed only for pipelines in ${logSystemNamespace}.`),
  excludedNamespaces: names('Pods in these namespaces are excluded.'),
  containers: names('Only containers of these names.'),
});

const parse = record(
  'How log lines are parsed into events with fields. A pod may override the format with the annotation trimast.io/logs.',
  {
    format: text(
      'The log format. The formats java, python, go and nodejs are plain text in which each stack trace is one event.',
      { enum: [...logFormats] },
    ),
    pattern: pattern('For the format regex: its named groups, (?P<name>...), become fields.'),
    firstLine: pattern(
      'Matches the first line of an event. Lines that do not match are appended to the previous event.',
    ),
  },
  rules([
    "has(self.pattern) == (has(self.format) && self.format == 'regex')",
    'pattern is required for the format regex, and forbidden for the other formats',
  ]),
);

const rule = record(
  'One transformation. Exactly one of drop, mask, rename and discard must be set.',
  {
    drop: field('The path of a field to remove, such as user.password.'),
    mask: record(
      'Replaces text that matches a pattern.',
      {
        pattern: pattern('The text to replace.'),
        field: field('Only in this field. Absent: in the text and in every field.'),
        with: text('The replacement text. Defaults to ***.', { maxLength: 253 }),
      },
      { required: ['pattern'] },
    ),
    rename: record(
      'Renames a field.',
      { from: field('Its name.'), to: field('Its new name.') },
      { required: ['from', 'to'] },
    ),
    discard: record(
      'Discards events that match a pattern.',
      {
        pattern: pattern('The text that a discarded event contains.'),
        field: field('The field to search. Defaults to the text of the event.'),
      },
      { required: ['pattern'] },
    ),
  },
  rules([
    '[has(self.drop), has(self.mask), has(self.rename), has(self.discard)].filter(x, x).size() == 1',
    'a rule must have exactly one of drop, mask, rename and discard; use a separate rule for each',
  ]),
);

const spec = record(
  'The logs to collect, how to transform them, and where to send them.',
  {
    sources: {
      type: 'array',
      items: { type: 'string', enum: [...logSources] },
      maxItems: logSources.length,
      description:
        'The logs to send. pods (the default): container logs; node: the journal, system logs and the logs of Trimast; audit: the audit log of the API server; events: Kubernetes Events; received: logs that other log shippers send to the nodes.',
    },
    nodeFiles: names(
      `The files that the source node reads on each node. File names may contain * and ?. Defaults to ${usualNodeFiles.join(', ')}.`,
    ),
    pods,
    parse,
    annotations: names('The names of the pod annotations to attach to events.'),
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

const status = record('The delivery status of the pipeline.', {
  message: text('A short summary of the status.'),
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
      since: text('When the problem began.', { format: 'date-time' }),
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
            description: `Sends logs to a destination. A pipeline in ${logSystemNamespace} may read the logs of all pods, and any other only those of its own namespace.`,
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
