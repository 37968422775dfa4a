/**
 * Distinguishes commands that only read the cluster from those that may change it. An unknown command counts as a
 * write. Pure.
 */

const readingCommand =
  /^(status|doctor|get|logs|certs)$|(^| )(list|show|explain|where|images|env|status)$|^config get$/;
const readingKubectl =
  /^(get|describe|logs|top|explain|events|diff|wait|version|api-resources|api-versions|cluster-info|completion|help|auth (can-i|whoami)|rollout (status|history)|config (view|current-context|get-\w+))( |$)/;

/** `name` is without `trimast`. `args` are the command's operands, which for `kubectl` include its options. */
export function onlyReads(name: string, args: readonly string[]): boolean {
  if (name !== 'kubectl') return readingCommand.test(name);
  const start = args[0] === '-n' || args[0] === '--namespace' ? 2 : 0;
  return args.length === 0 || readingKubectl.test(args.slice(start).join(' '));
}
