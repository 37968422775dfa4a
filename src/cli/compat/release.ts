/**
 * `TRIMAST_CLI_COMPAT` makes `get`, `delete`, `scale` and `apply` behave as in an earlier release. It applies to the
 * command lines that this release accepted. A command line with a newer option has today's behavior.
 */
import { usageError } from '../usage-error.ts';

/** The releases whose behavior differs from today's. */
const earlierReleases = ['faf274d', '8b724f9'] as const;
export type EarlierRelease = (typeof earlierReleases)[number];
/** Naming this release is allowed, and changes nothing. */
const defaultRelease = '21eb6bf';

const sharedOptions = ['dir', 'kubeconfig', 'namespace'];
const releasedOptions = {
  apply: ['filename'],
  get: ['output', 'selector', 'allNamespaces'],
  delete: ['filename', 'gracePeriod', 'ignoreNotFound'],
  scale: ['replicas'],
};

/** @throws CliError if the variable names no release */
export function requestedRelease(): EarlierRelease | undefined {
  const value = process.env.TRIMAST_CLI_COMPAT;
  const release = earlierReleases.find((one) => one === value);
  if (release || !value || value === defaultRelease) return release;
  throw usageError(
    `TRIMAST_CLI_COMPAT: ${JSON.stringify(value)} is not a release: use ${earlierReleases.join(' or ')}, or unset it`,
  );
}

/** Returns the release whose behavior the command must have with these options, or undefined for today's. */
export function releaseFor(command: keyof typeof releasedOptions, options: object): EarlierRelease | undefined {
  const known = [...sharedOptions, ...releasedOptions[command]];
  // Commander sets `headers` unless `--no-headers` is given.
  const isReleased = ([name, value]: [string, unknown]) => known.includes(name) || (name === 'headers' && value);
  return Object.entries(options).every(isReleased) ? requestedRelease() : undefined;
}
