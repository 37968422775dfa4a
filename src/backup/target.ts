/** A backup target is a directory or a bucket that stores backups. */
export interface StoredBackup {
  readonly name: string;
  readonly bytes: number;
}

export interface BackupTarget {
  /** The target's location, for messages. */
  readonly description: string;
  /**
   * Writes atomically: the name appears only when the content is complete. If `content` throws, the partial backup is
   * removed.
   * @throws BackupError
   */
  write(name: string, content: AsyncIterable<Uint8Array>): Promise<void>;
  /** Lists the entries that end in `.backup`, sorted by name. @throws BackupError */
  list(): Promise<StoredBackup[]>;
  /** @throws BackupError not-found, unavailable */
  read(name: string): Promise<AsyncIterable<Uint8Array>>;
  /** Succeeds also if the backup does not exist. */
  remove(name: string): Promise<void>;
  /** The free space of an existing directory. Bucket targets do not implement this. */
  freeBytes?(): Promise<number>;
}
