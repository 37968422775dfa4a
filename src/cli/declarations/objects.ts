/**
 * The commands that mirror kubectl's `apply`, `get`, `delete`, `scale` and `logs`. They support only a subset of
 * kubectl's options.
 */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../lib/duration.ts';
import type { ApplyOptions } from '../commands/apply.ts';
import type { ScaleOptions } from '../commands/scale.ts';
import { releaseFor } from '../compat/release.ts';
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
    .addOption(new SwitchOption('--validate', 'how to handle unknown fields (default: strict)', validations, 'strict'))
    .option('--server-side', 'use server-side apply')
    .option('--force-conflicts', 'with --server-side: take over fields that others manage')
    .option('--field-manager <name>', 'name of the field manager (default: the name that kubectl uses)')
    .action(async (_, command: Command) => {
      const options = command.optsWithGlobals<ApplyOptions>();
      if (releaseFor('apply', options)) return (await import('../compat/writes.ts')).applyAsReleased(options);
      return (await import('../commands/apply.ts')).apply(options);
    });
  selectingCommand('get', 'show objects: TYPE[,TYPE...] [NAME...], TYPE/NAME... or all')
    .option('-o, --output <format>', 'wide, json, yaml or name')
    .option(...fieldSelector)
    .option(...allNamespaces)
    .option(...ignoreNotFound)
    .option('--no-headers', 'omit the header of tables')
    .option('--show-labels', 'add a column of labels')
    .option('--show-managed-fields', 'keep managedFields in JSON and YAML')
    .action(async (resource: string | undefined, names: string[], _, command: Command) => {
      const options = command.optsWithGlobals();
      const release = releaseFor('get', options);
      if (release) return (await import('../compat/get.ts')).getAsReleased(release, resource, names, options);
      return (await import('../commands/get.ts')).get(resource, names, options);
    });
  selectingCommand('delete', 'delete objects and wait until they are gone')
    .option(...fieldSelector)
    .option(...all)
    .option(...allNamespaces)
    .option(...ignoreNotFound)
    .option(
      '--grace-period <seconds>',
      'seconds for pods to terminate; 0 is treated as 1 unless --force is given',
      wholeNumber,
    )
    .option('--force', 'remove pods from the API without waiting for their containers to stop')
    .addOption(
      new SwitchOption('--cascade', 'how to delete dependent objects (default: background)', cascades, 'background'),
    )
    .addOption(new SwitchOption('--wait', 'wait until the objects are gone (default: true)', ['true', 'false'], 'true'))
    .option('--timeout <time>', 'time limit for the wait, such as 30s (default: none)', durationMs)
    .addOption(dryRun())
    .action(async (resource: string | undefined, names: string[], _, command: Command) => {
      const options = command.optsWithGlobals();
      if (releaseFor('delete', options))
        return (await import('../compat/writes.ts')).deleteAsReleased(resource, names, options);
      return (await import('../commands/delete.ts')).deleteObjects(resource, names, options);
    });
  selectingCommand('scale', 'set the number of replicas')
    .requiredOption('--replicas <n>', 'desired number of replicas', wholeNumber)
    .option('--current-replicas <n>', 'fail unless the object has this many replicas now', wholeNumber)
    .option(...all)
    .addOption(dryRun())
    .action(async (resource: string | undefined, names: string[], _, command: Command) => {
      const options = command.optsWithGlobals<ScaleOptions>();
      if (releaseFor('scale', options))
        return (await import('../compat/writes.ts')).scaleAsReleased(resource, names, options);
      return (await import('../commands/scale.ts')).scale(resource, names, options);
    });
  objectCommand(
    'logs [name] [container]',
    'print the log of a pod, TYPE/NAME or local component; without a name, merge the logs of many pods',
  )
    .option('-f, --follow', 'stream new lines')
    .option('--tail <n>', 'print only the last n lines; -1 prints all', (text) =>
      text === '-1' ? -1 : wholeNumber(text),
    )
    .option('-c, --container <name>', 'print the log of this container of the pod')
    .option('--since <time>', 'print only pod log lines newer than this duration, such as 90s, 10m or 1h')
    .option('--since-time <time>', 'print only pod log lines after this RFC 3339 time')
    .option('--timestamps', 'prefix each pod log line with its time')
    .option('--grep <pattern>', 'print only pod log lines that match this RE2 regular expression')
    .option('-p, --previous', "print the log from before the container's last restart (single pod only)")
    .option('--limit-bytes <n>', 'print at most this many bytes (single pod only)', wholeNumber)
    .addOption(new Option(selector[0], 'without a name, merge the logs of pods with these labels').argParser(once))
    .option(allNamespaces[0], 'without a name, merge the logs of pods in all namespaces')
    .option('--pretty', "print the log of a local cluster's component as text instead of JSON")
    .option(
      '--input <file>',
      'file of sample log lines for "logs test -f PIPELINE.yaml", which previews what a LogPipeline would send',
    )
    .action(async (name: string | undefined, second: string | undefined, _, command: Command) =>
      (await import('../commands/logs.ts')).logs(name, second, command.optsWithGlobals()),
    );
}

/** Refuses a repeated selector. kubectl keeps only the last one, and so may select more than the user meant. */
function once(value: string, previous: string | undefined): string {
  if (previous !== undefined)
    throw new InvalidArgumentError('Use this option only once, with commas between the conditions.');
  return value;
}

function durationMs(text: string): number {
  const ms = parseDurationMs(text);
  if (ms === undefined || ms < 0 || ms >= 2 ** 31)
    throw new InvalidArgumentError('Expected a duration such as 30s or 5m.');
  return Math.ceil(ms);
}
