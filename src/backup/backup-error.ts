/** The reasons why a backup cannot be created, found or used. The error's message says what to do. */
export type BackupErrorCode =
  /** The file is truncated, modified or not a backup. */
  | 'damaged'
  | 'not-found'
  /** The backup target refuses the request, does not respond, or cannot be read or written. */
  | 'unavailable'
  | 'invalid';

export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly code: BackupErrorCode;

  constructor(code: BackupErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
