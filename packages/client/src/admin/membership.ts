import { checkOptions, DleError } from '@dle/common';
import type { Reply } from '@dle/net';
import {
  addMemberRequest,
  type Envelope,
  finishUpgradeRequest,
  type LeaderHint,
  type NodeStatus,
  type NodeUsage,
  parseChangeResult,
  parseStatus,
  parseTransferResult,
  parseUsage,
  promoteMemberRequest,
  removeMemberRequest,
  replaceMemberRequest,
  statusRequest,
  transferRequest,
  usageRequest,
} from '@dle/protocol';
import { CALL_OPTIONS, type CallOptions } from '../base/client-options.js';
import type { Calls, Request } from '../transport/calls.js';
import { routeToAny } from '../transport/route.js';

/** Shows and changes the members and the leader of the cluster. See the methods of `Client`. */
export class Membership {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  async add(id: number, address: string, options?: CallOptions): Promise<{ index: number }> {
    return this.#change('addition of a member', addMemberRequest(id, address), options);
  }

  async promote(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#change('promotion of a member', promoteMemberRequest(id), options);
  }

  async remove(id: number, options?: CallOptions): Promise<{ index: number }> {
    return this.#change('removal of a member', removeMemberRequest(id), options);
  }

  async replace(
    id: number,
    by: number,
    address: string,
    options?: CallOptions,
  ): Promise<{ index: number }> {
    if (by === id) {
      const message = `node ${id} cannot replace itself: give the new node another id`;
      throw new DleError('DLE_INVALID_ARGUMENT', message);
    }
    await this.add(by, address, options);
    return this.#change('replacement of a member', replaceMemberRequest(id, by), options);
  }

  async finishUpgrade(options?: CallOptions): Promise<{ index: number }> {
    return this.#change('end of the upgrade', finishUpgradeRequest(), options);
  }

  async transfer(target?: number, options?: CallOptions): Promise<{ node: number }> {
    const envelope = transferRequest(target);
    const { node } = await this.#ask('transfer', envelope, parseTransferResult, options);
    return { node };
  }

  async status(endpoint?: string, options?: CallOptions): Promise<NodeStatus> {
    return this.#askNode('status', statusRequest(), parseStatus, endpoint, options);
  }

  async usage(endpoint?: string, options?: CallOptions): Promise<NodeUsage> {
    return this.#askNode('usage', usageRequest(), parseUsage, endpoint, options);
  }

  #askNode<Result>(
    name: string,
    envelope: Envelope,
    read: (control: unknown) => Result,
    endpoint: string | undefined,
    options: CallOptions | undefined,
  ): Promise<Result> {
    checkOptions(options, CALL_OPTIONS, name);
    const { pool } = this.#calls.components;
    const parse = ({ control }: Reply): Result => read(control);
    const request = { name, envelope, idempotent: true, anyNode: true, parse };
    if (endpoint === undefined) return this.#calls.perform(request, options);
    const { connection, release } = pool.acquire(endpoint, true);
    const route = routeToAny(connection);
    return this.#calls.perform({ ...request, route }, options).finally(release);
  }

  async #change(
    name: string,
    envelope: Envelope,
    options: CallOptions | undefined,
  ): Promise<{ index: number }> {
    const { index } = await this.#ask(name, envelope, parseChangeResult, options);
    return { index };
  }

  #ask<Result extends LeaderHint>(
    name: string,
    envelope: Envelope,
    read: (control: unknown) => Result,
    options: CallOptions | undefined,
  ): Promise<Result> {
    checkOptions(options, CALL_OPTIONS, name);
    const parse: Request<Result>['parse'] = ({ control }, connection) => {
      const result = read(control);
      this.#calls.components.pool.followLeader(connection, result.leader);
      return result;
    };
    return this.#calls.perform({ name, envelope, idempotent: false, parse }, options);
  }
}
