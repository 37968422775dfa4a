import { type FieldsOf, largest } from '../../../lib/config/fields.ts';

/** The output to a file on each node, with one JSON event per line. */
export interface FileConfig {
  readonly type: 'file';
  readonly path: string;
  readonly maxBytes?: number | undefined;
  readonly maxFiles?: number | undefined;
}

export const fileDefaults = { maxBytes: 100 << 20, maxFiles: 5 } as const;

export const fileFields = {
  type: { type: 'text', values: ['file'], required: true, meaning: 'Which kind.' },
  path: {
    type: 'text',
    required: true,
    meaning: 'The file, absolute. Its folder is made if need be; the agent writes there as root.',
  },
  maxBytes: {
    type: 'number',
    min: 1,
    max: largest,
    meaning: 'A file that is larger is put aside as `PATH.1`, and a new one begins.',
    default: `${fileDefaults.maxBytes} (100 MiB)`,
  },
  maxFiles: {
    type: 'number',
    min: 1,
    max: 1_000,
    meaning: 'So many are kept, the one that is written included.',
    default: String(fileDefaults.maxFiles),
  },
} satisfies FieldsOf<FileConfig>;
