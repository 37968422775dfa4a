import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Fields } from './fields.ts';
import { readConfig } from './read-config.ts';

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'trimast-config-'));
  writeFileSync(join(folder, 'ca.crt'), '');
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const fields: Fields = {
  name: { type: 'text', required: true, meaning: '' },
  port: { type: 'number', min: 1, max: 65_535, meaning: '' },
  listen: { type: 'address', meaning: '' },
  caFile: { type: 'path', exists: true, meaning: '' },
  to: { type: 'path', besides: /^s3:/, meaning: '' },
  masters: { type: 'list', of: { type: 'address' }, notEmpty: true, meaning: '' },
  labels: { type: 'map', of: { type: 'text' }, meaning: '' },
  runtime: {
    type: 'object',
    meaning: '',
    fields: {
      kind: { type: 'text', values: ['real', 'hollow'], required: true, meaning: '' },
      socket: { type: 'path', required: true, only: { field: 'kind', is: 'real' }, meaning: '' },
    },
  },
};
const file = () => join(folder, 'f.json');
function read(content: string | Uint8Array) {
  writeFileSync(file(), content);
  const unknown: string[] = [];
  return { config: readConfig<Record<string, unknown>>(file(), fields, (message) => unknown.push(message)), unknown };
}

const text = '{"name": "Zürich", "labels": {"a": "// # no comment,]"}}';
const plain = { name: 'Zürich', labels: { a: '// # no comment,]' } };
const swapped = (bytes: Buffer) => Buffer.from(bytes).swap16();

test.each<[string, string | Uint8Array]>([
  ['a byte-order mark', `\ufeff${text}`],
  ['UTF-16 from Windows', Buffer.from(`\ufeff${text}`, 'utf16le')],
  ['UTF-16 without a mark', Buffer.from(text, 'utf16le')],
  ['UTF-16, the other order', swapped(Buffer.from(`\ufeff${text}`, 'utf16le'))],
  ['CRLF', text.replace(', ', ',\r\n')],
  ['spaces that do not break', `${text.slice(0, 8)}\u00a0${text.slice(8)}`],
  ['comments and a comma too many', `// who\n${text.slice(0, -2)}, /* } */ }, # last\n }`],
])('accepts %s', (_, content) => {
  expect(read(content).config).toEqual(plain);
});

test.each<[string | Uint8Array, string]>([
  ['', 'line 1, column 1: the file is empty'],
  ['{"name": "x"', 'line 1, column 13: the file ends too early'],
  [
    '{\n  "name": "x"\n  "port": 1 }',
    'line 3, column 3: " is not expected here: check for a missing comma or colon before it',
  ],
  ['{ "name": }', 'line 1, column 11: "}" is not expected here'],
  ['{\n "name": "x }\n', 'line 2, column 10: a string has no closing quote (")'],
  ['{ "name": "C:\\data" }', 'line 1, column 11: a string has an unescaped backslash: write \\\\'],
  ['{ "name": yes }', 'yes is not expected here'],
  ['{} {}', 'line 1, column 4: { is not expected here'],
  ['{ \u201cname\u201d: 1 }', 'line 1, column 3: typographic quotation marks (\u201c)'],
  ["{ 'name': 1 }", 'strings must be in double quotes (")'],
  [
    '{ name: "x" }',
    'name is not expected here: check for a missing comma or colon, or for a name or string without double quotes',
  ],
  ['name: x\nport: 1\n', 'the file looks like YAML'],
  ['[]', 'expected a JSON object'],
  [Buffer.from('{\n"name": "Z\u00fcrich"}', 'latin1'), 'line 2 has characters that are not valid UTF-8'],
])('rejects a file that is not a valid JSON object: %j', (content, message) => {
  expect(() => read(content)).toThrow(message);
  expect(() => read(content)).toThrow(file());
});

test.each<[object, string]>([
  [{}, 'name is missing, but must be a string'],
  [{ Name: 'x' }, 'name is missing (there is "Name"), but must be a string'],
  [{ name: 'x', port: '80' }, 'port is "80", but must be a whole number from 1 to 65535'],
  [{ name: 'x', listen: 'fd00::1' }, 'listen is "fd00::1", but must be HOST:PORT'],
  [{ name: 'x', listen: 'a:70000' }, 'listen is "a:70000", but must be HOST:PORT'],
  [{ name: 'x', masters: [] }, 'masters is [], but must be a non-empty list in which each item is HOST:PORT'],
  [{ name: 'x', masters: ['a:1', 'b'] }, 'masters[1] is "b", but must be HOST:PORT'],
  [{ name: 'x', runtime: {} }, 'runtime.kind is missing, but must be "real" or "hollow"'],
  [{ name: 'x', runtime: { kind: 'real' } }, 'runtime.socket is missing, but must be a path'],
  [{ name: 'x', labels: { a: 1 } }, 'labels.a is 1, but must be a string'],
])('rejects invalid fields: %j', (config, message) => {
  expect(() => read(JSON.stringify(config))).toThrow(`${file()}: ${message}`);
});

test('names the field that refers to a missing file, and reports several problems at once', () => {
  const message = `caFile is ${join(folder, 'no.crt')}, which does not exist; labels is 1`;
  expect(() => read('{"name": "x", "caFile": "no.crt", "labels": 1}')).toThrow(message);
});

test('resolves relative paths against the directory of the configuration file, and leaves a URL unchanged', () => {
  const { config } = read('{"name": "x", "caFile": "ca.crt", "to": "s3://b/p", "runtime": {"kind": "hollow"}}');
  expect(config).toMatchObject({ caFile: join(folder, 'ca.crt'), to: 's3://b/p' });
});

test('warns about an unknown field and keeps it', () => {
  const { config, unknown } = read('{"name": "x", "prot": 1, "port2": 1, "fromTheFuture": {"a": 1}}');
  expect(config).toMatchObject({ fromTheFuture: { a: 1 } });
  const told = (rest: string) => `${file()}: ${rest}`;
  expect(unknown).toEqual([
    told('there is no field prot in this version, so it has no effect (it may belong to a newer version)'),
    told('there is no field port2 in this version, so it has no effect (did you mean port?)'),
    told('there is no field fromTheFuture in this version, so it has no effect (it may belong to a newer version)'),
  ]);
});
