// Finds the proxy that serves a live call. An unplugged node never answers, so
// all candidates are connected to at once; only one is asked at a time.

import { Link, type Platform } from "./link";
import { child, type Element } from "./xml";

const ANSWER_TIMEOUT = 1000;
const CONNECT_TIMEOUT = 2000;
const MAX_TIMEOUT = 5000;
const ASK_AGAIN = 100;
const RECONNECT = 250;
const MAX_RECONNECT = 2000;
const MAX_CANDIDATES = 16;

interface Candidate {
  uri: string;
  link?: Link;
  ticket?: string;
  failures: number;
  /** The earliest time of the next WebCall. */
  due: number;
  /** Held back until the proxy accepts, so that a failed attempt leaves the offer usable. */
  answer?: Element;
  cancel?: () => void;
}

export interface SearchEvents {
  ask(link: Link, ticket?: string): void;
  /** Hands over the link and the messages with which the proxy accepted. */
  found(link: Link, messages: Element[]): void;
  refused(message: Element): void;
}

export class Search {
  private candidates: Candidate[] = [];
  private asked?: Candidate;
  private timeout = ANSWER_TIMEOUT;
  private started = false;

  constructor(
    private readonly platform: Platform,
    uris: (string | undefined)[],
    private readonly events: SearchEvents,
  ) {
    for (const uri of uris) if (uri) this.candidate(uri);
  }

  /** The link whose WebCall is outstanding. */
  get outstanding(): Link | undefined {
    return this.asked?.link;
  }

  /** Starts asking, once the offer is ready. */
  start(): void {
    this.started = true;
    this.next();
  }

  stop(): void {
    for (const c of this.candidates.splice(0)) {
      c.cancel?.();
      c.link?.close();
    }
  }

  /** Adds a candidate, unless it is known. */
  candidate(uri: string): Candidate | undefined {
    let c = this.candidates.find((known) => known.uri === uri);
    if (!c && this.candidates.length < MAX_CANDIDATES) {
      this.candidates.push((c = { uri, failures: 0, due: 0 }));
      this.connect(c);
    }
    return c;
  }

  private schedule(c: Candidate, ms: number, run: () => void): void {
    c.cancel?.();
    c.cancel = this.platform.after(ms, run);
  }

  private connect(c: Candidate): void {
    c.link = new Link(this.platform, c.uri, {
      open: () => {
        c.cancel?.();
        this.next();
      },
      message: (message) => this.receive(c, message),
      close: () => this.drop(c),
    });
    this.schedule(c, Math.min(CONNECT_TIMEOUT * (c.failures + 1), MAX_TIMEOUT), () => this.drop(c));
  }

  private drop(c: Candidate): void {
    c.link?.close();
    c.due = this.platform.now();
    this.schedule(c, Math.min(RECONNECT * 2 ** c.failures++, MAX_RECONNECT), () => this.connect(c));
    if (this.asked === c) this.asked = undefined;
    this.next();
  }

  private next(): void {
    if (!this.started || this.asked) return;
    const c = this.candidates.filter((k) => k.link?.isOpen && k.due < Infinity).sort((a, b) => a.due - b.due)[0];
    if (!c?.link) return;
    this.asked = c;
    this.events.ask(c.link, c.ticket);
    c.ticket = c.answer = undefined;
    this.schedule(c, this.timeout, () => {
      this.timeout = Math.min(this.timeout * 1.5, MAX_TIMEOUT);
      this.drop(c);
    });
  }

  private receive(c: Candidate, message: Element): void {
    if (c !== this.asked || !c.link) return;
    const code = Number(message.attrs.code);
    switch (message.name) {
      case "Media":
        if (child(message, "sdp")) c.answer = message;
        break;
      case "Wait":
      case "Queue":
      case "OK": {
        const link = c.link;
        c.link = undefined;
        this.stop();
        this.events.found(link, c.answer ? [c.answer, message] : [message]);
        break;
      }
      case "Redirect": {
        const target = message.attrs.uri ? this.candidate(message.attrs.uri) : undefined;
        if (target) target.ticket = message.attrs.ticket;
        c.failures = 0;
        this.drop(c);
        break;
      }
      case "EndCall":
        this.events.refused(message);
        break;
      case "Error":
      case "Reject":
      case "Busy":
        if (code === 481 || code === 403) this.events.refused(message);
        else if (code === 503) this.pause(c);
        else this.drop(c);
    }
  }

  private pause(c: Candidate): void {
    c.due = Infinity;
    this.schedule(c, ASK_AGAIN, () => {
      c.due = this.platform.now();
      this.next();
    });
    this.asked = undefined;
    this.next();
  }
}
