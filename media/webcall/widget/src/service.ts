// The HTTP side of the balancers: which of them answers, whether agents are there, and messages.
//
// The balancers are raced by HTTP, and a WebSocket goes only to the winner: Firefox opens
// one WebSocket to a host at a time, and delays the next after each failure.

import type { Availability, Mode } from "./api";
import type { Clock } from "./link";
import { isWebUrl } from "./links";

/** The head start of each balancer over the next. The script's own is first, since the others may be proxies, which do not balance. */
const STAGGER = 400;
/** After this time a call goes ahead with what is known. */
const PATIENCE = 1500;
const CONFIG_TIMEOUT = 5000;
const MESSAGE_TIMEOUT = 8000;
const MESSAGE_ATTEMPTS = 5;
const MESSAGE_PAUSE = 500;
const MAX_BALANCERS = 16;

export interface Reply {
  /** 0 after a network error or the timeout. */
  status: number;
  body: string;
}

export interface Http extends Clock {
  /** Sends a GET, or a POST if there is a body. */
  request(url: string, timeout: number, body?: string): Promise<Reply>;
}

export interface Target {
  group?: string;
  agent?: string;
}

/** An earlier release sends only ice_servers. */
interface Config {
  ice_servers?: RTCIceServer[];
  balancers?: unknown;
  availability?: string;
  opens?: string;
  voicemail?: boolean;
  messages?: boolean;
  problem?: string;
}

export const folder = (url: string) => url.replace(/\/?$/, "/");

function parse({ status, body }: Reply): Config | undefined {
  try {
    const config: unknown = JSON.parse(body);
    return status === 200 && config instanceof Object ? config : undefined;
  } catch {
    return undefined;
  }
}

export class Service {
  config: Config = {};
  /** The balancer that answered last. */
  private base: string;
  private race?: Promise<void>;
  private races = 0;

  constructor(
    private readonly http: Http,
    /** The script's URL without its file name. */
    readonly home: string,
    readonly target: Target,
    private readonly changed: () => void,
  ) {
    this.base = home;
  }

  get availability(): Availability {
    return (["available", "busy", "away", "closed"] as const).find((known) => known === this.config.availability) ?? "unknown";
  }

  get opens(): Date | undefined {
    const time = Date.parse(this.config.opens ?? "");
    return time && this.availability === "closed" ? new Date(time) : undefined;
  }

  get fallback(): boolean {
    return this.base !== this.home;
  }

  get socket(): string {
    return `${this.base.replace(/^http/, "ws")}ws`;
  }

  /** Says why nobody would take a call. Voicemail takes only audio calls. */
  absence(mode?: Mode): "away" | "closed" | undefined {
    const { availability } = this;
    return (availability === "away" || availability === "closed") && !(mode === "audio" && this.config.voicemail) ? availability : undefined;
  }

  /** Fetches the configuration. If the last balancer has failed, the others are asked first. */
  refresh(failed = false): Promise<void> {
    return (this.race ??= new Promise<void>((resolve) => {
      this.http.after(PATIENCE, resolve);
      const turn = ++this.races;
      void this.first(failed).then((winner) => {
        if (turn !== this.races) return;
        if (winner) [this.base, this.config] = winner;
        else if (!this.absence()) this.config.availability = undefined;
        resolve();
        this.changed();
      });
    }).then(() => (this.race = undefined)));
  }

  /** Posts a message, whose id makes it safe to repeat. */
  async leave(message: object): Promise<Reply> {
    for (let attempt = 1; ; attempt++) {
      await this.refresh(attempt > 1);
      const reply = await this.http.request(`${this.base}message`, MESSAGE_TIMEOUT, JSON.stringify(message));
      // During an upgrade, the next balancer may be one that takes messages.
      const { status } = reply;
      const final = status === 204 || (status > 0 && status < 500 && this.config.messages && !(status === 403 && this.fallback));
      if (final || attempt === MESSAGE_ATTEMPTS) return reply;
      await new Promise<void>((resolve) => this.http.after(MESSAGE_PAUSE * attempt, resolve));
    }
  }

  private first(failed: boolean): Promise<[string, Config] | undefined> {
    const { balancers } = this.config;
    const others = Array.isArray(balancers) ? balancers.filter(isWebUrl).slice(0, MAX_BALANCERS).map(folder) : [];
    const bases = [...new Set([this.home, ...others])];
    if (failed) bases.push(...bases.splice(0, bases.indexOf(this.base) + 1));
    const { agent, group = "" } = this.target;
    const query = new URLSearchParams(agent ? { agent } : { group }).toString();
    let left = bases.length;
    let cancel: (() => void) | undefined;
    return new Promise((resolve) => {
      const next = () => {
        cancel?.();
        const base = bases.shift();
        if (!base) return;
        cancel = this.http.after(STAGGER, next);
        void this.http.request(`${base}config?${query}`, CONFIG_TIMEOUT).then((reply) => {
          const config = parse(reply);
          if (config) bases.length = 0;
          if (config || --left === 0) resolve(config && [base, config]);
          next();
        });
      };
      next();
    });
  }
}
