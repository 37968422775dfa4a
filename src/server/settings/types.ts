/** The request and response types of `trimast config`, and the record that holds a cluster's settings. */

export const settingsPath = '/trimast/settings';
/** These two routes are used only between masters. */
export const localPath = `${settingsPath}/local`;
export const checkPath = `${settingsPath}/check`;

/** Values by dotted key. `null` turns off a feature that a master's file turns on. */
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
  /** Accepts a change that takes published addresses away. */
  readonly force?: boolean;
}

export interface ChangeAnswer {
  /** The revision of the record after the change, or its current revision if nothing was stored. */
  readonly revision: number;
  readonly changed: readonly string[];
  /** Masters whose check request failed or timed out. */
  readonly unchecked: readonly string[];
}

export interface CheckRequest {
  readonly values: SettingValues;
  readonly changed: readonly string[];
  /** New S3 credentials, which are not stored yet. */
  readonly credentials?: string | undefined;
}

export interface LocalState {
  /** The revision of the record that this master uses, or 0 if there is none. */
  readonly revision: number;
  /** The values in this master's configuration file, as text by key. */
  readonly file: Readonly<Record<string, string>>;
  /** Work in progress, such as a new certificate. */
  readonly pending: readonly string[];
  readonly problems: readonly string[];
}

export interface MasterSettings {
  readonly name: string;
  /** If this is absent, `absence` says why. */
  readonly state?: LocalState;
  readonly absence?: 'unreachable' | 'too-old';
}

export interface SettingDescription {
  readonly key: string;
  readonly meaning: string;
  /** The stored value as text. Absent if the cluster stores none. */
  readonly stored?: string | undefined;
}

export interface SettingsAnswer {
  readonly revision: number;
  readonly settings: readonly SettingDescription[];
  readonly masters: readonly MasterSettings[];
}
