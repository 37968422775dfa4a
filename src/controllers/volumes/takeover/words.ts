/**
 * Event messages about the volumes of a node that is unresponsive or whose volume lease was revoked: what the cluster
 * is waiting for, and until when. Pure.
 */

const maxNamed = 3;

export function becauseLost(node: string, volumes: readonly string[], atMs: number): string {
  return `Node ${node} is not responding: its pods with ${named(volumes)} will be replaced at ${timeOfDay(atMs)}, when its volume lease expires.`;
}

export function becauseRevoked(node: string, volumes: readonly string[], atMs: number): string {
  return `The volume lease of node ${node} was revoked: its pods with ${named(volumes)} will be replaced at ${timeOfDay(atMs)}, when the lease expires.`;
}

export function becauseStaying(node: string, volumes: readonly string[]): string {
  const ends = 'at least until the node responds, is deleted, or gets the taint node.kubernetes.io/out-of-service';
  return `Node ${node} is not responding: ${named(volumes)} ${new Set(volumes).size === 1 ? 'stays' : 'stay'} there ${ends}.`;
}

function named(volumes: readonly string[]): string {
  const distinct = [...new Set(volumes)];
  const more = distinct.length - maxNamed;
  const names = distinct.slice(0, maxNamed).join(', ');
  return `volume${distinct.length === 1 ? '' : 's'} ${names}${more > 0 ? ` and ${more} more` : ''}`;
}

function timeOfDay(atMs: number): string {
  return `${new Date(atMs).toISOString().slice(11, 19)} UTC`;
}
