/**
 * Validates options at run time. JavaScript callers have no type checks, and an ignored `dryRun` or a misspelled
 * selector would destroy data. Pure.
 */
import { ApiError } from '../../api/status.ts';

type Types = Readonly<Record<string, 'string' | 'number' | 'boolean' | 'object' | 'function'>>;

const selection: Types = { namespace: 'string', labelSelector: 'string', fieldSelector: 'string', signal: 'object' };
const list: Types = {
  ...selection,
  resourceVersion: 'string',
  resourceVersionMatch: 'string',
  limit: 'number',
  continue: 'string',
};
const deletion: Types = { gracePeriodSeconds: 'number', propagationPolicy: 'string', preconditions: 'object' };

const known = {
  connect: { kubeconfig: 'string', context: 'string', program: 'string', onProblem: 'function' },
  get: { resourceVersion: 'string', subresource: 'string' },
  list,
  watch: list,
  create: {},
  createMany: {},
  update: {},
  patch: { fieldManager: 'string', force: 'boolean' },
  // The options of `delete` are sent as a DeleteOptions, whose values the server checks.
  delete: { ...deletion, dryRun: 'object', orphanDependents: 'boolean' },
  deleteCollection: { ...list, ...deletion },
  preconditions: { uid: 'string', resourceVersion: 'string' },
  informer: { ...selection, onAdd: 'function', onUpdate: 'function', onDelete: 'function', waitForKindMs: 'number' },
} as const satisfies Record<string, Types>;

export type Call = keyof typeof known;

/** Returns the type of each option of the call. */
export function knownOptions(call: Call): Types {
  return known[call];
}

/** @throws ApiError BadRequest */
export function checkOptions(call: Call, options: unknown): void {
  if (options === undefined) return;
  if (typeof options !== 'object' || options === null) throw invalid(call, 'the options must be an object');
  const types: Types = known[call];
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || value === null) continue;
    if (!Object.hasOwn(types, name))
      throw invalid(call, `unknown option "${name}" (supported: ${Object.keys(types).join(', ') || 'none'})`);
    if (typeof value !== types[name])
      throw invalid(call, `option "${name}" must be of type ${types[name]}, not ${typeof value}`);
    if (name === 'preconditions') checkOptions(name, value);
  }
}

/**
 * Rejects an options object that was passed in the position of the subresource.
 * @throws ApiError BadRequest
 */
export function checkSubresource(call: 'update' | 'patch', subresource: unknown): void {
  if (subresource && typeof subresource !== 'string') throw invalid(call, 'the subresource must be a string');
}

function invalid(call: string, problem: string): ApiError {
  return new ApiError('BadRequest', `${call}: ${problem}`);
}
