/** Other names for commands, as users of k3s, kubeadm and kubectl would type them. */
import { type Command, Help } from 'commander';
import { allCommands, fullName } from '../options/command-tree.ts';

export const commandAliases: Readonly<Record<string, readonly string[]>> = {
  addon: ['addons'],
  backup: ['etcd-snapshot'],
  'backup create': ['save'],
  certs: ['certificate'],
  'certs enrol': ['enroll'],
  'certs list': ['check', 'check-expiration'],
  // As in k3s, "rotate" replaces the components' certificates, not the CA.
  'certs renew': ['rotate'],
  encryption: ['secrets-encrypt'],
  'encryption rotate': ['rotate-keys'],
  node: ['nodes'],
  'node remove': ['delete'],
  status: ['cluster-info'],
  'token revoke': ['delete'],
  ui: ['dashboard'],
  'user add': ['create'],
  'user revoke': ['delete', 'remove'],
};

export function addAliases(program: Command): void {
  for (const command of allCommands(program)) {
    const name = fullName(command).replace(/^\S+ /, '');
    command.aliases([...(commandAliases[name] ?? []), ...(command.name() === 'list' ? ['ls'] : [])]);
  }
}

/**
 * Returns the usage line without aliases. Commander would write `renew|rotate`, which cannot be pasted into a shell.
 */
export function usageWithoutAlias(command: Command): string {
  return `${fullName(command)} ${command.usage()}`;
}

/** Commander widens the whole list of commands to fit `name|alias`, so lists show only the name. */
export function termWithoutAlias(command: Command): string {
  return new Help().subcommandTerm(command).replace(/^([^\s|]+)\|\S+/, '$1');
}

export function describeWithAliases(command: Command): string {
  const aliases = command.aliases();
  if (aliases.length === 0) return command.description();
  return `${command.description()} (${aliases.length === 1 ? 'alias' : 'aliases'}: ${aliases.join(', ')})`;
}
