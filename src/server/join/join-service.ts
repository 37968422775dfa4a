/**
 * Serves joining, leaving and the management of join tokens under `/trimast/` on the API port, so that a new host needs
 * only that address. A joining host has no certificate yet, so it authenticates with a token in the request body.
 */

import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { Revocations } from '../../apiserver/authentication/revocations.ts';
import type { Exchange } from '../../apiserver/http/exchange.ts';
import { readBody } from '../../apiserver/http/read-body.ts';
import { identities } from '../../apiserver/types.ts';
import type { ApiClient } from '../../client/types.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { allPodCidrs } from '../../network/range.ts';
import { agentCertificate } from '../../pki/identities.ts';
import { hasKey } from '../../pki/new-key.ts';
import type { Store } from '../../store/types.ts';
import { ExternalAddresses } from '../certificates/external-addresses.ts';
import { lifeDays } from '../certificates/life-days.ts';
import { reservedProblem } from '../certificates/reserved-names.ts';
import { SigningAuthority } from '../certificates/signing-authority.ts';
import type { MemberDirectory } from '../cluster/member-directory.ts';
import type { MemberRegistry } from '../cluster/member-registry.ts';
import type { MasterConfig } from '../config.ts';
import { dnsService } from '../dns-service.ts';
import { splitAddress } from '../load-config.ts';
import { type EmptyNodeOptions, emptyNode } from './empty-node.ts';
import { authorityHash, joinRoles } from './join-token.ts';
import { type ExternalClaim, externalClaimProblem } from './judge-external-address.ts';
import { addressProblem, nameProblem, workerProblem } from './judge-machine.ts';
import { masterMember } from './machine-ports.ts';
import { nextMemberId } from './member-ids.ts';
import { answers, isMachinePort, portProblem } from './reach.ts';
import { sharedConfiguration, withHostNeeds } from './shared-configuration.ts';
import { TokenRegistry } from './token-registry.ts';
import {
  type Introduction,
  keyPurpose,
  type LeaveRequest,
  type MasterAnswer,
  type MasterRequest,
  type PresharedOrder,
  type ReachAnswer,
  type ReachRequest,
  type TokenOrder,
  type WorkerAnswer,
  type WorkerRequest,
} from './types.ts';

export const joinPrefix = '/trimast/';
const maxMoreAddresses = 8;

export interface JoinServiceOptions {
  /**
   * The content of the configuration file, whose shared part is passed to a new master. Without `signing` (the CA key),
   * no host can join through this master.
   */
  readonly config: MasterConfig;
  /** Returns the configuration with the cluster settings applied. Defaults to `config`. */
  readonly current?: () => MasterConfig;
  readonly store: Store;
  readonly directory: Pick<MemberDirectory, 'list'>;
  readonly registry: Pick<MemberRegistry, 'save'>;
  /**
   * @throws Error with the reason if the member cannot be removed, for example because the cluster could not work
   * without it
   */
  readonly removeMember: (id: number) => Promise<void>;
  /** A client with this master's own identity. */
  readonly client: ApiClient;
  readonly evict: EmptyNodeOptions['evict'];
  /** If absent, the certificate of a node that leaves is not revoked. */
  readonly revocations?: Pick<Revocations, 'revoke' | 'nextIssueMs'> | undefined;
  readonly clock: Pick<Clock, 'nowMs'>;
  readonly logger: Logger;
}

export type JoinService = (exchange: Exchange) => Promise<void>;

export function createJoinService(options: JoinServiceOptions): JoinService {
  const service = new Joining(options);
  return async (exchange) => {
    const answer = await service.answer(exchange);
    // The response may contain the CA key, so it must not reach the audit log.
    exchange.audit = undefined;
    await exchange.sendJson(200, answer);
  };
}

class Joining {
  readonly #options: JoinServiceOptions;
  readonly #tokens: TokenRegistry;
  readonly #externalAddresses: ExternalAddresses;
  readonly #authority: SigningAuthority | undefined;

