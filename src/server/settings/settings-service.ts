/**
 * Reads and changes the cluster's settings. A change is parsed, checked against the cluster and by every reachable
 * master, and then stored in one transaction that fails if the settings were changed concurrently.
 */
import { randomBytes } from 'node:crypto';
import type { Node, Secret, Service } from '../../api/generated/types/core-v1.ts';
import type { ServiceCIDR } from '../../api/generated/types/networking-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { finalizeAdvice } from '../../api/upgrade-trial.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ObjectStore } from '../../store/types.ts';
import { readTrial } from '../cluster-version/read-trial.ts';
import { levelOfSetting } from '../cluster-version/setting-levels.ts';
import type { MasterMember } from '../config.ts';
import { splitAddress } from '../load-config.ts';
import { serviceCidrs } from '../service-ranges.ts';
import { conflicts, disruptions } from './check-cluster.ts';
import { checkMaster } from './check-master.ts';
import { credentialsKey, formatSetting, meaningOf, secretNamespace, settingKeys } from './keys.ts';
import type { LiveSettings } from './live-settings.ts';
import { describeConfig, overlay } from './overlay.ts';
import { type PlannedChange, planChange } from './plan-change.ts';
import { credentialsField, encodeRecord, settingsKey } from './record.ts';
import {
  type ChangeAnswer,
  type ChangeRequest,
  type CheckRequest,
  checkPath,
  type LocalState,
  localPath,
  type MasterSettings,
  type SettingsAnswer,
  type SettingsRecord,
} from './types.ts';

export type Peer = Pick<MasterMember, 'id' | 'name' | 'apiAddress'>;
export type Absence = NonNullable<MasterSettings['absence']>;

export interface SettingsServiceOptions {
  readonly settings: LiveSettings;
  readonly store: Pick<ObjectStore, 'transact'>;
  readonly client: ApiClient;
  /** Returns all masters, including this one. */
  masters(): readonly Peer[];
  /** Sends a request to a master: a POST if there is a body, otherwise a GET. */
  ask<T extends object>(master: Peer, path: string, body?: object): Promise<T | Absence>;
  /**
   * Whether the cluster's feature level is high enough for cluster settings. If so, no master can run a version that
   * ignores them.
   */
  isSupported(): boolean;
  /** Returns the work that this master still has to do to apply its current settings. */
  pending(): readonly string[];
  readonly logger: Logger;
}

export class SettingsService {
  readonly #options: SettingsServiceOptions;

  constructor(options: SettingsServiceOptions) {
    this.#options = options;
  }

  local(): LocalState {
    const { settings, pending } = this.#options;
    const { revision, base, problems } = settings;
    return { revision, file: describeConfig(base), pending: pending(), problems };
  }

  async check(request: CheckRequest): Promise<{ problems: string[] }> {
    const { settings } = this.#options;
    return { problems: await checkMaster(settings.base, settings.current, request) };
  }

  async describe(): Promise<SettingsAnswer> {
    const { settings } = this.#options;
    await settings.sync();
    const { revision, record } = settings;
    const answers = await this.#askAll(async () => this.local(), localPath);
    return {
      revision,
      settings: [...new Set([...settingKeys, ...Object.keys(record.values)])].map((key) => ({
        key,
        meaning: meaningOf(key),
        stored: key in record.values ? formatSetting(key, record.values[key]) : undefined,
      })),
      masters: answers.map(({ name, answer }) =>
        typeof answer === 'string' ? { name, absence: answer } : { name, state: answer },
      ),
    };
  }

  /**
   * Validates and stores a change. `onPlanned` gets a description without credentials, for the audit log.
   * @throws ApiError if the change is rejected
   */
  async change(request: ChangeRequest, user: string, onPlanned: (text: string) => void): Promise<ChangeAnswer> {
    const { settings, logger } = this.#options;
    await settings.sync();
    const { base, record: before, revision } = settings;
    let plan: PlannedChange;
    try {
      plan = planChange(base, before, request, `trimast-backup-${randomBytes(5).toString('hex')}`);
    } catch (error) {
      throw new ApiError('BadRequest', (error as Error).message);
    }
    const { changed, record } = plan;
    if (changed.length === 0) return { revision, changed, unchecked: [] };
    const told = changed.map((key) =>
      key in record.values ? `${key}=${formatSetting(key, record.values[key])}` : `unset ${key}`,
    );
    onPlanned(`${request.dryRun ? 'dry run: ' : ''}${told.join('; ')}`);
    await this.#checkTrial(changed.filter((key) => key in record.values));
    await this.#checkCluster(record, request.force === true);
    const unchecked = await this.#checkMasters(plan);
    if (request.dryRun) return { revision, changed, unchecked };
    const stored = await this.#store(plan, before, revision);
    logger.info({ by: user, changes: told, revision: stored }, 'the settings of the cluster were changed');
    return { revision: stored, changed, unchecked };
  }

