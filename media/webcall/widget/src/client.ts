// The state machine of one call. It knows neither the DOM nor WebRTC.

import { deliver } from "./hangup";
import { Link, type Platform } from "./link";
import { Liveness, TICK } from "./liveness";
import { direction } from "./sdp";
import { Search } from "./search";
import { child, type Element, escape, field, write } from "./xml";

const DIAL_ATTEMPTS = 4;
const DIAL_TIMEOUT = 4000;
const DIAL_PAUSE = 300;
const RESUME_TIMEOUT = 30_000;
const ICE_TIMEOUT = 4000;
/** Two failures of ICE within this time lead to frame mode. */
const ICE_FAILURE_WINDOW = 30_000;
/** About 300 ms of audio frames, in bytes. */
const MAX_BACKLOG = 5000;
const DTMF_MS = 160;

export type State = "idle" | "connecting" | "queued" | "ringing" | "connected" | "reconnecting" | "ended" | "error";

const refusals = {
  401: "unverified", 403: "forbidden", 404: "unknown", 408: "timeout", 429: "tooMany", 480: "nobody",
  486: "busy", 488: "noMedia", 503: "unavailable", 600: "busy", 603: "nobody",
} as const;

export type Outcome = (typeof refusals)[keyof typeof refusals] | "ended" | "moved" | "unreachable" | "lost" | "failed";

/** What outlives a reload of the page. */
export interface Call {
  id: string;
  group?: string;
  agent?: string;
  from?: string;
  subject?: string;
  video: boolean;
  /** Audio goes over the WebSocket. */
  frames: boolean;
  token?: string;
  backup?: string;
  proxy?: string;
}

export interface ClientEvents {
  /** Prepares the media anew, and returns the SDP offer unless the call is in frame mode. */
  offer(): Promise<string | undefined>;
  /** Returns the visitor token of a new call. */
  visitor(): Promise<string | undefined>;
  answer(sdp: string): void;
  frame(base64: string): void;
  text(text: string): void;
  undelivered(id: string): void;
  dtmf(digit: string): void;
  changed(): void;
}

export class Client {
  state: State = "connecting";
  outcome?: Outcome;
  /** Seconds after which a refused call may be tried again. */
  retry?: number;
  agentName?: string;
  queue?: { position: number; eta?: number };
  earlyMedia = false;

  private link?: Link;
  private liveness?: Liveness;
  private search?: Search;
  private cancelTimer?: () => void;
  private cancelGiveUp?: () => void;
  /** Grows whenever an offer that is still being made becomes useless. */
  private generation = 0;
  private attempts = 0;
  private sdp?: string;
  private visitor?: string;
  private lastAnswer?: string;
  private iceDeadline?: number;
  private iceFailedAt = -Infinity;
  private wantFrames = false;
  /** The ids of the Texts sent on the link, by seq. */
  private readonly texts = new Map<number, string>();
  /** The seq of the last echo on the link; the proxy has all messages before it. */
  private echoed = 0;

  constructor(
    private readonly platform: Platform,
    private readonly balancer: string,
    readonly call: Call,
    private readonly events: ClientEvents,
  ) {}

  get held(): boolean {
    return this.state === "connected" && !!this.lastAnswer && /sendonly|inactive/.test(direction(this.lastAnswer, "audio"));
  }

  /** The agent has answered, and sends no picture. */
  get noFarVideo(): boolean {
    return this.state === "connected" && !!this.lastAnswer && /recvonly|inactive/.test(direction(this.lastAnswer, "video"));
  }

  get over(): boolean {
    return this.state === "ended" || this.state === "error";
  }

  /** Where the call may be served. */
  private get candidates(): (string | undefined)[] {
    return [this.call.backup, this.call.proxy, this.balancer];
  }

  /** Places the call, or resumes a call that has a token. */
  start(): void {
    if (this.call.token) this.resume();
    else this.dial();
  }

  hangUp(): void {
    if (this.over) return;
    const end = (link?: Link) => link?.send("EndCall", { call: this.call.id, code: 200 });
    end(this.search?.outstanding);
    if (this.call.token) {
      deliver(this.platform, { link: this.link, uris: this.candidates, resume: (link, ticket) => this.ask(link, ticket), end });
      this.link = undefined;
    } else if (this.call.proxy) {
      end(this.link);
    }
    this.finish("ended");
  }

