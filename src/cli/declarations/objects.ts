/** The commands that mirror kubectl's. An option that is not declared here is refused. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../lib/duration.ts';
import { SwitchOption } from '../options/flag-syntax.ts';
import { anywhereCommand, collect, wholeNumber } from './shared.ts';

const filenameFlags = '-f, --filename <file>';
const filenameHelp = 'manifest, directory, or - for standard input; may be repeated';
const recursive = ['-R, --recursive', 'include the subdirectories of -f'] as const;
const selector = ['-l, --selector <labels>', 'label selector', once] as const;
const fieldSelector = ['--field-selector <fields>', 'field selector', once] as const;
const allNamespaces = ['-A, --all-namespaces', 'select from all namespaces'] as const;
const all = ['--all', 'select all objects of the type'] as const;
const ignoreNotFound = ['--ignore-not-found', 'do not fail for a missing object'] as const;
const dryRun = () => new SwitchOption('--dry-run', 'change nothing', ['none', 'client', 'server'], 'client');

export function addObjectCommands(program: Command): void {
  const objectCommand = (nameAndArgs: string, description: string) =>
    anywhereCommand(program, nameAndArgs, description).option('-n, --namespace <name>', 'namespace');
  const selectingCommand = (name: string, description: string) =>
    objectCommand(`${name} [resource] [names...]`, description)
      .option(filenameFlags, filenameHelp, collect)
      .option(...recursive)
      .option(...selector);
  const validations = ['strict', 'warn', 'ignore', 'true', 'false'];
  const cascades = ['background', 'foreground', 'orphan'];
  objectCommand('apply', 'create or update objects from manifests')
    .requiredOption(filenameFlags, filenameHelp, collect)
    .option(...recursive)
    .addOption(dryRun())
    .addOption(new SwitchOption('--validate', 'handling of unknown fields; strict by default', validations, 'strict'))
    .option('--server-side', 'use server-side apply')
    .option('--force-conflicts', 'with --server-side: take over fields that others manage')
    .option('--field-manager <name>', "manager of the applied fields (default: kubectl's)")
    .action(async (_, command: Command) => (await import('../commands/apply.ts')).apply(command.optsWithGlobals()));
  selectingCommand('get', 'show objects: TYPE[,TYPE...] [NAME...], TYPE/NAME... or all')
    .option('-o, --output <format>', 'wide, json, yaml or name')
    .option(...fieldSelector)
    .option(...allNamespaces)
    .option(...ignoreNotFound)
    .option('--no-headers', 'omit the header of tables')
    .option('--show-labels', 'add a column of labels')
    .option('--show-managed-fields', 'keep managedFields in JSON and YAML')
    .action(async (resource: string | undefined, names: string[], _, command: Command) =>
      (await import('../commands/get.ts')).get(resource, names, command.optsWithGlobals()),
    );
  selectingCommand('delete', 'delete objects and wait until they are gone')
    .option(...fieldSelector)
    .option(...all)
    .option(...allNamespaces)
    .option(...ignoreNotFound)
    .option('--grace-period <seconds>', 'time for pods to terminate; 0 means 1 without --force', wholeNumber)
    .option('--force', 'remove pods from the API without waiting for their containers to stop')
    .addOption(new SwitchOption('--cascade', 'handling of dependents; background by default', cascades, 'background'))
    .addOption(new SwitchOption('--wait', 'wait for finalizers; true by default', ['true', 'false'], 'true'))
    .option('--timeout <time>', 'time limit for the wait, such as 30s (default: none)', durationMs)
    .addOption(dryRun())
    .action(async (resource: string | undefined, names: string[], _, command: Command) =>
      (await import('../commands/delete.ts')).deleteObjects(resource, names, command.optsWithGlobals()),
    );
  selectingCommand('scale', 'set the number of replicas')
    .requiredOption('--replicas <n>', 'desired number of replicas', wholeNumber)
    .option('--current-replicas <n>', 'fail unless this is the current number', wholeNumber)
    .option(...all)
    .addOption(dryRun())
    .action(async (resource: string | undefined, names: string[], _, command: Command) =>
      (await import('../commands/scale.ts')).scale(resource, names, command.optsWithGlobals()),
    );
  objectCommand(
    'logs [name] [container]',
    'print the log of a pod, TYPE/NAME or local component; without a name, merge the logs of many pods',
  )
    .option('-f, --follow', 'stream new lines')
    .option('--tail <n>', 'only the last lines; -1 for all', (text) => (text === '-1' ? -1 : wholeNumber(text)))
    .option('-c, --container <name>', 'pods: the container')
    .option('--since <time>', 'pods: only lines newer than 90s, 10m or 1h')
    .option('--since-time <time>', 'pods: only lines after this RFC 3339 time')
    .option('--timestamps', 'pods: prefix lines with their time')
    .option('--grep <pattern>', 'pods: only lines that match (RE2)')
    .option('-p, --previous', 'one pod: the container before its last restart')
    .option('--limit-bytes <n>', 'one pod: at most this many bytes', wholeNumber)
    .addOption(new Option(selector[0], 'many pods: label selector').argParser(once))
    .option(allNamespaces[0], 'many pods: select from all namespaces')
    .option('--pretty', 'components: text instead of JSON')
    .option('--input <file>', 'logs test -f PIPELINE.yaml --input LINES.log: preview what a LogPipeline sends')
    .action(async (name: string | undefined, second: string | undefined, _, command: Command) =>
      (await import('../commands/logs.ts')).logs(name, second, command.optsWithGlobals()),
    );
}

/** Refuses a repeated selector. kubectl keeps only the last one, and so selects more than the user meant. */
function once(value: string, previous: string | undefined): string {
  if (previous !== undefined) throw new InvalidArgumentError('Give it once, with commas between the conditions.');
  return value;
}

function durationMs(text: string): number {
  const ms = parseDurationMs(text);
  if (ms === undefined || ms < 0 || ms >= 2 ** 31)
    throw new InvalidArgumentError('Expected a duration such as 30s or 5m.');
  return Math.ceil(ms);
}
