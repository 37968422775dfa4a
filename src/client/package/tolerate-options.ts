/**
 * Accepts the loose options of JavaScript callers where that is harmless. What remains goes to `checkOptions`, which
 * refuses everything that could change which cluster, objects or effect a call has. Pure.
 */
import { ApiError } from '../../api/status.ts';
import { type Call, checkOptions, knownOptions } from './check-options.ts';

const readingCalls: readonly Call[] = ['get', 'list', 'watch', 'informer'];
/**
 * Only listed names are ignored, because any other may be a filter, without which the caller would get more objects
 * than it meant, and may go on to delete them. `name` is part of a key that is passed as options.
 */
const harmlessInReads = /^(name|watch|allowWatchBookmarks)$/;
/** Name patterns, each with the option that such a name may be meant as. */
type Lookalikes = readonly (readonly [RegExp, string])[];
const filterLookalikes: Lookalikes = [
  [/namespace|^ns$/i, 'namespace'],
  [/^field$|field.*select|matchField/i, 'fieldSelector'],
  [/label|^(?!.*field).*select|filter|query|where/i, 'labelSelector'],
];
const clusterLookalikes: Lookalikes = [
  [/kube|^config(File|Path)?$|^cluster|^(api)?server(Url|Address)?$/i, 'kubeconfig'],
  [/context|^ctx$/i, 'context'],
];
/** Names that may be meant to narrow a deletion, or to spare its dependents. */
const deletionLookalikes = /name|uid|version|condition|field|grace|propagat|cascad|orphan/i;
/** These options do not change what a write does to an object's content, or which cluster it goes to. */
const harmlessEverywhere = /^(timeout(Ms|Seconds)?|signal|pretty|fieldManager)$/;

/**
 * Returns the options with converted values, and without harmless unknown ones, which are passed to `onIgnored`.
 * @throws ApiError BadRequest
 */
export function tolerateOptions<T>(call: Call, options: T, onIgnored: (message: string) => void): T {
  if (options === undefined || options === null) return undefined as T;
  if (typeof options !== 'object') checkOptions(call, options);
  refuseContainer(call, options as object);
  const types = knownOptions(call);
  const kept: [string, unknown][] = [];
  for (const name of namesOf(options as object, types)) {
    const isKnown = Object.hasOwn(types, name);
    if (!isKnown && isUnrelated(call, options as object, name)) continue;
    const value = (options as Readonly<Record<string, unknown>>)[name];
    if (isKnown) kept.push([name, converted(name, value, types[name]!)]);
    else if (!isHarmless(call, name)) kept.push([name, value]);
    else if (value !== undefined && value !== null) onIgnored(`${call}: the unknown option "${name}" is ignored`);
  }
  const result = Object.fromEntries(kept);
  checkOptions(call, result);
  return result as T;
}

/** A promise or a Map has no options as properties, so the call would run without its filter, dry run or cluster. */
function refuseContainer(what: string, options: object): void {
  if (typeof Reflect.get(options, 'then') === 'function')
    throw new ApiError('BadRequest', `${what}: the options are a promise; await it first`);
  if (options instanceof Map || options instanceof URLSearchParams)
    throw new ApiError('BadRequest', `${what}: the options must be an object; convert them with Object.fromEntries`);
}

/**
 * Returns the names of the own and the inherited options, such as the getters of a class. A method counts only if it
 * has the name of a known option.
 */
function namesOf(options: object, types: object): string[] {
  const names = new Set<string>();
  for (let level = options; level !== null; level = Object.getPrototypeOf(level)) {
    for (const [name, { enumerable, get }] of Object.entries(Object.getOwnPropertyDescriptors(level)))
      if (enumerable || (get && name !== '__proto__')) names.add(name);
  }
  const values = options as Readonly<Record<string, unknown>>;
  for (const name of Object.keys(types)) if (!names.has(name) && values[name] !== undefined) names.add(name);
  return [...names];
}

/**
 * A class may have members that are not meant as options. They are ignored, unless the call would delete a whole
 * collection, or they resemble a dry run, a limit on a deletion, or a filter or cluster that the options do not name.
 */
function isUnrelated(call: Call, options: object, name: string): boolean {
  if (Object.hasOwn(options, name) || /dry/i.test(name)) return false;
  if (call.startsWith('delete') && deletionLookalikes.test(name)) return false;
  const isFiltered = Reflect.get(options, 'labelSelector') || Reflect.get(options, 'fieldSelector');
  if (call === 'deleteCollection' && !isFiltered) return false;
  const lookalikes = call === 'connect' ? clusterLookalikes : filterLookalikes;
  return lookalikes.every(([pattern, option]) => !pattern.test(name) || Reflect.get(options, option));
}

function isHarmless(call: Call, name: string): boolean {
  return harmlessEverywhere.test(name) || (readingCalls.includes(call) && harmlessInReads.test(name));
}

function converted(name: string, value: unknown, type: string): unknown {
  if (name === 'preconditions' && typeof value === 'object' && value !== null) {
    refuseContainer(name, value);
    return Object.fromEntries(namesOf(value, knownOptions(name)).map((key) => [key, Reflect.get(value, key)]));
  }
  if (type === 'number' && typeof value === 'string' && /^\d+$/.test(value)) return Number(value);
  if (type === 'string' && (Number.isSafeInteger(value) || typeof value === 'bigint')) return String(value);
  const isConditionList =
    Array.isArray(value) && value.length > 0 && value.every((one) => one && typeof one === 'string');
  return name.endsWith('Selector') && isConditionList ? value.join(',') : value;
}
