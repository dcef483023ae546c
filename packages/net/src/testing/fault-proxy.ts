import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import { type Clock, checkOptions, type OptionNames } from '@dle/common';
import { withDefaults } from '@dle/common/internal';
import { formatAddress, parseAddress } from '../sockets/address.js';
import { FAULT_RULES, type FaultRules, OneWay } from './one-way.js';
import { reset } from './reset.js';

export interface FaultProxyOptions {
  /** The address to forward to, as `host:port`. */
  readonly target: string;
  /** The address to listen on. Default `127.0.0.1`. */
  readonly host?: string | undefined;
  /** The port to listen on. Default 0, which selects a free port. */
  readonly port?: number | undefined;
  /**
   * Identifies the caller from all bytes received so far. Returns undefined if it needs more bytes.
   * With it, each caller can have its own rules. A connection is forwarded only after its caller is
   * known.
   */
  readonly callerOf?: (bytes: Uint8Array) => string | undefined;
}

/** Undefined stands for all callers without rules of their own. */
type Caller = string | undefined;

interface Link {
  readonly caller: Caller;
  readonly sockets: readonly Socket[];
  readonly toTarget: OneWay;
  readonly fromTarget: OneWay;
}

const OPTIONS: OptionNames<FaultProxyOptions> = {
  target: true,
  host: true,
  port: true,
  callerOf: true,
};

const DEFAULTS = { host: '127.0.0.1', port: 0 };

/**
 * A TCP proxy for tests that delays, drops, holds and cuts connections. Each direction has its own
 * rules. Rules for one `caller` replace the general rules.
 */
export class FaultProxy {
  readonly #clock: Clock;
  readonly #options: FaultProxyOptions & typeof DEFAULTS;
  readonly #server: Server;
  readonly #links = new Set<Link>();
  /** Connections whose caller is not known yet. */
  readonly #arriving = new Set<Socket>();
  readonly #toTarget = new Map<Caller, FaultRules>();
  readonly #fromTarget = new Map<Caller, FaultRules>();
  readonly #refusing = new Map<Caller, boolean>();

  constructor(components: { readonly clock: Clock }, options: FaultProxyOptions) {
    checkOptions(options, OPTIONS, 'new FaultProxy');
    this.#clock = components.clock;
    this.#options = withDefaults(DEFAULTS, options);
    this.#server = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
      const { callerOf } = this.#options;
      if (callerOf === undefined) this.#link(socket, undefined);
      else this.#identify(socket, callerOf);
    });
  }

  /** Starts to listen, and returns the address as `host:port`. */
  listen(): Promise<string> {
    const { host, port } = this.#options;
    return new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ host, port }, () => {
        resolve(formatAddress({ host, port: (this.#server.address() as AddressInfo).port }));
      });
    });
  }

  /** The number of open connections through the proxy. */
  get connections(): number {
    return this.#links.size;
  }

  /** Sets the rules for data to the target, on existing and new connections. */
  toTarget(rules: FaultRules, caller?: string): void {
    checkOptions(rules, FAULT_RULES, 'toTarget');
    this.#toTarget.set(caller, rules);
    for (const link of this.#links)
      link.toTarget.setRules(ruleFor(this.#toTarget, link.caller, {}));
  }

  /** Sets the rules for data from the target. */
  fromTarget(rules: FaultRules, caller?: string): void {
    checkOptions(rules, FAULT_RULES, 'fromTarget');
    this.#fromTarget.set(caller, rules);
    for (const link of this.#links) {
      link.fromTarget.setRules(ruleFor(this.#fromTarget, link.caller, {}));
    }
  }

  /** Sets the rules for both directions. `{}` removes them. */
  both(rules: FaultRules, caller?: string): void {
    this.toTarget(rules, caller);
    this.fromTarget(rules, caller);
  }

  /** Resets all connections, or those of one caller. */
  cut(caller?: string): void {
    for (const link of this.#links) {
      if (caller !== undefined && link.caller !== caller) continue;
      for (const socket of link.sockets) reset(socket);
    }
    if (caller === undefined) for (const socket of this.#arriving) reset(socket);
  }

  /** While `refusing` is true, new connections are reset immediately. */
  refuse(refusing: boolean, caller?: string): void {
    this.#refusing.set(caller, refusing);
  }

  /** Resets all connections and stops listening. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      this.cut();
    });
  }

  #identify(source: Socket, callerOf: (bytes: Uint8Array) => string | undefined): void {
    let received: Buffer = Buffer.alloc(0);
    const leave = (): void => {
      source.off('data', look).off('end', giveUp).off('error', giveUp);
      this.#arriving.delete(source);
    };
    const giveUp = (): void => {
      leave();
      source.destroy();
    };
    const look = (chunk: Buffer): void => {
      received = Buffer.concat([received, chunk]);
      const caller = callerOf(received);
      if (caller === undefined) return;
      leave();
      source.pause();
      source.unshift(received);
      this.#link(source, caller);
    };
    this.#arriving.add(source);
    source.on('data', look).on('end', giveUp).on('error', giveUp);
  }

  #link(source: Socket, caller: Caller): void {
    if (ruleFor(this.#refusing, caller, false)) {
      reset(source);
      return;
    }
    const { host, port } = parseAddress(this.#options.target);
    const target = connect({ host, port, noDelay: true, allowHalfOpen: true });
    const sockets = [source, target];
    const toTarget = ruleFor(this.#toTarget, caller, {});
    const fromTarget = ruleFor(this.#fromTarget, caller, {});
    const link = {
      caller,
      sockets,
      toTarget: new OneWay(this.#clock, source, target, toTarget),
      fromTarget: new OneWay(this.#clock, target, source, fromTarget),
    };
    this.#links.add(link);
    for (const socket of sockets) {
      socket.once('close', () => {
        if (sockets.every(({ destroyed }) => destroyed)) this.#links.delete(link);
      });
    }
  }
}

/** Returns the rule of the caller, or the general rule if it has none. */
function ruleFor<Rule>(rules: ReadonlyMap<Caller, Rule>, caller: Caller, none: Rule): Rule {
  return rules.get(caller) ?? rules.get(undefined) ?? none;
}
