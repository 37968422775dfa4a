/** The messages of `trimast config`, and the record that holds a cluster's settings. */

export const settingsPath = '/trimast/settings';
/** Between masters. */
export const localPath = `${settingsPath}/local`;
export const checkPath = `${settingsPath}/check`;

/** By dotted key. `null` turns off what a master's file turns on. */
export type SettingValues = Readonly<Record<string, unknown>>;

export interface SettingsRecord {
  /** `backup.s3.credentials` holds the name of a Secret, never the credentials. */
  readonly values: SettingValues;
  /** Former API names and virtual addresses, which masters remove from their certificates. */
  readonly retiredNames: readonly string[];
}

export interface ChangeRequest {
  /** Values as the user typed them. The master parses them, so an older CLI can set newer keys. */
  readonly set?: Readonly<Record<string, string>>;
  readonly unset?: readonly string[];
  readonly dryRun?: boolean;
  /** Accepts that published addresses change. */
  readonly force?: boolean;
}

export interface ChangeAnswer {
  /** Of the record after the change. */
  readonly revision: number;
  readonly changed: readonly string[];
  /** Masters that did not answer, and so did not check the change. */
  readonly unchecked: readonly string[];
}

export interface CheckRequest {
  readonly values: SettingValues;
  readonly changed: readonly string[];
  /** New S3 credentials, which are not stored yet. */
  readonly credentials?: string | undefined;
}

export interface LocalState {
  /** Of the record that this master uses; 0 without one. */
  readonly revision: number;
  /** What its file says, as text by key. */
  readonly file: Readonly<Record<string, string>>;
  /** Work in progress, such as a new certificate. */
  readonly pending: readonly string[];
  readonly problems: readonly string[];
}

export interface MasterSettings {
  readonly name: string;
  /** Absent: `absence` says why. */
  readonly state?: LocalState;
  readonly absence?: 'unreachable' | 'too-old';
}

export interface SettingDescription {
  readonly key: string;
  readonly meaning: string;
  /** As text. Absent: the cluster stores none. */
  readonly stored?: string | undefined;
}

export interface SettingsAnswer {
  readonly revision: number;
  readonly settings: readonly SettingDescription[];
  readonly masters: readonly MasterSettings[];
}
