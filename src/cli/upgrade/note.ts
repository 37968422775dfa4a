/** Prints progress or a warning on stderr, because scripts read the standard output of `trimast upgrade`. */
export function note(text: string): void {
  process.stderr.write(`${text}\n`);
}
