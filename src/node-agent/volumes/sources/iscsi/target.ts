/** Normalizes the iSCSI target of an inline volume or a PersistentVolume. Pure. */
import { createHash } from 'node:crypto';
import type { ISCSIPersistentVolumeSource, ISCSIVolumeSource } from '../../../../api/generated/types/core-v1.ts';
import type { Texts } from '../../volume-secret.ts';

export interface Target {
  readonly name: string;
  readonly lun: number;
  /** The HOST:PORT addresses of the target. Any of them may be used. */
  readonly portals: readonly string[];
  /** The open-iscsi interface, which determines the transport and the initiator name. */
  readonly interface: string;
  /** Set if the volume has its own initiator name. The interface is then created as a copy of `like`. */
  readonly initiator?: { readonly name: string; readonly like: string };
  /** The open-iscsi authentication settings for the login. Empty unless the volume sets `chapAuthSession`. */
  readonly credentials: Texts;
}

const DEFAULT_PORT = 3260;
const DEFAULT_INTERFACE = 'default';
const OWN_INTERFACE = 'trimast-';
const USER = 'node.session.auth.username';
const PASSWORD = 'node.session.auth.password';
/** The keys for mutual CHAP, with which the target authenticates to the node. */
const MUTUAL = ['node.session.auth.username_in', 'node.session.auth.password_in'];

/** open-iscsi creates files with these names as root, so they must not allow path traversal. */
const NODE_NAME = /^(iqn|eui|naa)\.[\w.:-]+$/i;
const INTERFACE = /^\w[\w.:-]*$/;
const PORTAL = /^(\[[\da-f:.]+(%\w+)?\]|\w[\w.-]*):\d+$/i;

/** @throws Error when the volume or its Secret has an invalid value, or the Secret lacks a required key */
export function targetOf(iscsi: ISCSIVolumeSource | ISCSIPersistentVolumeSource, secret: Texts): Target {
  const { iqn, lun, targetPortal, portals = [], initiatorName } = iscsi;
  const iscsiInterface = iscsi.iscsiInterface || DEFAULT_INTERFACE;
  const all = [...new Set([targetPortal, ...portals].map(portalOf))];
  check('iqn', iqn, NODE_NAME);
  if (initiatorName) check('initiatorName', initiatorName, NODE_NAME);
  check('iscsiInterface', iscsiInterface, INTERFACE);
  for (const portal of all) check('targetPortal', portal, PORTAL);
  const common = { name: iqn, lun, portals: all, credentials: iscsi.chapAuthSession ? credentialsIn(secret) : {} };
  if (!initiatorName) return { ...common, interface: iscsiInterface };
  const id = createHash('sha256').update(`${iscsiInterface} ${initiatorName}`).digest('hex').slice(0, 12);
  const initiator = { name: initiatorName, like: iscsiInterface };
  return { ...common, interface: `${OWN_INTERFACE}${id}`, initiator };
}

/** Whether {@link targetOf} generated this interface name. Such an interface is removed after its last use. */
export function isOwnInterface(name: string): boolean {
  return name.startsWith(OWN_INTERFACE);
}

/** Returns the portal with its port, and with brackets around an IPv6 address. */
export function portalOf(text: string): string {
  const isBareIpv6 = text.split(':').length > 2 && !text.startsWith('[');
  if (isBareIpv6) return `[${text}]:${DEFAULT_PORT}`;
  return /:\d+$/.test(text) ? text : `${text}:${DEFAULT_PORT}`;
}

function check(field: string, value: string, rule: RegExp): void {
  if (!rule.test(value)) throw new Error(`the volume's iscsi.${field} has the invalid value "${value}"`);
}

function credentialsIn(secret: Texts): Texts {
  const found: Record<string, string> = { 'node.session.auth.authmethod': 'CHAP' };
  for (const key of [USER, PASSWORD, ...MUTUAL]) {
    // Secrets created from files often end with an unintended line feed.
    const value = secret[key]?.replace(/\r?\n$/, '');
    if (!value && !MUTUAL.includes(key))
      throw new Error(`chapAuthSession needs a secret (secretRef) with the key "${key}"`);
    if (value && /\p{Cc}/u.test(value))
      throw new Error(
        `the value of "${key}" in the volume's secret has more than one line, or contains a control character`,
      );
    if (value) found[key] = value;
  }
  return found;
}
