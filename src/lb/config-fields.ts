/** The fields of lb.json, for checks and docs/reference/configuration.md. */
import { clientTlsFields } from '../lib/config/common-fields.ts';
import { type FieldsOf, largest } from '../lib/config/fields.ts';
import type { LoadBalancerConfig } from './config.ts';

type Backend = LoadBalancerConfig['backends'][number];

export const loadBalancerFields = {
  listen: { type: 'address', required: true, meaning: 'Where clients connect.' },
  backends: {
    type: 'list',
    notEmpty: true,
    required: true,
    meaning: 'Initial masters. One running master is enough to discover the others.',
    of: {
      type: 'object',
      fields: {
        name: { type: 'text', required: true, meaning: 'For the log.' },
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
    meaning: 'Where the list of masters is kept for the next start. Only its owner can read it.',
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
    meaning: 'A master that has not answered by then gets no new connections while others do.',
  },
  unresponsiveMs: {
    type: 'number',
    min: 0,
    max: largest,
    default: '5000',
    meaning: 'After this long without a sign of life its connections are cut, if another master is ready.',
  },
} satisfies FieldsOf<LoadBalancerConfig>;
