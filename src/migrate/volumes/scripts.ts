/**
 * The scripts that helper pods run in a volume's directory. They need bash, GNU tar, find, xargs and coreutils.
 *
 * While a target volume is filled, its root holds a journal. It has one line for each name that the migration is about
 * to delete or write, with a slash after a directory, and a last line `./` if no file is half written. After a kill,
 * the journal distinguishes the migration's files from all others.
 */

const tar = `tar --numeric-owner --acls --xattrs --xattrs-include='user.*' --xattrs-include=security.capability`;
const sorted = 'sort -z -S 64M';
const digest = 'sha256sum | cut -c1-32';
const journalName = '.trimast-migrate-journal';
const journal = `./${journalName}`;
/** Matches everything except the journal and an empty `lost+found`, which a new ext4 file system has. */
const isData = `! -path ${journal} ! \\( -path ./lost+found -type d -empty \\)`;
const names = `find . -mindepth 1 ${isData} \\( -type d -printf '%p/\\n' -o -print \\)`;
const distinctLines = 'sort -u -S 64M | wc -l';
const identity = `-printf '%i:%C@\\n'`;
/**
 * Ignores errors, because files in a live volume can vanish during a search. An unreadable file fails the checksums
 * later.
 */
const search = (expression: string) => `{ find . ${expression} || true; }`;
const keepingRootTime = (script: string) => `time=$(find . -maxdepth 0 -printf %T@); ${script}; touch -m -d "@$time" .`;
const maxEmptyDirectories = 100_000;

const accounted = `is_accounted() {
  [ -f ${journal} ] || return 1
  listed=$(cat ${journal} | ${distinctLines}) && all=$({ cat ${journal} && ${names}; } | ${distinctLines}) || return 1
  [ "$listed" = "$all" ] || return 1
  last=./; while IFS= read -r line; do last=\${line:-$last}; done <${journal}
  find . -type f -newer ${journal} -cnewer ${journal} -print0 |
    while IFS= read -rd '' name; do [[ \${name%$'\\n'} == *"$last" ]] || exit 1; done
}`;
const clear = `find . -mindepth 1 ${isData} -delete`;

export const scripts = {
  /**
   * Prints the allocated bytes, and then the number of files. These are estimates, so errors from files that vanish are
   * ignored.
   */
  measure: `{ du -s -B1 . || true; } | cut -f1; ${search('-printf .')} | wc -c`,
  /**
   * A digest of the names, sizes and change times below the root, which detects changes without reading the files. It
   * is not comparable between volumes.
   */
  stamp: `find . -mindepth 1 ! -path ${journal} -printf '%C@ %s %p\\0' | ${sorted} | ${digest}`,
  /** Prints `empty` or `filled`. */
  emptiness: `first=$(find . -mindepth 1 ${isData} -printf filled -quit); echo "\${first:-empty}"`,
  /** The root's inode number and change time, which are the same through every mount of that directory. */
  identity: `find . -maxdepth 0 ${identity}`,
  /** The file system's type and ID. */
  fileSystem: `stat -f -c '%T %i' .`,
  /**
   * Prints the identities of up to `maxEmptyDirectories` empty directories. A new target volume that is nested in this
   * one is such a directory.
   */
  emptyDirectories: `n=0; ${search(`-type d -empty ${identity}`)} | while read -r line; do ((n++ >= ${maxEmptyDirectories})) || echo "$line"; done`,
  /**
   * Writes the volume as a tar archive. tar's exit code 1 means that a file changed while it was read. It is ignored,
   * because verification detects that too.
   */
  pack: `${tar} --format=posix --sparse --blocking-factor=128 --warning=no-file-ignored -cf - . || [ $? = 1 ]`,
  /**
   * Prints `ours` if the journal lists every file, and no file except possibly the last listed one was written after
   * the journal. Otherwise prints `unknown`.
   */
  authorship: `${accounted}; if is_accounted; then echo ours; else echo unknown; fi`,
  /**
   * Writes a journal that lists all existing files as the migration's own. The caller must have proof of that, or the
   * user's consent.
   */
  startJournal: keepingRootTime(`{ ${names}; echo ./; } >${journal}; sync ${journal}`),
  /** Prints `found` if there is a journal anywhere in the volume. */
  findJournal: search(`-name ${journalName} -printf found -quit`),
  removeJournal: `if [ -e ${journal} ]; then ${keepingRootTime(`find ${journal} -delete`)}; sync -f .; fi`,
  clear,
  clearOwn: `${accounted}; is_accounted || { echo 'the target volume has files that this migration did not write' >&2; exit 1; }; ${clear}`,
  /**
   * Extracts the archive. tar writes each name to the journal before it creates the file. `cat` reads the archive's
   * padding, so the sender is not cut off.
   */
  unpack: `${tar} --same-owner --same-permissions --delay-directory-restore --warning=no-timestamp -v --quoting-style=literal --index-file=${journal} -xf - && echo ./ >>${journal} && cat >/dev/null && sync -f .`,
  /**
   * Prints a digest of names, types, modes, owners, times and link targets, and then a digest of the contents. Sockets
   * are excluded because tar skips them, and the root's time because the journal changes it.
   */
  checksums: [
    `find . -path . -printf '%m %U %G\\0' -o ! -type s ${isData} -printf '%y %m %U %G %Ts %l %p\\0' | ${sorted} | ${digest}`,
    `find . -type f ${isData} -print0 | ${sorted} | xargs -0r sha256sum | ${digest}`,
  ].join('; '),
} as const;

/** Prints the identities of the directories with this inode number. */
export function findDirectory(inode: bigint): string {
  return search(`-type d -inum ${inode} ${identity}`);
}

export function commandFor(script: string, directory: string): string[] {
  return ['bash', '-c', `set -eo pipefail; export LC_ALL=C; cd "$0"; ${script}`, directory];
}
