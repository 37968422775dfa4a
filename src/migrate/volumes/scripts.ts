/** What helper pods run in a volume's directory. They need bash, GNU tar, find, xargs and coreutils. */

const tar = `tar --numeric-owner --acls --xattrs --xattrs-include='user.*' --xattrs-include=security.capability`;
const sorted = 'sort -z -S 64M';
const digest = 'sha256sum | cut -c1-32';

export const scripts = {
  /** Allocated bytes, then the number of files. */
  measure: 'du -s -B1 . | cut -f1; find . -printf . | wc -c',
  /** Changes with any change of a file, without reading it. Not comparable between volumes. */
  stamp: `find . -mindepth 1 -printf '%C@ %s %p\\0' | ${sorted} | ${digest}`,
  /** Exit code 1 says that a file changed while it was read, which the verification finds too. */
  pack: `${tar} --format=posix --sparse --blocking-factor=128 --warning=no-file-ignored -cf - . || [ $? = 1 ]`,
  clear: 'find . -mindepth 1 -delete',
  /** `cat` reads the archive's padding, so that the sender is not cut off. */
  unpack: `${tar} --same-owner --same-permissions --delay-directory-restore --warning=no-timestamp -xf - && cat >/dev/null && sync -f .`,
  /** A digest of names, types, modes, owners, times and link targets, then one of contents. tar skips sockets. */
  checksums: [
    `find . ! -type s -printf '%y %m %U %G %Ts %l %p\\0' | ${sorted} | ${digest}`,
    `find . -type f -print0 | ${sorted} | xargs -0r sha256sum | ${digest}`,
  ].join('; '),
} as const;

export function commandFor(script: string, directory: string): string[] {
  return ['bash', '-c', `set -eo pipefail; export LC_ALL=C; cd "$0"; ${script}`, directory];
}
