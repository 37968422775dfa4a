/** Explains the code and subcode of a router's NOTIFICATION (RFC 4271, 4486, 6608). Pure. */

const codes: Readonly<Record<number, string>> = {
  1: 'message header error',
  2: 'OPEN message error',
  3: 'UPDATE message error',
  4: 'hold timer expired: it received nothing from this node in time',
  5: 'finite state machine error',
  6: 'cease',
};

const details: Readonly<Record<string, string>> = {
  '2/1': 'it does not support BGP version 4',
  '2/2':
    'it expects another autonomous system number for this node: compare network.bgp.asn with the router configuration',
  '2/3': 'it does not accept the BGP identifier of this node',
  '2/6': 'it does not accept the hold time: change holdSeconds in network.bgp.peers',
  '2/7': 'it does not support a capability of this node',
  '6/1': 'this node has exceeded the prefix limit of the router',
  '6/2': 'an administrator has shut the session down',
  '6/3': 'this node is no longer configured as its peer',
  '6/4': 'an administrator has reset the session',
  '6/5': 'it rejects connections from this node: configure the node as its peer',
  '6/6': 'its configuration has changed',
  '6/7': 'it has another connection to this node',
  '6/8': 'it is out of resources',
};

export function explainNotification({ code, subcode, text }: { code: number; subcode: number; text: string }): string {
  const detail = details[`${code}/${subcode}`];
  const what = detail ?? codes[code] ?? 'unknown error code';
  return `${what} (${code}/${subcode})${text === '' ? '' : `, "${text}"`}`;
}