  /** Returns false if the line cannot be sent now. */
  sendText(id: string, text: string, lang: string): boolean {
    const seq = this.state === "connected" && this.link?.send("Text", { call: this.call.id, id, lang }, escape(text));
    if (!seq) return false;
    this.texts.set(seq, id);
    // Text has no reply, and a socket can be dead while media flows.
    this.link?.send("KeepAlive", {});
    return true;
  }

  sendDigit(digit: string): boolean {
    return this.state === "connected" && !!this.link?.send("DTMF", { call: this.call.id, digit, ms: DTMF_MS });
  }

  sendFrame(base64: string, ts: number): void {
    if (this.state !== "connected" || !this.link || this.link.backlog > MAX_BACKLOG) return;
    this.link.send("Media", { call: this.call.id }, write("frame", { kind: "audio", pt: 0, ts }, base64));
  }

  mediaArrived(): void {
    this.liveness?.media();
  }

  iceConnected(): void {
    this.iceDeadline = undefined;
  }

  iceFailed(): void {
    if (this.over || this.search) return;
    const now = this.platform.now();
    if (now - this.iceFailedAt < ICE_FAILURE_WINDOW) this.wantFrames = true;
    this.iceFailedAt = now;
    this.recover();
  }

  networkChanged(): void {
    if (!this.over && this.call.token) this.resume();
  }

  private enter(state: State): void {
    this.state = state;
    this.events.changed();
  }

  private schedule(ms: number, run: () => void): void {
    this.cancelTimer?.();
    this.cancelTimer = this.platform.after(ms, run);
  }

  /** Abandons the timer, the search and the offer in progress. */
  private interrupt(): void {
    this.generation++;
    this.cancelTimer?.();
    this.search?.stop();
    this.search = this.iceDeadline = this.lastAnswer = undefined;
  }

  private finish(outcome: Outcome): void {
    this.interrupt();
    this.cancelGiveUp?.();
    this.link?.close();
    this.outcome = outcome;
    this.enter(outcome === "ended" || outcome === "moved" ? "ended" : "error");
  }

  private prepare(visitor: Promise<string | undefined> | undefined, then: () => void): void {
    const generation = this.generation;
    if (this.wantFrames) this.call.frames = true;
    Promise.all([this.events.offer(), visitor]).then(
      (results) => {
        if (generation !== this.generation) return;
        [this.sdp, this.visitor] = results;
        then();
      },
      () => generation === this.generation && this.finish("failed"),
    );
  }

  private ask(link: Link, ticket?: string): void {
    const { id, group, agent, from, subject, video, frames, token } = this.call;
    // A hang-up may resume the call before there is an offer, and "audio" would then mean frames.
    const media = frames ? "audio text" : !this.sdp ? "text" : video ? "audio video text" : "audio text";
    link.send(
      "WebCall",
      { call: id, ticket, visitor: this.visitor, resume: token },
      (agent ? field("agent", agent) : field("group", group)) +
        field("from", from) +
        field("subject", subject) +
        field("media", media) +
        field("sdp", this.sdp),
    );
  }

  private dial(): void {
    this.interrupt();
    this.call.id = this.platform.randomId();
    this.call.proxy = undefined;
    this.attempts++;
    // The socket opens while the visitor decides about the microphone, and may close meanwhile.
    let closed = false;
    const early = new Link(this.platform, this.balancer, { message() {}, close: () => (closed = true) });
    this.link = early;
    this.prepare(this.events.visitor(), () => this.request(this.balancer, undefined, closed ? undefined : early));
    this.enter("connecting");
  }

  private request(uri: string, ticket?: string, early?: Link): void {
    const events = {
      open: () => {
        this.ask(link, ticket);
        // Without an offer nothing comes until a phone rings; the echo shows that the proxy has the call.
        if (!this.sdp) link.send("KeepAlive", {});
      },
      close: () => this.redial(),
      message: (message: Element) => {
        if (message.name === "Redirect") {
          if (this.call.proxy || !message.attrs.uri) return this.redial();
          link.close();
          this.request((this.call.proxy = message.attrs.uri), message.attrs.ticket);
        } else if (message.name === "Error") {
          this.refuse(message);
        } else {
          this.adopt(link, [message]);
        }
      },
    };
    const link: Link = early ?? new Link(this.platform, uri, events);
    link.events = events;
    this.link = link;
    this.schedule(DIAL_TIMEOUT, events.close);
    if (link.isOpen) events.open();
  }

  private redial(): void {
    if (this.call.proxy) this.link?.send("EndCall", { call: this.call.id, code: 408 });
    if (this.attempts >= DIAL_ATTEMPTS) return this.finish("unreachable");
    this.interrupt();
    this.link?.close();
    this.schedule(DIAL_PAUSE * this.attempts, () => this.dial());
    this.enter("connecting");
  }

