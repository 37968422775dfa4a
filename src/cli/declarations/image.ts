/** `trimast image`. */
import { type Command, Option } from 'commander';
import { anywhereCommand, clusterCommand, commaSeparated } from './shared.ts';

export function addImageCommands(program: Command): void {
  const image = program.command('image').description('manage container images and the built-in registry');
  const imageCommand = (nameAndArgs: string, description: string) => anywhereCommand(image, nameAndArgs, description);
  const load = () => import('../commands/image.ts');
  imageCommand('list', 'list images with their sizes and nodes')
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await load()).imageList(command.optsWithGlobals()));
  imageCommand('where <image>', 'list the nodes that have an image')
    .option('-o, --output <format>', 'json')
    .action(async (name: string, _, command: Command) => (await load()).imageWhere(name, command.optsWithGlobals()));
  imageCommand('prefetch <image>', 'pull an image onto nodes before a pod needs it')
    .option('--nodes <names>', 'pull only onto these nodes (comma-separated; default: all)', commaSeparated)
    .option('--secret <name>', 'name of an image pull Secret in the selected namespace')
    .option('--service-account <name>', 'use the pull secrets of this service account')
    .option('-n, --namespace <name>', 'namespace')
    .action(async (name: string, _, command: Command) => (await load()).imagePrefetch(name, command.optsWithGlobals()));
  imageCommand('push <source> [name]', "push an archive or an OCI layout directory to the cluster's registry")
    .option('--node <name>', 'treat SOURCE as an image stored on the named node, which must run on this host')
    .option('-n, --namespace <name>', 'namespace to use if the image name has none')
    .action(async (source: string, name: string | undefined, _, command: Command) =>
      (await import('../commands/image-push.ts')).imagePush(source, name, command.optsWithGlobals()),
    );
  const maintenance = () => import('../commands/image-maintenance.ts');
  imageCommand('check', "compare the registry's records with the nodes' disks")
    .option('-o, --output <format>', 'json')
    .action(async (_, command: Command) => (await maintenance()).imageCheck(command.optsWithGlobals()));
  imageCommand(
    'adopt [repository]',
    "register images that are on the nodes' disks but have no registry record, for example after a restore",
  )
    .option('-n, --namespace <name>', 'only this namespace (default: all)')
    .addOption(
      new Option('--tags <action>', 'what to do with a tag that now points to another image').choices(['move', 'keep']),
    )
    .option('--layers <name:tag>', 'adopt only the layers that belong to no image, as one artifact with this name')
    .option('--dry-run', 'only list what would be adopted')
    .action(async (repository: string | undefined, _, command: Command) =>
      (await maintenance()).imageAdopt(repository, command.optsWithGlobals()),
    );
  imageCommand('prune [repository]', 'delete untagged manifests that no pod or workload uses')
    .option('-n, --namespace <name>', 'namespace')
    .option('-A, --all-namespaces', 'prune in all namespaces')
    .option('--older-than <duration>', 'keep manifests pushed within this time (default: 1h)')
    .option(
      '--unrecorded',
      'instead of untagged manifests, delete the images and layers that "image check" lists as having no record',
    )
    .option('--dry-run', 'only list what would be deleted')
    .action(async (repository: string | undefined, _, command: Command) =>
      (await maintenance()).imagePrune(repository, command.optsWithGlobals()),
    );
  clusterCommand(
    image,
    'load <file>',
    "import an image archive into this host's node, or into every worker of a local cluster",
  )
    .option('--nodes <names>', 'import only into these nodes (comma-separated)', commaSeparated)
    .option('--name <reference>', 'name for the image, when the archive has only one')
    .action(async (file: string, _, command: Command) =>
      (await import('../commands/image-load.ts')).imageLoad(file, command.optsWithGlobals()),
    );
}
