/**
 * Resolves S3 settings. The keys are `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and optionally `AWS_SESSION_TOKEN`.
 * They come from the environment, a file of `NAME=value` lines, or an AWS credentials file. `AWS_ENDPOINT_URL` and
 * `AWS_REGION` locate the service, and `AWS_CA_BUNDLE` names CAs to trust in addition to the system's.
 */
import { readFileSync } from 'node:fs';
import { decodeText } from '../../lib/config/decode-text.ts';
import type { S3Credentials } from '../../lib/s3/sign.ts';
import { BackupError } from '../backup-error.ts';

// Release faf274d exports this type from here.
export type { S3Credentials };

export interface S3Settings {
  /** `https://host[:port]`. The bucket is the first path segment. */
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: S3Credentials;
  /** PEM certificates to trust in addition to the system CAs. */
  readonly extraCa?: Buffer | undefined;
}

export interface S3Options {
  readonly endpoint?: string | undefined;
  readonly region?: string | undefined;
  /** A file of `NAME=value` lines, or in the form of ~/.aws/credentials (profile "default"). */
  readonly credentialsFile?: string | undefined;
  /** A PEM file of CAs to trust in addition to the system CAs. */
  readonly caFile?: string | undefined;
}

/**
 * Returns the endpoint, region and CA file given by the options, the credentials file or the environment. No defaults
 * are applied.
 */
export function statedS3Options(options: S3Options, env: NodeJS.ProcessEnv = process.env): S3Options {
  const find = finder(options, env);
  return {
    endpoint: options.endpoint ?? find('AWS_ENDPOINT_URL'),
    region: options.region ?? find('AWS_REGION') ?? find('AWS_DEFAULT_REGION'),
    caFile: options.caFile ?? find('AWS_CA_BUNDLE'),
  };
}

function finder(options: S3Options, env: NodeJS.ProcessEnv): (name: string) => string | undefined {
  const file = options.credentialsFile ?? env.AWS_SHARED_CREDENTIALS_FILE;
  const fromFile = file === undefined ? {} : parseCredentials(decodeText(readNamed('S3 credentials', file)));
  return (name) => (options.credentialsFile ? (fromFile[name] ?? env[name]) : (env[name] ?? fromFile[name]));
}

/** @throws BackupError `invalid`, with a message that names the missing keys or the unreadable file */
export function resolveS3Settings(options: S3Options, env: NodeJS.ProcessEnv = process.env): S3Settings {
  const find = finder(options, env);
  const accessKeyId = find('AWS_ACCESS_KEY_ID');
  const secretAccessKey = find('AWS_SECRET_ACCESS_KEY');
  if (!accessKeyId || !secretAccessKey) {
    throw new BackupError(
      'invalid',
      'S3 credentials are missing: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment or in a credentials file',
    );
  }
  const { endpoint, region = 'us-east-1', caFile } = statedS3Options(options, env);
  return {
    endpoint: (endpoint ?? `https://s3.${region}.amazonaws.com`).replace(/\/+$/, ''),
    region,
    credentials: { accessKeyId, secretAccessKey, sessionToken: find('AWS_SESSION_TOKEN') },
    extraCa: caFile === undefined ? undefined : readNamed('S3 CA certificates', caFile),
  };
}

function readNamed(what: string, file: string): Buffer {
  try {
    return readFileSync(file);
  } catch (cause) {
    throw new BackupError('invalid', `${what}: cannot read ${file}: ${(cause as Error).message}`, { cause });
  }
}

/** Parses `NAME=value` lines, or the profile "default" of an AWS credentials file. */
export function parseCredentials(text: string): Record<string, string> {
  const found: Record<string, string> = {};
  let profile = 'default';
  for (const line of text.split('\n')) {
    const section = /^\s*\[([^\]]+)\]\s*$/.exec(line);
    if (section) profile = section[1]!.trim();
    const pair = /^\s*(?:export\s+)?([A-Za-z_]+)\s*=\s*(.*?)\s*$/.exec(line);
    if (pair && profile === 'default') found[pair[1]!.toUpperCase()] = pair[2]!.replace(/^"(.*)"$/, '$1');
  }
  return found;
}
