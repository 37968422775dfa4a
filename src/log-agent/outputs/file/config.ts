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
    meaning: 'Absolute path of the file. Its directory is created if needed; the agent writes there as root.',
  },
  maxBytes: {
    type: 'number',
    min: 1,
    max: largest,
    meaning: 'The file is rotated to `PATH.1` before a batch would make it larger than this.',
    default: `${fileDefaults.maxBytes} (100 MiB)`,
  },
  maxFiles: {
    type: 'number',
    min: 1,
    max: 1_000,
    meaning: 'Number of files to keep, including the current one.',
    default: String(fileDefaults.maxFiles),
  },
} satisfies FieldsOf<FileConfig>;
