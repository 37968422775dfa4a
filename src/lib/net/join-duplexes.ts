/** Pipes two byte streams into each other, with backpressure, until both are closed. */
import type { Duplex } from 'node:stream';

/** After one side closes, how long the other may take to read the remaining data and close. */
const lingerMs = 5_000;

/**
 * Resolves when both streams are closed; closing either one closes the other. A half-close is forwarded and leaves the
 * other direction open. Data that arrived before an end or close is still delivered. An error closes its stream.
 */
export async function joinDuplexes(left: Duplex, right: Duplex): Promise<void> {
  await Promise.all([carry(left, right), carry(right, left)]);
}

function carry(from: Duplex, to: Duplex): Promise<void> {
  return new Promise((resolve) => {
    const finish = () => {
      leave(to);
      resolve();
    };
    from.on('error', () => from.destroy());
    if (from.destroyed) {
      finish();
      return;
    }
    from.pipe(to);
    from.once('close', finish);
  });
}

/**
 * Closes a stream gracefully. Destroying a socket at once would discard unsent data. With unread input, the kernel
 * would also reset the connection, and the peer would discard what it has not read yet.
 */
function leave(side: Duplex): void {
  if (side.destroyed) return;
  const timer = setTimeout(() => side.destroy(), lingerMs);
  side.once('close', () => clearTimeout(timer));
  side.unpipe();
  side.resume();
  side.once('end', () => side.end(() => side.destroy()));
  side.end();
}