  constructor(options: JoinServiceOptions) {
    this.#options = options;
    this.#tokens = new TokenRegistry(options.store, options.clock);
    this.#externalAddresses = new ExternalAddresses(options.store);
    this.#authority = options.config.signing && new SigningAuthority(options.config.signing);
  }

  async answer(exchange: Exchange): Promise<object> {
    const { pathname } = exchange.url;
    const route = `${exchange.request.method} ${pathname}`;
    const body = async <T>() => (await readJson(exchange)) as T;
    switch (route) {
      case 'GET /trimast/join':
        return this.#introduction(exchange.url.searchParams.get('token'));
      case 'POST /trimast/join/reach':
        return this.#reach(await body<ReachRequest>());
      case 'POST /trimast/join/worker':
        return this.#worker(exchange, await body<WorkerRequest>());
      case 'POST /trimast/join/master':
        return this.#master(await body<MasterRequest>());
      case 'POST /trimast/leave':
        return this.#leave(exchange, await body<LeaveRequest>());
      case 'GET /trimast/tokens':
        requireAdministrator(exchange);
        return { tokens: (await this.#tokens.list()).map(({ secretHash: _, proof: _proof, ...token }) => token) };
      case 'POST /trimast/tokens':
        requireAdministrator(exchange);
        return this.#order(await body<TokenOrder>());
      case 'POST /trimast/tokens/preshared':
        requireAdministrator(exchange);
        return this.#register(await body<PresharedOrder>());
      default: {
        const [, id] = /^DELETE \/trimast\/tokens\/([a-z2-7]+)$/.exec(route) ?? [];
        if (id === undefined)
          throw new ApiError('NotFound', `this master does not support this request to ${pathname}`);
        requireAdministrator(exchange);
        await this.#tokens.revoke(id);
        return {};
      }
    }
  }

  #introduction(tokenId: string | null): Introduction {
    return {
      nowMs: this.#options.clock.nowMs(),
      authorities: this.#authorities(),
      ...(tokenId !== null && { tokenProof: this.#tokens.proofOf(tokenId) ?? null }),
    };
  }

  #authorities(): string {
    return readFileSync(this.#options.config.tls.caFile, 'utf8');
  }

  #signing(): SigningAuthority {
    if (this.#authority) return this.#authority;
    throw new ApiError(
      'ServiceUnavailable',
      'this master has no CA key ("signing" in master.json), so hosts cannot join through it',
    );
  }

  async #order({ role, lifeMs }: TokenOrder): Promise<object> {
    if (!joinRoles.includes(role))
      throw new ApiError('BadRequest', `"${role}" is not a valid role: use ${joinRoles.join(' or ')}`);
    const hash = authorityHash(this.#signing().certificate);
    const { token, record } = await this.#tokens.create(role, lifeMs, hash);
    this.#options.logger.info({ token: record.id, role, endsMs: record.endsMs }, 'a join token was created');
    return { token, id: record.id, role, createdMs: record.createdMs, endsMs: record.endsMs };
  }

  async #register(order: PresharedOrder): Promise<object> {
    const { id, role, createdMs, endsMs } = await this.#tokens.register(order);
    const isPending = Boolean(order.isPending);
    this.#options.logger.info({ token: id, role, endsMs, isPending }, 'a pre-shared join token was registered');
    return { id, role, createdMs, endsMs };
  }

  async #reach({ token, address, ports, greeting, external }: ReachRequest): Promise<ReachAnswer> {
    const { role } = await this.#tokens.check(token);
    refuse(addressProblem(address));
    if (external)
      await this.#checkExternal({
        name: external.name,
        address,
        externalAddress: external.address,
        isMaster: role === 'master',
      });
    if (!Array.isArray(ports) || !ports.every(isMachinePort) || typeof greeting !== 'string' || greeting.length < 16)
      throw new ApiError(
        'BadRequest',
        "the reachability check needs a list of Trimast's standard ports and a greeting of at least 16 characters",
      );
    const found = await Promise.all(
      [...new Set(ports)].map(async (port) => [port, await portProblem(address, port, greeting)] as const),
    );
    const problems = Object.fromEntries(
      found.filter(([, problem]) => problem !== undefined),
    ) as ReachAnswer['problems'];
    const { members, memberId, network } = this.#options.current?.() ?? this.#options.config;
    const ranges = { podCidr: allPodCidrs(network), serviceCidr: network.serviceCidr };
    return {
      from: splitAddress(members.find(({ id }) => id === memberId)!.apiAddress).host,
      problems,
      ranges,
      encryption: network.encryption,
      ...(external && { acceptsExternal: true }),
    };
  }

  async #checkExternal(claim: ExternalClaim): Promise<void> {
    const { network } = this.#options.current?.() ?? this.#options.config;
    const { items: nodes } = await this.#options.client.list<Node>(resources.nodes);
    const problem = externalClaimProblem(claim, { network, masters: this.#masters(), nodes });
    if (problem !== undefined) throw new ApiError('Conflict', problem);
  }

  #masters() {
    const members = this.#options.directory.list();
    return members.map((member) => ({ ...member, externalAddress: this.#externalAddresses.get(member.name) }));
  }

  async #worker(exchange: Exchange, request: WorkerRequest): Promise<WorkerAnswer> {
    const { config, client, revocations, logger } = this.#options;
    // Accepts either role, because a master token also allows joining as a worker.
    const { id, role } = await this.#tokens.check(request.token);
    const { name, address, moreAddresses, publicKey, proof } = request;
    if (!Array.isArray(moreAddresses) || moreAddresses.length > maxMoreAddresses)
      throw new ApiError('BadRequest', `moreAddresses must be a list of at most ${maxMoreAddresses} addresses`);
    refuse(nameProblem(name) ?? addressProblem(address) ?? moreAddresses.map(addressProblem).find(Boolean));
    // Holders of a master token and administrators may use reserved names, because they could obtain the CA key anyway.
    // This also lets a master become a worker.
    const isTrusted = role === 'master' || exchange.context.user.groups.includes(identities.mastersGroup);
    if (!isTrusted) this.#refuseReserved(name, [address, ...moreAddresses]);
    if (!hasKey(publicKey, keyPurpose(request), Buffer.from(proof, 'base64')))
      throw new ApiError(
        'BadRequest',
        'the host did not prove that it has the private key for the requested certificate',
      );
    const { items } = await client.list<Node>(resources.nodes);
    const source = exchange.request.socket?.remoteAddress?.replace(/^::ffff:/, '') ?? '';
    const problem = workerProblem(request, items, isTrusted ? undefined : source);
    if (problem !== undefined) throw new ApiError('Conflict', problem);
    const authority = await this.#signing().load();
    const { issueForKey } = await import('../../pki/certificate-authority.ts');
    const wanted = { ...agentCertificate(name, [address, ...moreAddresses]), days: lifeDays(config) };
    const issuedMs = (await revocations?.nextIssueMs(wanted.commonName)) ?? Date.now();
    const certificate = await issueForKey(authority, { ...wanted, issuedMs }, publicKey);
    logger.info({ node: name, address, token: id }, 'a machine is joining as a worker');
    return {
      clusterId: config.clusterId,
      authorities: this.#authorities(),
      certificate,
      masters: this.#voters().map(({ grpcAddress }) => grpcAddress),
      apiServers: this.#voters().map(({ apiAddress }) => apiAddress),
      clusterDomain: config.network.clusterDomain,
      clusterDns: dnsService(config.network.serviceCidr).spec!.clusterIPs!,
      tlsPolicy: config.tlsPolicy,
      hardened: config.hardened,
    };
  }

  #refuseReserved(name: string, addresses: readonly string[]): void {
    const { network, apiNames = [], tls } = this.#options.current?.() ?? this.#options.config;
    const certificate = new X509Certificate(readFileSync(tls.certFile));
    const problem = reservedProblem(name, addresses, { network, apiNames, masters: this.#masters(), certificate });
    if (problem !== undefined)
      throw new ApiError(
        'Forbidden',
        `${problem}, so it cannot be claimed with a worker token: use another --name or --address`,
      );
  }

  async #master(request: MasterRequest): Promise<MasterAnswer> {
    const { config, store, directory, registry, removeMember, logger } = this.#options;
    const token = await this.#tokens.check(request.token);
    if (token.role !== 'master')
      throw new ApiError(
        'Forbidden',
        'this token is only for workers: create a master token with "trimast token create --master"',
      );
    const { name, address, externalAddress } = request;
    refuse(nameProblem(name) ?? addressProblem(address));
    if (externalAddress !== undefined) await this.#checkExternal({ name, address, externalAddress, isMaster: true });
    const members = directory.list();
    const namesake = members.find((member) => member.name === name);
    if (namesake && (await this.#isAlive(namesake.raftAddress)))
      throw new ApiError(
        'Conflict',
        `the name "${name}" is taken by a master that responds at ${splitAddress(namesake.raftAddress).host}. Choose another name with --name`,
      );
    const neighbour = members.find(
      (member) => member !== namesake && splitAddress(member.raftAddress).host === address,
    );
    if (neighbour)
      throw new ApiError(
        'Conflict',
        `${address} is the address of master ${neighbour.name}. If that master is permanently gone, remove it first: "trimast member remove ${neighbour.name}"`,
      );
    this.#signing();
    if (namesake)
      await removeMember(namesake.id).catch((error: Error) => {
        throw new ApiError('Conflict', `the unreachable master "${name}" cannot be removed: ${error.message}`);
      });
    const id = await nextMemberId(store, () => directory.list().map((member) => member.id));
    const member = masterMember(id, name, address);
    // Only registers the member. It is added to Raft later, when its process runs and requests to join.
    const unsigned = { publicKey: '', signature: '', sequence: 0 };
    await registry.save({ etcdAddress: '', ...member, ...unsigned }, () => undefined);
    await this.#externalAddresses.set(name, externalAddress);
    logger.info({ master: name, id, address, token: token.id }, 'a machine is joining as a master');
    const others = this.#voters().map(({ learner: _, etcdAddress, ...other }) => ({
      ...other,
      ...(etcdAddress !== '' && { etcdAddress }),
    }));
    const shared = sharedConfiguration(withHostNeeds(config, this.#options.current?.() ?? config));
    return { ...shared, config: { ...shared.config, members: [...others, member] }, member };
  }

  async #isAlive(raftAddress: string): Promise<boolean> {
    const { host, port } = splitAddress(raftAddress);
    return answers(host, port);
  }

  #voters() {
    return this.#options.directory.list().filter(({ learner, grpcAddress }) => !learner && grpcAddress !== '');
  }

  async #leave(exchange: Exchange, request: LeaveRequest): Promise<object> {
    const { user } = exchange.context;
    if (user.name !== identities.nodeUserPrefix + request.node) requireAdministrator(exchange);
    refuse(nameProblem(request.node));
    const { client, evict, revocations } = this.#options;
    const force = request.force === true;
    const waitsForVolumes = typeof request.waitsForVolumes === 'boolean' ? request.waitsForVolumes : undefined;
    const answer = await emptyNode({ client, evict }, { node: request.node, force, waitsForVolumes });
    const name = identities.nodeUserPrefix + request.node;
    if (answer.done) await revocations?.revoke(name, user.name === name ? user.credential?.issuedMs : undefined);
    return answer;
  }
}

async function readJson(exchange: Exchange): Promise<unknown> {
  const bytes = await readBody(exchange.request);
  try {
    const value: unknown = JSON.parse(bytes.toString('utf8'));
    if (value !== null && typeof value === 'object') return value;
  } catch {
    // Invalid JSON is reported below.
  }
  throw new ApiError('BadRequest', 'the body is not a JSON object');
}

function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new ApiError('BadRequest', problem);
}

function requireAdministrator({ context: { user } }: Exchange): void {
  if (user.groups.includes(identities.mastersGroup)) return;
  throw new ApiError(
    'Forbidden',
    `"${user.name}" is not an administrator: membership in the group ${identities.mastersGroup} is required`,
  );
}
