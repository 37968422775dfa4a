/**
 * Builds the ciphers for each kind from a configuration file. Keys are tried in order, and the first key of the first
 * provider encrypts.
 */
import { readFileSync, unwatchFile, watchFile } from 'node:fs';
import type { Clock } from '../../lib/clock.ts';
import { decodeText } from '../../lib/config/decode-text.ts';
import { type Cipher, CipherList, identity } from './cipher.ts';
import { type EncryptionRule, type Provider, parseEncryptionConfiguration, providersFor } from './configuration.ts';
import type { CiphersOfKind, StoredKind } from './encrypted-kinds.ts';
import { aesCbc, aesGcm } from './providers/aes.ts';
import { KmsCipher } from './providers/kms.ts';
import { secretbox } from './providers/secretbox.ts';

const lookEveryMs = 1_000;

const withKey = { aescbc: aesCbc, aesgcm: aesGcm, secretbox } as const;

function ciphersOf(provider: Provider, clock: Clock): readonly Cipher[] {
  switch (provider.type) {
    case 'identity':
      return [identity];
    case 'kms':
      return [new KmsCipher(provider.kms, clock)];
    default: {
      const make = withKey[provider.type];
      return provider.keys.map(({ name, secret }) => make(name, secret));
    }
  }
}

/** @throws Error that names the file and what is wrong in it */
export function readConfiguration(file: string): readonly EncryptionRule[] {
  try {
    return parseEncryptionConfiguration(decodeText(readFileSync(file)));
  } catch (cause) {
    throw new Error(`"${file}" cannot be used: ${(cause as Error).message}`, { cause });
  }
}

export interface RuleOptions {
  /** The ciphers that can always decrypt a kind. They also encrypt it if no rule applies. */
  readonly always: (kind: StoredKind) => readonly Cipher[];
  /** Returns false while any master cannot read encrypted values. See {@link CipherList}. */
  readonly mayWrite: () => boolean;
  readonly clock: Clock;
}

export function ciphersByRules(
  rules: readonly EncryptionRule[],
  { always, mayWrite, clock }: RuleOptions,
): { readonly choose: CiphersOfKind; readonly asksOthers: boolean; close(): void } {
  const providers = new Set(rules.flatMap((rule) => rule.providers));
  const made = new Map([...providers].map((provider) => [provider, ciphersOf(provider, clock)]));
  const choose: CiphersOfKind = (kind) => {
    const ciphers = [...(providersFor(rules, kind) ?? []).flatMap((one) => made.get(one)!), ...always(kind)];
    return ciphers.length === 0 ? undefined : new CipherList(ciphers, mayWrite);
  };
  const plugins = [...made.values()].flat().filter((cipher) => cipher instanceof KmsCipher);
  return {
    choose,
    asksOthers: plugins.length > 0,
    close() {
      for (const plugin of plugins) plugin.close();
    },
  };
}

/**
 * Calls `changed` with the new rules whenever the file changes. An invalid file is reported to `onProblem`, and the
 * last valid rules stay in use.
 */
export function followConfiguration(
  file: string,
  changed: (rules: readonly EncryptionRule[]) => void,
  onProblem: (message: string) => void,
): () => void {
  const look = () => {
    try {
      changed(readConfiguration(file));
    } catch (error) {
      onProblem((error as Error).message);
    }
  };
  watchFile(file, { interval: lookEveryMs, persistent: false }, look);
  return () => unwatchFile(file, look);
}
