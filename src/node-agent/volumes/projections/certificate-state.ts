/** The persisted state of one `podCertificate` source. The file is on the node's tmpfs, outside every volume. */
import { readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { makeDirectory, replaceFile } from '../../../lib/fs/durable-file.ts';
import type { PodKey } from './pod-key.ts';

export interface Credential {
  readonly keyPem: string;
  readonly chainPem: string;
  readonly refreshAtMs: number;
  readonly notAfterMs: number;
}

export interface CertificateState {
  /** The credential that the pod currently has. */
  readonly current?: Credential | undefined;
  /**
   * The next key. It is saved before its request is created, so that a restarted agent can use the issued certificate.
   */
  readonly pending?: PodKey | undefined;
}

/** Reads the saved state. A missing or damaged file gives an empty state, which leads to a new request. */
export async function loadState(file: string): Promise<CertificateState> {
  try {
    return JSON.parse(await readFile(file, 'utf8'));
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return {};
    throw error;
  }
}

export async function saveState(file: string, state: CertificateState): Promise<void> {
  await makeDirectory(dirname(file));
  await replaceFile(file, JSON.stringify(state));
}
