/** `trimast restore` explains the commands that restore data, as docs/operate/which-restore.md does. */
import { usageError } from '../usage-error.ts';

export const restoreChoices = `"trimast restore" changes nothing. Choose a command by what is lost.
A state backup holds the cluster's objects, and a volume backup the files of one claim. Neither contains the other.

Files in a volume that has a snapshot (creates another claim):
  trimast volume restore SNAPSHOT NEW-CLAIM
Files in a volume that has a backup (creates another claim):
  trimast volume backup restore CLAIM --as NEW-CLAIM
A deleted claim, or a volume's disk (loses its writes since the backup):
  trimast volume backup restore CLAIM
A worker and its volumes (loses their writes since the backup):
  trimast volume backup restore -A
  trimast node remove NODE --force
A volume without a backup (loses all its data, so try the restores above first):
  trimast volume give-up NODE
A PersistentVolume, while the disk has the data (loses nothing):
  trimast volume adopt VOLUME

A minority of the masters (loses nothing, and needs no restore):
  trimast member replace NAME
A majority of the masters, while one has its disk (loses writes that had not reached that master):
  trimast recover
Objects, or the data of all masters, while the hosts exist (loses all changes to objects since the backup):
  trimast backup restore FILE --replace
All hosts (loses everything since the state and volume backups):
  trimast init --from-backup PLACE
  trimast volume backup restore -A

After the last two, volume backups stop until you run:
  trimast volume backup take-over
To see what happened to a claim's data, and its newest backup:
  trimast volume explain CLAIM
`;

/** @throws CliError if there are arguments, so that a script cannot mistake the explanation for a finished restore */
export function restore(args: readonly string[]): void {
  process.stdout.write(restoreChoices);
  if (args.length > 0) throw usageError('nothing was restored: run one of the commands above');
}
