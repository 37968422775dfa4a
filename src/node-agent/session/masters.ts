/** The channels to all masters, in the order in which this node tries them. Follows changes of the master list. */
import type * as grpc from '@grpc/grpc-js';
import type { Clock } from '../../lib/clock.ts';
import { type DispatcherClient, MasterChannel } from './master-channel.ts';
import { MasterList } from './master-list.ts';

export { masterOrder } from './master-list.ts';

export class Masters {
  readonly #channels = new Map<string, MasterChannel>();
  readonly #makeChannel: (address: string) => MasterChannel;
  readonly #order: () => string[];
  readonly #forgetList: () => void;
  #addresses: readonly string[] = [];
  #onChange = () => {};

  constructor(
    masters: readonly string[] | MasterList,
    nodeName: string,
    credentials: grpc.ChannelCredentials,
    clock: Clock,
  ) {
    const list = MasterList.of(masters);
    this.#makeChannel = (address) => new MasterChannel(address, credentials, clock);
    this.#order = () => list.orderFor(nodeName);
    this.#follow();
    this.#forgetList = list.onChange(() => {
      this.#follow();
      this.#onChange();
    });
  }

  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /**
   * Sets the single listener that is called after the master list has changed. Connections to removed masters are
   * closed by then.
   */
  onChange(listener: () => void): void {
    this.#onChange = listener;
  }

  /** See {@link MasterChannel.connect}. */
  async connect(address: string): Promise<DispatcherClient> {
    const channel = this.#channels.get(address);
    if (!channel) throw new Error(`${address} is no longer in the list of masters`);
    return channel.connect();
  }

  /** See {@link MasterChannel.replace}. */
  async replace(address: string, isSilent: () => boolean): Promise<boolean> {
    return (await this.#channels.get(address)?.replace(isSilent)) ?? false;
  }

  /** See {@link MasterChannel.distrust}. */
  distrust(address: string, client: DispatcherClient): void {
    this.#channels.get(address)?.distrust(client);
  }

  close(): void {
    this.#forgetList();
    for (const channel of this.#channels.values()) channel.close();
  }

  #follow(): void {
    const addresses = this.#order();
    this.#addresses = addresses;
    for (const [address, channel] of this.#channels) {
      if (addresses.includes(address)) continue;
      this.#channels.delete(address);
      channel.close();
    }
    for (const address of addresses)
      if (!this.#channels.has(address)) this.#channels.set(address, this.#makeChannel(address));
  }
}
