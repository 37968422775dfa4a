/**
 * Validates a configuration against its field definitions, and makes its paths absolute. Its only I/O is to check that
 * files are readable.
 */
import { accessSync, constants } from 'node:fs';
import { resolve } from 'node:path';
import { ConfigError } from './config-error.ts';
import { describeValue, type Field, type Fields, type Value } from './fields.ts';

export interface CheckOptions {
  /** The file name used in messages. */
  readonly file: string;
  /** The base directory for relative paths. */
  readonly folder: string;
  /**
   * Called for each unknown field. An unknown field is only a warning, because an older version must be able to start
   * with a newer version's file.
   */
  readonly onUnknown: (message: string) => void;
}

type Json = Record<string, unknown>;

const maxReportedProblems = 5;

export interface FieldProblem {
  /** The field's path; empty for the whole configuration. */
  readonly field: string;
  /** The actual value; undefined if it is missing. */
  readonly found: unknown;
  /** A description of the expected value. */
  readonly wanted: string;
  /** The whole problem as one sentence. */
  readonly message: string;
}

/** @throws ConfigError that lists up to five problems */
export function checkFields(config: unknown, fields: Fields, options: CheckOptions): Json {
  const problems: FieldProblem[] = [];
  const checked = checkValue(config, { type: 'object', fields }, '', problems, options);
  const told = problems.slice(0, maxReportedProblems).map(({ message }) => message);
  if (told.length > 0) throw new ConfigError(`${options.file}: ${told.join('; ')}`);
  return checked as Json;
}

/** Returns all problems as a list, for callers that format them themselves. */
export function fieldProblems(config: unknown, fields: Fields, options: CheckOptions): FieldProblem[] {
  const problems: FieldProblem[] = [];
  checkValue(config, { type: 'object', fields }, '', problems, options);
  return problems;
}

function checkValue(
  found: unknown,
  value: Value,
  where: string,
  problems: FieldProblem[],
  options: CheckOptions,
): unknown {
  const wrong = () => {
    const what = found === undefined ? 'is missing' : `is ${short(found)}`;
    const wanted = describeValue(value);
    const message = `${where || 'the configuration'} ${what}, but must be ${wanted}`;
    problems.push({ field: where, found, wanted, message });
    return found;
  };
  switch (value.type) {
    case 'text':
      return typeof found === 'string' && (value.values?.includes(found) ?? true) ? found : wrong();
    case 'address':
      return typeof found === 'string' && isAddress(found) ? found : wrong();
    case 'number':
      return Number.isSafeInteger(found) && (found as number) >= value.min && (found as number) <= value.max
        ? found
        : wrong();
    case 'boolean':
      return typeof found === 'boolean' ? found : wrong();
    case 'path': {
      if (typeof found !== 'string' || found === '') return wrong();
      if (value.besides?.test(found)) return found;
      const path = resolve(options.folder, found);
      const problem = value.exists && accessProblem(path);
      const message = `${where} is ${path}, ${problem}`;
      if (problem) problems.push({ field: where, found, wanted: 'a readable file', message });
      return path;
    }
    case 'list':
      if (!Array.isArray(found) || (value.notEmpty && found.length === 0)) return wrong();
      return found.map((item, index) => checkValue(item, value.of, `${where}[${index}]`, problems, options));
    case 'map':
      if (!isObject(found)) return wrong();
      return Object.fromEntries(
        Object.entries(found).map(([name, item]) => [
          name,
          checkValue(item, value.of, `${where}.${name}`, problems, options),
        ]),
      );
    case 'object':
      return isObject(found) ? checkObject(found, value.fields, where, problems, options) : wrong();
  }
}

function checkObject(
  found: Json,
  fields: Fields,
  where: string,
  problems: FieldProblem[],
  options: CheckOptions,
): Json {
  const at = (name: string) => (where === '' ? name : `${where}.${name}`);
  const strangers = Object.keys(found).filter((name) => !Object.hasOwn(fields, name));
  const checked: Json = { ...found };
  for (const [name, field] of Object.entries(fields)) {
    if (found[name] !== undefined) checked[name] = checkValue(found[name], field, at(name), problems, options);
    else if (isRequired(field, found)) {
      // Report a missing object by listing its required fields.
      if (field.type === 'object') {
        checkObject({}, field.fields, at(name), problems, options);
        continue;
      }
      const instead = strangers.find((stranger) => isLike(stranger, name));
      const hint = instead === undefined ? '' : ` (there is ${JSON.stringify(instead)})`;
      const wanted = describeValue(field);
      const message = `${at(name)} is missing${hint}, but must be ${wanted}`;
      problems.push({ field: at(name), found: undefined, wanted: `${wanted}${hint}`, message });
    }
  }
  for (const name of strangers) {
    const meant = Object.keys(fields).find((one) => found[one] === undefined && isLike(name, one));
    const hint = meant === undefined ? 'it may belong to a newer version' : `did you mean ${meant}?`;
    options.onUnknown(`${options.file}: there is no field ${at(name)} in this version, so it has no effect (${hint})`);
  }
  return checked;
}

function isRequired({ required, only }: Field, beside: Json): boolean {
  return required === true && (only === undefined || beside[only.field] === only.is);
}

function isAddress(text: string): boolean {
  const match = /^(?:\[[0-9a-fA-F:.%\w]+\]|[^:[\]\s/]+):(\d{1,5})$/.exec(text);
  return match !== null && Number(match[1]) <= 65_535;
}

function isObject(value: unknown): value is Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function accessProblem(path: string): string | undefined {
  try {
    accessSync(path, constants.R_OK);
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return 'which does not exist';
    return `which cannot be read (${code})`;
  }
}

function short(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length > 60 ? `${text.slice(0, 57)}...` : text;
}

/**
 * Whether the names differ only in case and separators, or, if `one` has at least four letters or digits, also by one
 * wrong, missing or extra character.
 */
function isLike(one: string, other: string): boolean {
  const [a, b] = [one, other].map((name) => name.toLowerCase().replace(/[^a-z\d]/g, '')) as [string, string];
  if (a === b) return true;
  if (Math.abs(a.length - b.length) > 1 || a.length < 4) return false;
  let start = 0;
  while (start < a.length && a[start] === b[start]) start++;
  const rest = (text: string, skip: number) => text.slice(start + skip);
  return rest(a, 1) === rest(b, 1) || rest(a, 1) === rest(b, 0) || rest(a, 0) === rest(b, 1);
}