  private recover(): void {
    if (this.call.token) this.resume();
    else this.redial();
  }

  private resume(): void {
    this.interrupt();
    this.cancelGiveUp ??= this.platform.after(RESUME_TIMEOUT, () => this.finish("lost"));
    // The old link stays open until another replaces it, because its proxy may be alive.
    if (this.link) this.link.events = { message: (message) => this.receiveOnOldLink(message), close() {} };
    const search = new Search(this.platform, this.candidates, {
      ask: (link, ticket) => this.ask(link, ticket),
      found: (link, messages) => {
        this.link?.close();
        this.adopt(link, messages);
      },
      refused: (message) => (message.name === "EndCall" ? this.receive(message) : this.finish("ended")),
    });
    this.search = search;
    this.prepare(undefined, () => search.start());
    this.enter("reconnecting");
  }

  private adopt(link: Link, messages: Element[]): void {
    this.cancelGiveUp?.();
    this.search = this.cancelGiveUp = undefined;
    this.link = link;
    this.call.proxy = link.uri;
    for (const [seq, id] of this.texts) if (seq > this.echoed) this.events.undelivered(id);
    this.texts.clear();
    this.echoed = 0;
    link.events = { message: (message) => this.receive(message), close: () => this.recover() };
    const liveness = new Liveness(
      () => this.platform.now(),
      () => link.send("KeepAlive", {}),
      // A handshake takes at least two round trips.
      Math.max(this.liveness?.roundTrip ?? 0, Math.min(link.handshake / 2, 1000)),
    );
    this.liveness = liveness;
    const tick = () => {
      this.schedule(TICK, tick);
      if (liveness.awake >= (this.iceDeadline ?? Infinity)) this.wantFrames = true;
      if (!liveness.tick(this.state === "connected")) this.recover();
      else if (this.wantFrames && !this.call.frames && this.call.token) this.resume();
    };
    this.schedule(TICK, tick);
    for (const message of messages) this.receive(message);
  }

  private receiveOnOldLink(message: Element): void {
    const { name, attrs } = message;
    // Code 409 here is the result of this page's own resume.
    if (name === "EndCall" ? attrs.code !== "409" : name === "KeepAlive" || name === "Text") this.receive(message);
  }

  private receive(message: Element): void {
    const { name, attrs } = message;
    const code = Number(attrs.code ?? 200);
    this.liveness?.message(name === "KeepAlive" ? Number(attrs.seq) : undefined);
    const sdp = child(message, "sdp")?.text;
    if (sdp && sdp !== this.lastAnswer) {
      if (!this.lastAnswer) this.iceDeadline = (this.liveness?.awake ?? 0) + ICE_TIMEOUT;
      this.lastAnswer = sdp;
      this.events.answer(sdp);
      this.events.changed();
    }
    this.call.token = attrs.token || this.call.token;
    if (attrs.token || attrs.backup) this.call.backup = attrs.backup;
    switch (name) {
      case "Wait":
        this.earlyMedia = code === 183;
        return this.enter(code === 182 ? "queued" : "ringing");
      case "Queue":
        this.queue = { position: Number(attrs.position), eta: attrs.eta ? Number(attrs.eta) : undefined };
        return this.enter("queued");
      case "OK":
        this.link?.send("ACK", { call: this.call.id });
        this.agentName = attrs.agent || this.agentName;
        return this.enter("connected");
      case "Media": {
        const frame = child(message, "frame");
        if (frame?.attrs.kind !== "audio" || frame.attrs.pt !== "0") return;
        this.mediaArrived();
        return this.events.frame(frame.text);
      }
      case "KeepAlive":
        this.echoed = Number(attrs.seq);
        return;
      case "Text":
        return this.events.text(message.text);
      case "DTMF":
        return this.events.dtmf(attrs.digit ?? "");
      case "Error": {
        const id = this.texts.get(Number(attrs.ref));
        if (id) this.events.undelivered(id);
        return;
      }
      case "EndCall":
        if (code === 409) return this.finish("moved");
        return code < 400 || code === 487 ? this.finish("ended") : this.refuse(message);
      case "Busy":
      case "Reject":
        return this.refuse(message);
    }
  }

  private refuse({ name, attrs }: Element): void {
    const known: Record<string, Outcome | undefined> = refusals;
    this.retry = Number(attrs.retry) || undefined;
    this.finish(name === "Busy" ? "busy" : (known[Number(attrs.code)] ?? "failed"));
  }
}
