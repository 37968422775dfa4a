/**
 * Parses kubelet's `CredentialProviderConfig` (YAML or JSON), which lists the plugins that provide registry
 * credentials.
 */

import { parseYaml } from '../../api/codec/yaml.ts';
import { parseDurationMs } from '../../lib/duration.ts';

export interface CredentialProvider {
  /** The name of the executable in the plugin directory. */
  readonly name: string;
  readonly matchImages: readonly string[];
  readonly defaultCacheMs: number;
  readonly apiVersion: string;
  readonly args: readonly string[];
  readonly env: readonly { readonly name: string; readonly value: string }[];
}

const KIND = 'CredentialProviderConfig';
const CONFIG_VERSIONS = ['kubelet.config.k8s.io/v1', 'kubelet.config.k8s.io/v1beta1', 'kubelet.config.k8s.io/v1alpha1'];
const PROTOCOL_VERSIONS = CONFIG_VERSIONS.map((version) =>
  version.replace('kubelet.config', 'credentialprovider.kubelet'),
);
interface ConfigFile {
  readonly kind?: string;
  readonly apiVersion?: string;
  readonly providers?: readonly {
    readonly name?: string;
    readonly matchImages?: readonly string[];
    readonly defaultCacheDuration?: string;
    readonly apiVersion?: string;
    readonly args?: readonly string[];
    readonly env?: readonly { readonly name: string; readonly value: string }[];
    readonly tokenAttributes?: object;
  }[];
}

/** @throws Error that names what is wrong */
export function parseProviderConfig(text: string): CredentialProvider[] {
  const { kind = '', apiVersion = '', providers = [] } = (parseYaml(text).value ?? {}) as ConfigFile;
  if (kind !== KIND || !CONFIG_VERSIONS.includes(apiVersion)) {
    throw new Error(
      `it has kind "${kind}" and apiVersion "${apiVersion}", but the kind must be ${KIND}, and the apiVersion must be one of ${CONFIG_VERSIONS.join(', ')}`,
    );
  }
  if (providers.length === 0) throw new Error('it lists no providers');
  return providers.map((provider, i) => {
    const where = `providers[${i}]`;
    const { name = '', matchImages = [], args = [], env = [] } = provider;
    if (name === '' || name.startsWith('.') || /[\s/]/.test(name))
      throw new Error(`${where}.name: "${name}" must be a file name without spaces, slashes or a leading dot`);
    if (matchImages.length === 0) throw new Error(`${where}.matchImages: must list at least one image pattern`);
    if (!PROTOCOL_VERSIONS.includes(provider.apiVersion ?? ''))
      throw new Error(`${where}.apiVersion: must be one of ${PROTOCOL_VERSIONS.join(', ')}`);
    if (provider.tokenAttributes)
      throw new Error(`${where}.tokenAttributes: passing service account tokens to providers is not supported`);
    const defaultCacheMs = parseDuration(provider.defaultCacheDuration ?? '');
    if (defaultCacheMs === undefined)
      throw new Error(`${where}.defaultCacheDuration: must be set to a non-negative duration, such as 10m`);
    return { name, matchImages, defaultCacheMs, apiVersion: provider.apiVersion!, args, env };
  });
}

/** Parses a Go duration such as `1h30m` into milliseconds. Returns undefined if it is invalid or negative. */
export function parseDuration(text: string): number | undefined {
  const ms = parseDurationMs(text);
  return ms !== undefined && ms >= 0 ? ms : undefined;
}
