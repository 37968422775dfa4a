/** The fields of lb.json, for validation and for docs/reference/configuration.md. */
import { clientTlsFields } from '../lib/config/common-fields.ts';
import { type FieldsOf, largest } from '../lib/config/fields.ts';
import type { LoadBalancerConfig } from './config.ts';

type Backend = LoadBalancerConfig['backends'][number];

export const loadBalancerFields = {
  listen: { type: 'address', required: true, meaning: 'Address that clients connect to.' },
  backends: {
    type: 'list',
    notEmpty: true,
    required: true,
    meaning: 'Initial masters. One running master is enough to discover the others.',
    of: {
      type: 'object',
      fields: {
        name: { type: 'text', required: true, meaning: 'Name shown in logs.' },
        address: { type: 'address', required: true, meaning: "The master's `apiAddress`." },
      } satisfies FieldsOf<Backend>,
    },
  },
  tls: {
    type: 'object',
    required: true,
    meaning: 'Client identity for health checks. Client connections pass through untouched.',
    fields: clientTlsFields,
  },
  mastersFile: {
    type: 'path',
    default: '`NAME.masters.json` beside `NAME.json`',
    meaning: 'File that stores the list of masters across restarts. Only its owner can read it.',
  },
  checkIntervalMs: {
    type: 'number',
    min: 1,
    max: largest,
    default: '200',
    meaning: 'Interval between health checks.',
  },
  checkTimeoutMs: {
    type: 'number',
    min: 1,
    max: largest,
    default: '500',
    meaning: 'Health check timeout. A master that exceeds it gets no new connections while other masters respond.',
  },
  unresponsiveMs: {
    type: 'number',
    min: 0,
    max: largest,
    default: '5000',
    meaning:
      'How long a master may be silent or unready before its connections are closed, if another master is ready.',
  },
} satisfies FieldsOf<LoadBalancerConfig>;