  /** Refuses to store settings that the version from before a trial upgrade does not know. */
  async #checkTrial(keys: readonly string[]): Promise<void> {
    const trial = await readTrial(this.#options.client);
    const held = keys.filter((key) => trial && trial.fromLevel < levelOfSetting(key));
    refuse(
      held.map((key) => `${key} is held back during a trial upgrade, because the earlier version does not know it`),
      `First ${finalizeAdvice}`,
    );
  }

  async #checkCluster({ values }: SettingsRecord, force: boolean): Promise<void> {
    const { settings, client, masters } = this.#options;
    const [nodes, services, serviceRanges] = await Promise.all([
      client.list<Node>(resources.nodes),
      client.list<Service>(resources.services),
      client.list<ServiceCIDR>(serviceCidrs),
    ]);
    const facts = {
      current: settings.current,
      next: overlay(settings.base, values).config,
      masters: masters().flatMap(({ name, apiAddress }) =>
        apiAddress ? [{ name, host: splitAddress(apiAddress).host }] : [],
      ),
      nodes: nodes.items,
      services: services.items,
      serviceRanges: serviceRanges.items.flatMap(({ spec }) => spec?.cidrs ?? []),
    };
    refuse(conflicts(facts));
    if (!force) refuse(disruptions(facts), 'Add --force to make the change anyway');
  }

  /**
   * Has every master check the change, and returns the names of those that could not be reached.
   * @throws ApiError if a master reports a problem, or not all are known to support cluster settings
   */
  async #checkMasters({ record: { values }, changed, credentials }: PlannedChange): Promise<string[]> {
    const request: CheckRequest = { values, changed, credentials };
    const answers = await this.#askAll(() => this.check(request), checkPath, request);
    const namesWith = (absence: Absence) => answers.filter(({ answer }) => answer === absence).map(({ name }) => name);
    const unchecked = namesWith('unreachable');
    refuse(
      namesWith('too-old').map((name) => `${name} runs a version without cluster settings`),
      'Upgrade all masters first',
    );
    if (!this.#options.isSupported()) {
      const advice = unchecked.length > 0 ? `Start or remove ${unchecked.join(', ')}` : 'Try again in a few seconds';
      refuse(['not every master has confirmed that it supports cluster settings'], advice);
    }
    const byProblem = new Map<string, string[]>();
    for (const { name, answer } of answers)
      for (const problem of typeof answer === 'string' ? [] : answer.problems)
        byProblem.set(problem, [...(byProblem.get(problem) ?? []), name]);
    refuse([...byProblem].map(([problem, names]) => `${names.join(', ')}: ${problem}`));
    return unchecked;
  }

  /** Credentials go into a new Secret first, so that they change together with the record that names it. */
  async #store({ record, credentials }: PlannedChange, before: SettingsRecord, revision: number): Promise<number> {
    const { store, client } = this.#options;
    const [old, name] = [before, record].map(({ values }) => values[credentialsKey] as string | undefined);
    if (credentials !== undefined)
      await client.create<Secret>(resources.secrets, {
        ...{ apiVersion: 'v1', kind: 'Secret', metadata: { namespace: secretNamespace, name }, immutable: true },
        data: { [credentialsField]: Buffer.from(credentials).toString('base64') },
      });
    const result = await store.transact({
      compare: [{ key: settingsKey, target: 'modRevision', operator: '=', operand: revision }],
      success: [{ type: 'put', key: settingsKey, value: encodeRecord(record) }],
    });
    if (old !== name) await this.#deleteSecret(result.succeeded ? old : name);
    if (!result.succeeded)
      throw new ApiError(
        'Conflict',
        'another client changed the settings at the same time: check the current settings and try again',
      );
    return result.revision;
  }

  async #deleteSecret(name: string | undefined): Promise<void> {
    const { client, logger } = this.#options;
    if (name === undefined) return;
    await client.delete(resources.secrets, { namespace: secretNamespace, name }).catch((error: unknown) => {
      if (!isReason(error, 'NotFound')) logger.warn({ name, err: error }, 'an unused Secret could not be deleted');
    });
  }

  #askAll<T extends object>(own: () => Promise<T>, path: string, body?: object) {
    const { masters, ask, settings } = this.#options;
    return Promise.all(
      masters().map(async (master) => ({
        name: master.name,
        answer: master.id === settings.base.memberId ? await own() : await ask<T>(master, path, body),
      })),
    );
  }
}

function refuse(problems: readonly string[], advice?: string): void {
  if (problems.length === 0) return;
  throw new ApiError(
    'BadRequest',
    `the settings were not changed: ${problems.join('; ')}${advice ? `. ${advice}` : ''}`,
  );
}
