/** The input is not valid MessagePack, or exceeds a limit. */
export class MsgpackError extends Error {
  override readonly name = 'MsgpackError';
}
