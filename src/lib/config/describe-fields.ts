/** Renders the fields of a configuration file as a table for docs/reference/configuration.md. Pure. */
import type { Field, Fields, Value } from './fields.ts';

export function describeFields(fields: Fields): string {
  const rows = [...rowsOf(fields, '')].map((cells) => `| ${cells.join(' | ')} |`);
  return ['| field | type | default | meaning |', '| --- | --- | --- | --- |', ...rows].join('\n');
}

function* rowsOf(fields: Fields, before: string): Generator<string[]> {
  for (const [name, field] of Object.entries(fields)) {
    const path = before + name;
    yield [`\`${path}\``, typeOf(field), defaultOf(field), field.meaning.replaceAll('|', '\\|')];
    yield* rowsWithin(field, path);
  }
}

function rowsWithin(value: Value, path: string): Iterable<string[]> {
  if (value.type === 'object') return rowsOf(value.fields, `${path}.`);
  if (value.type === 'list') return rowsWithin(value.of, `${path}[]`);
  return [];
}

function typeOf(value: Value): string {
  switch (value.type) {
    case 'text':
      return value.values ? value.values.map((one) => `\`${one}\``).join(', ') : 'string';
    case 'address':
      return 'HOST:PORT';
    case 'list':
      return `list of ${value.of.type === 'object' ? 'objects' : `${typeOf(value.of)}s`}`;
    case 'map':
      return `object: name to ${typeOf(value.of)}`;
    default:
      return value.type;
  }
}

function defaultOf({ required, only, default: usual }: Field): string {
  if (required) return only ? `**required** for \`${only.is}\`` : '**required**';
  return usual ?? 'none';
}
