export { cleanPath } from './clean-path.ts';
export { connectStream, type StreamOptions } from './connect-stream.ts';
export type { Destination, Reach, Route } from './dial.ts';
export { splitHostPort } from './host-port.ts';
export { bodyOf, OutgoingClient, type OutgoingOptions, type OutgoingRequest } from './outgoing-client.ts';
export { retrying } from './retrying.ts';
export { type ClientIdentity, type Trust, trustContext } from './trust.ts';
