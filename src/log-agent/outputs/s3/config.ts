import type { FieldsOf } from '../../../lib/config/fields.ts';
import { type TlsConfig, tlsFields } from '../config/tls.ts';

/** The output for S3-compatible storage. Each batch normally becomes one gzipped object of JSON lines. */
export interface S3Config {
  readonly type: 's3';
  readonly bucket: string;
  readonly prefix?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  readonly tls?: TlsConfig | undefined;
}

export const defaultRegion = 'us-east-1';

export const s3Fields = {
  type: { type: 'text', values: ['s3'], required: true, meaning: 'Which protocol.' },
  bucket: { type: 'text', required: true, meaning: 'The bucket. It must already exist.' },
  prefix: { type: 'text', meaning: 'Prefix of the object names.', default: '"logs"' },
  endpoint: {
    type: 'text',
    meaning:
      'The URL of the S3 service, as `https://host:port`. Requests are path-style: the bucket name is part of the path.',
    default: 'the AWS endpoint of the region',
  },
  region: { type: 'text', meaning: 'Region.', default: `"${defaultRegion}"` },
  accessKeyId: { type: 'text', required: true, meaning: 'Access key ID. It needs the permission `s3:PutObject`.' },
  secretAccessKey: { type: 'text', required: true, meaning: 'The key.' },
  sessionToken: { type: 'text', meaning: 'Session token for temporary credentials.' },
  tls: { type: 'object', fields: tlsFields, meaning: 'TLS settings.' },
} satisfies FieldsOf<S3Config>;

export function s3Problem({ bucket, endpoint }: S3Config): string | undefined {
  if (!/^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(bucket))
    return `bucket "${bucket}" is not a valid name: use 3 to 63 lower-case letters, digits, dots and hyphens, with a letter or digit at each end`;
  if (endpoint === undefined || (/^https?:\/\/[^/]/.test(endpoint) && URL.canParse(endpoint))) return undefined;
  return `endpoint must be a valid URL that begins with https:// or http://, but is "${endpoint}"`;
}
