/** The option `--external-address` of `init` and `join`. Pure. */
import { formatAddress, parseAddress } from '../../api/meta/address.ts';
import { externalAddressProblem } from '../../network/external-address.ts';
import type { AgentSettings } from '../../node-agent/config.ts';
import { isSameAddress } from '../../server/certificates/reserved-names.ts';
import { CliError } from '../cli-error.ts';

/**
 * Returns the host's external address in canonical form. `installed` is the one in the configuration of a role that the
 * host already has.
 * @throws CliError
 */
export function chooseExternalAddress(asked: string | undefined, installed?: string): string | undefined {
  if (asked === undefined) return installed;
  const problem = externalAddressProblem(asked);
  if (problem !== undefined) throw new CliError(`--external-address ${problem}`, { exitCode: 2 });
  if (installed !== undefined && !isSameAddress(asked, installed))
    throw new CliError(
      `--external-address ${asked}: this host has the external address ${installed}. Omit the option, or first change "externalAddress" in its configuration`,
    );
  return formatAddress(parseAddress(asked)!);
}

interface HostRoles {
  /** The settings of the node that is being set up. */
  readonly settings?: AgentSettings | undefined;
  /** The configurations of the roles that the host already has, which the setup does not change. */
  readonly agent?: { readonly externalAddress?: string | undefined } | undefined;
  readonly master?: { readonly externalAddress?: string | undefined } | undefined;
}

/** Returns a line for each place where the external address has no effect. */
export function externalAddressWarnings(address: string | undefined, { settings, agent, master }: HostRoles): string[] {
  if (address === undefined) return [];
  const warnings = Object.entries({ agent, master })
    .filter(([, config]) => config && config.externalAddress === undefined)
    .map(
      ([role]) => `this host's ${role} does not use ${address}: set "externalAddress" in ${role}.json and restart it`,
    );
  if (settings?.cloudProvider !== undefined)
    warnings.push(`the cloud provider sets this node's addresses, so the Node lists ${address} only if it reports it`);
  return warnings.map((text) => `  Warning: ${text}.`);
}

/**
 * Handles a master of an earlier release, which ignores the external address. Returns a warning for a worker, whose
 * agent publishes the address by itself.
 * @throws CliError for a master, because workers could get a certificate for its address
 */
export function uncheckedExternalAddress(address: string, master: string, asMaster: boolean): string {
  const cause = `the master at ${master} runs an earlier release`;
  if (!asMaster) return `  Warning: ${cause}, and has not checked that no other host uses ${address}.`;
  throw new CliError(
    `${cause}, which cannot reserve the external address ${address} for a master: upgrade all masters first, or join without an external address and add it after the upgrade`,
  );
}
