/**
 * Loads the layouts of Kubernetes' protobuf messages from `generated/protobuf.json`, which
 * tools/kinds/generate-protobuf.ts generates.
 */
import { readFileSync } from 'node:fs';

/**
 * A scalar, a type with a JSON form of its own, or the name of a message. `list:T` is a message with a repeated field 1
 * of type T, whose JSON form is a plain array.
 */
export type FieldType = string;

export interface MessageField {
  readonly jsonName: string;
  readonly type: FieldType;
  readonly repeated: boolean;
  /** Whether the field is a map from string to `type`. */
  readonly map: boolean;
  /** Whether the fields of this field's message are inlined into the enclosing JSON object. */
  readonly inline: boolean;
  /** Whether the field is a Go pointer, for which zero differs from absent. */
  readonly pointer: boolean;
}

type Message = ReadonlyMap<number, MessageField>;

let messages: Map<string, Message> | undefined;

/** Returns the fields of the named message, or undefined if the name is unknown. Loads the layouts on first use. */
export function findMessage(name: string): Message | undefined {
  messages ??= load();
  return messages.get(name);
}

/** Whether objects of a definition (a name in `schemas.json`) can be written as protobuf. */
export function hasProtobufForm(definition: string): boolean {
  return findMessage(definition) !== undefined;
}

function load(): Map<string, Message> {
  const text = readFileSync(new URL('../../generated/protobuf.json', import.meta.url), 'utf8');
  const data = JSON.parse(text) as Record<string, Record<string, [string, string, string]>>;
  const result = new Map<string, Message>();
  for (const [name, fields] of Object.entries(data)) {
    const message = new Map<number, MessageField>();
    for (const [number, [jsonName, type, flags]] of Object.entries(fields)) {
      message.set(Number(number), {
        jsonName,
        type,
        repeated: flags.includes('r'),
        map: flags.includes('m'),
        inline: flags.includes('i'),
        pointer: flags.includes('p'),
      });
    }
    result.set(name, message);
  }
  return result;
}
