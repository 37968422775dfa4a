/** Generates valid and malformed request bodies in each format that the API accepts. */
import { stringify } from 'yaml';
import { encodeAs } from '../../src/api/codec/protobuf/encode.ts';
import { hasProtobufForm } from '../../src/api/codec/protobuf/messages.ts';
import type { KubernetesObject } from '../../src/api/types.ts';
import type { Prng } from '../../src/lib/prng.ts';
import { bodyText } from '../types.ts';
import type { Json } from './objects.ts';
import { bodyTypes } from './queries.ts';
import { anyJson, deepJson } from './values.ts';

export interface AnyBody {
  readonly contentType: string | undefined;
  readonly body: string;
}

const protobufType = 'application/vnd.kubernetes.protobuf';

/** `schema` is the name of the object's schema definition. */
export function anyBody(prng: Prng, object: Json, schema: string): AnyBody {
  if (prng.chance(0.02))
    return { contentType: 'application/json', body: prng.chance(0.3) ? deepJson(prng) : text(anyJson(prng)) };
  if (prng.chance(0.03)) return { contentType: prng.pick(bodyTypes), body: text(object) };
  const form = prng.pick(['json', 'json', 'json', 'yaml', 'protobuf', 'none'] as const);
  switch (form) {
    case 'yaml':
      return { contentType: 'application/yaml', body: brokenText(prng, yaml(prng, object)) };
    case 'protobuf': {
      const bytes = protobuf(object, schema);
      return bytes ? { contentType: protobufType, body: bodyText(brokenBytes(prng, bytes)) } : json(prng, object);
    }
    case 'none':
      return { contentType: undefined, body: text(object) };
    default:
      return json(prng, object);
  }
}

function json(prng: Prng, object: Json): AnyBody {
  return { contentType: 'application/json', body: brokenText(prng, text(object)) };
}

/** Serializes as JSON. Lone surrogates are escaped, because they could not be sent as UTF-8. */
export function text(value: unknown): string {
  return JSON.stringify(value) ?? 'null';
}

function yaml(prng: Prng, object: Json): string {
  if (prng.chance(0.05)) {
    return prng.pick([
      'a: &a [x]\nb: [*a, *a]\nc: *nope\n',
      `${Array.from({ length: 12 }, (_, i) => `l${i}: &l${i} [${i === 0 ? 'x' : `*l${i - 1}`.concat(`, *l${i - 1}`.repeat(9))}]`).join('\n')}\n`,
      'a: !!js/function x\n',
      'a: 1\na: 2\n',
      '- a\n- b\n',
      '%YAML 9.9\n---\na: b\n',
      'a: b\n---\nc: d\n',
      '? {a: b}\n: c\n',
      '\t a: b',
      '<<: {a: b}\nkind: x\n',
    ]);
  }
  return stringify(JSON.parse(text(object)));
}

export function protobuf(object: Json, schema: string): Buffer | undefined {
  if (!hasProtobufForm(schema)) return undefined;
  try {
    return encodeAs(schema, object as unknown as KubernetesObject);
  } catch {
    // Encoding can fail, for example because a field has a value of the wrong type.
    return undefined;
  }
}

function brokenText(prng: Prng, whole: string): string {
  if (!prng.chance(0.05) || whole.length < 2) return whole;
  const at = prng.integer(1, whole.length - 1);
  switch (prng.integer(0, 3)) {
    case 0:
      return whole.slice(0, at);
    case 1:
      return whole.slice(0, at) + prng.pick(['"', '}', ',', '\u0000', '{', '9', '\\u']) + whole.slice(at);
    case 2:
      return whole.replace('{', `{"kind":"x",`);
    default:
      return `${whole}${prng.pick([' x', '{}', '\u0000', ','])}`;
  }
}

function brokenBytes(prng: Prng, whole: Buffer): Buffer {
  if (!prng.chance(0.5)) return whole;
  const bytes = Buffer.from(whole);
  switch (prng.integer(0, 3)) {
    case 0:
      return bytes.subarray(0, prng.integer(0, bytes.length));
    case 1:
      for (let i = prng.integer(1, 4); i > 0; i--) bytes[prng.integer(0, bytes.length - 1)] = prng.integer(0, 255);
      return bytes;
    case 2: {
      const at = prng.integer(0, bytes.length);
      const more = Buffer.from(
        Array.from({ length: prng.integer(1, 12) }, () => prng.pick([0xff, 0x80, 0x0a, 0x12, 0, 1, 0x7f])),
      );
      return Buffer.concat([bytes.subarray(0, at), more, bytes.subarray(at)]);
    }
    default: {
      const at = prng.integer(0, bytes.length - 1);
      return Buffer.concat([bytes.subarray(0, at), bytes.subarray(prng.integer(at, bytes.length))]);
    }
  }
}
