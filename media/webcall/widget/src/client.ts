// The state machine of one call. It knows neither the DOM nor WebRTC.

import type { Outcome, State } from "./api";
import type { Answer } from "./fields";
import { deliver } from "./hangup";
import { Link, type Platform } from "./link";
import { Liveness, TICK } from "./liveness";
import { direction } from "./sdp";
import { Search } from "./search";
import { child, type Element, escape, field, write } from "./xml";

const DIAL_ATTEMPTS = 4;
const DIAL_TIMEOUT = 4000;
/** For the socket to a proxy, which may have died since the balancer polled it. Doubles with each attempt. */
const OPEN_TIMEOUT = 800;
const DIAL_PAUSE = 300;
const RESUME_TIMEOUT = 30_000;
const CHAT_RESUME_TIMEOUT = 300_000;
const ICE_TIMEOUT = 4000;
/** With three round trips, how long an answered call without video or TURN waits for the first response of ICE. */
const ICE_SILENCE = 700;
/** Two failures of ICE within this time lead to frame mode. */
const ICE_FAILURE_WINDOW = 30_000;
/** About 300 ms of audio frames, in bytes. */
const MAX_BACKLOG = 5000;
const DTMF_MS = 160;
/** The close code after which the proxy waits only briefly for a resume. */
const PAGE_HIDDEN = 4001;
const BACKGROUND_KEEP_ALIVE = 20_000;

const refusals = {
  401: "unverified", 403: "forbidden", 404: "unknown", 408: "timeout", 429: "tooMany", 480: "nobody",
  486: "busy", 488: "noMedia", 503: "unavailable", 504: "lost", 600: "busy", 603: "nobody",
} as const;

/** What outlives a reload of the page. */
export interface Call {
  id: string;
  group?: string;
  agent?: string;
  from?: string;
  subject?: string;
  page?: string;
  fields?: Answer[];
  /** A node of an earlier release has refused page and fields. */
  legacy?: boolean;
  video: boolean;
  textOnly?: boolean;
  /** Audio goes over the WebSocket. */
  frames: boolean;
  /** What has the call in place of a person, as the proxy says. */
  answerer?: string;
  token?: string;
  backup?: string;
  proxy?: string;
}

/** How long a proxy waits for the page of a call, in ms. */
export const patience = (call: Call) => (call.textOnly ? CHAT_RESUME_TIMEOUT : RESUME_TIMEOUT);

export interface Balancers {
  /** The URI of the one that answered last. */
  readonly socket: string;
  /** That is not the script's own. */
  readonly fallback: boolean;
  /** Looks for one that answers; for another one first if the last has failed. */
  refresh(failed?: boolean): Promise<void>;
}

export interface ClientEvents {
  /** Prepares the media anew, and returns the SDP offer unless the call is in frame mode or has no audio. */
  offer(): Promise<string | undefined>;
  /** Returns the visitor token of a new call. */
  visitor(): Promise<string | undefined>;
  /** The promise is fulfilled when the browser has applied the answer, or failed to. */
  answer(sdp: string): Promise<void> | undefined;
  frame(base64: string): void;
  text(text: string, id?: string): void;
  undelivered(id: string): void;
  dtmf(digit: string): void;
  /** The proxy passes only digits on, and has refused another key. */
  keyRefused(): void;
  changed(): void;
}

export class Client {
  state: State = "connecting";
  outcome?: Outcome;
  /** The proxy's words for a refusal. */
  reason?: string;
  /** Seconds after which a refused call may be tried again. */
  retry?: number;
  agentName?: string;
  queue?: { position: number; eta?: number };
  earlyMedia = false;

  private link?: Link;
  private liveness?: Liveness;
  private search?: Search;
  private cancelTimer?: () => void;
  private cancelKeepAlive?: () => void;
  private cancelGiveUp?: () => void;
  /** Grows whenever an offer that is still being made becomes useless. */
  private generation = 0;
  private attempts = 0;
  private sdp?: string;
  private visitor?: string;
  private lastAnswer?: string;
  private applied?: Promise<void>;
  /** An OK waits for its ACK. */
  private unconfirmed = false;
  private iceDeadline?: number;
  /** Since when ICE has had no response at all. */
  private iceSilent?: number;
  /** ICE has connected before. After a change of network its checks may begin late. */
  private iceWorked = false;
  private iceFailedAt = -Infinity;
  private wantFrames = false;
  /** The ids of the Texts sent on the link, by seq. */
  private readonly texts = new Map<number, string>();
  /** The seq of the last echo on the link; the proxy has all messages before it. */
  private echoed = 0;

  constructor(
    private readonly platform: Platform,
    private readonly balancers: Balancers,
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

  /** Audio and digits reach the far end. */
  private get audible(): boolean {
    return this.state === "connected" || (this.state === "ringing" && this.earlyMedia && !this.call.legacy);
  }

  /** Where the call may be served. */
  private get candidates(): (string | undefined)[] {
    return [this.call.backup, this.call.proxy, this.balancers.socket];
  }

  /** Places the call, or resumes a call that has a token. */
  start(): void {
    if (this.call.token) this.resume();
    else this.dial();
  }

  hangUp(outcome: Outcome = "ended"): void {
    if (this.over) return;
    const end = (link?: Link) => link?.send("EndCall", { call: this.call.id, code: 200 });
    end(this.search?.outstanding);
    if (this.call.token) {
      deliver(this.platform, { link: this.link, uris: this.candidates, resume: (link, ticket) => this.ask(link, ticket), end });
      this.link = undefined;
    } else if (this.call.proxy) {
      end(this.link);
    }
    this.finish(outcome);
  }

  /** Lets go of the call without ending it, because the page is going away. leaves: no page of the site follows. */
  suspend(leaves: boolean): void {
    const code = leaves ? PAGE_HIDDEN : undefined;
    this.search?.outstanding?.close(code);
    this.link?.close(code);
    this.finish("moved");
  }

  /** Returns false if the line cannot be sent now. */
  sendText(id: string, text: string, lang: string): boolean {
    const seq = this.state === "connected" && !this.unconfirmed && this.link?.send("Text", { call: this.call.id, id, lang }, escape(text));
    if (!seq) return false;
    this.texts.set(seq, id);
    // Text has no reply, and a socket can be dead while media flows.
    this.link?.send("KeepAlive", {});
    return true;
  }

  sendDigit(digit: string): boolean {
    return this.audible && !!this.link?.send("DTMF", { call: this.call.id, digit, ms: DTMF_MS });
  }

  sendFrame(base64: string, ts: number): void {
    if (!this.audible || !this.link || this.link.backlog > MAX_BACKLOG) return;
    this.link.send("Media", { call: this.call.id }, write("frame", { kind: "audio", pt: 0, ts }, base64));
  }

  mediaArrived(): void {
    this.liveness?.media();
  }

  /** ICE is checking, and would have a response soon if the proxy's ports could be reached. */
  iceChecking(): void {
    if (!this.iceWorked) this.iceSilent = this.liveness?.awake;
  }

  iceResponded(): void {
    this.iceSilent = undefined;
  }

  iceConnected(): void {
    this.iceWorked = true;
    this.iceDeadline = this.iceSilent = undefined;
  }

  iceFailed(): void {
    if (this.over || this.search) return;
    const now = this.platform.now();
    if (now - this.iceFailedAt < ICE_FAILURE_WINDOW) this.wantFrames = true;
    this.iceFailedAt = now;
    this.recover();
  }

  networkChanged(): void {
    this.iceFailedAt = -Infinity;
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
    this.cancelKeepAlive?.();
    this.search?.stop();
    this.search = this.iceDeadline = this.iceSilent = this.lastAnswer = undefined;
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
    const { id, group, agent, from, subject, page, fields = [], legacy, video, frames, token } = this.call;
    const details = field("page", page) + fields.map(({ name, value }) => write("field", { name }, escape(value))).join("");
    // A hang-up may resume the call before there is an offer, and "audio" would then mean frames.
    const media = frames ? "audio text" : !this.sdp ? "text" : video ? "audio video text" : "audio text";
    link.send(
      "WebCall",
      { call: id, ticket, visitor: this.visitor, resume: token },
      (agent ? field("agent", agent) : field("group", group)) +
        field("from", from) +
        field("subject", subject) +
        (legacy || token ? "" : details) +
        field("media", media) +
        field("sdp", this.sdp),
    );
  }

  private dial(balancerFailed = false): void {
    this.interrupt();
    this.call.id = this.platform.randomId();
    this.call.proxy = undefined;
    this.attempts++;
    const generation = this.generation;
    void this.balancers.refresh(balancerFailed).then(() => {
      if (generation !== this.generation) return;
      // The socket opens while the visitor decides about the microphone, and may close meanwhile.
      let early: Link | undefined;
      this.prepare(this.events.visitor(), () => this.request(this.balancers.socket, DIAL_TIMEOUT, undefined, early));
      if (!this.over) this.link = early = new Link(this.platform, this.balancers.socket, { message() {}, close: () => (early = undefined) });
    });
    this.enter("connecting");
  }

  private request(uri: string, openTimeout: number, ticket?: string, early?: Link): void {
    let echo = 0;
    const events = {
      open: () => {
        this.schedule(DIAL_TIMEOUT, events.close);
        this.ask(link, ticket);
        // Without an offer nothing comes until a phone rings; the echo shows that the proxy has the call.
        if (!this.sdp) echo = link.send("KeepAlive", {});
      },
      close: () => this.redial(),
      message: (message: Element) => {
        const { name, attrs } = message;
        if (name === "Redirect") {
          if (this.call.proxy || !attrs.uri) return this.redial();
          link.close();
          this.request((this.call.proxy = attrs.uri), (OPEN_TIMEOUT + 2 * link.handshake) * 2 ** (this.attempts - 1), attrs.ticket);
        } else if (this.balancers.fallback && this.attempts < DIAL_ATTEMPTS && (attrs.code === "403" || attrs.code === "503")) {
          // Another may have room, and only the script's own knows the node's own page.
          this.redial(attrs.code === "503");
        } else if (name === "Error") {
          if (attrs.code !== "400" || this.call.legacy) return this.refuse(message);
          this.call.legacy = true;
          events.open();
        } else if (name !== "KeepAlive" || Number(attrs.seq) === echo) {
          this.adopt(link, [message]);
        }
      },
    };
    const link: Link = early ?? new Link(this.platform, uri, events);
    link.events = events;
    this.link = link;
    this.schedule(openTimeout, events.close);
    if (link.isOpen) events.open();
  }

  private redial(balancerFailed = !this.call.proxy): void {
    if (this.call.proxy) this.link?.send("EndCall", { call: this.call.id, code: 408 });
    if (this.attempts >= DIAL_ATTEMPTS) return this.finish("unreachable");
    this.interrupt();
    this.link?.close();
    this.schedule(DIAL_PAUSE * this.attempts, () => this.dial(balancerFailed));
    this.enter("connecting");
  }

  private recover(): void {
    if (this.call.token) this.resume();
    else this.redial();
  }

  private resume(): void {
    this.interrupt();
    this.cancelGiveUp ??= this.platform.after(patience(this.call), () => this.finish("lost"));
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
    void this.balancers.refresh().then(() => this.search === search && search.candidate(this.balancers.socket));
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
      const silence = this.audible && !this.call.video ? (this.iceSilent ?? Infinity) + ICE_SILENCE + 3 * liveness.roundTrip : Infinity;
      if (liveness.awake >= Math.min(silence, this.iceDeadline ?? Infinity)) this.wantFrames = true;
      if (!liveness.tick(this.state === "connected" && !this.call.textOnly)) this.recover();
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
      this.applied = this.events.answer(sdp);
      this.events.changed();
    }
    this.call.token = attrs.token || this.call.token;
    if (attrs.token || attrs.backup) this.call.backup = attrs.backup;
    switch (name) {
      case "Wait":
        this.earlyMedia = code === 183;
        this.call.answerer = "queue";
        // A queue of the PBX, which may follow, tells no position.
        if (code !== 182) this.queue = undefined;
        return this.enter(code === 182 ? "queued" : "ringing");
      case "Queue":
        this.queue = { position: Number(attrs.position), eta: attrs.eta ? Number(attrs.eta) : undefined };
        return this.enter("queued");
      case "OK":
        this.confirm();
        this.agentName = attrs.agent || undefined;
        this.call.answerer = attrs.answerer;
        return this.enter("connected");
      case "Media": {
        const frame = child(message, "frame");
        if (frame?.attrs.kind !== "audio" || frame.attrs.pt !== "0") return;
        this.mediaArrived();
        return this.events.frame(frame.text);
      }
      case "KeepAlive":
        this.echoed = Number(attrs.seq);
        // In a hidden tab without WebRTC, Chromium runs chained timers once a minute. This one is not chained.
        this.cancelKeepAlive?.();
        this.cancelKeepAlive = this.platform.after(BACKGROUND_KEEP_ALIVE, () => this.link?.send("KeepAlive", {}));
        return;
      case "Text":
        return this.events.text(message.text, attrs.id);
      case "DTMF":
        return this.events.dtmf(attrs.digit ?? "");
      case "Error": {
        const id = this.texts.get(Number(attrs.ref));
        if (id) this.events.undelivered(id);
        else if (code === 403) this.events.keyRefused();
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

  /** The proxy sends the agent's first key frame at the ACK, and a browser discards video until it has the answer. */
  private confirm(): void {
    const { link, applied } = this;
    const ack = () => {
      this.unconfirmed = false;
      link?.send("ACK", { call: this.call.id });
    };
    if (!this.call.video || !applied) return ack();
    this.unconfirmed = true;
    void applied.then(ack).then(() => this.events.changed());
  }

  private refuse({ name, attrs }: Element): void {
    const known: Record<string, Outcome | undefined> = refusals;
    this.reason = attrs.reason;
    this.retry = Number(attrs.retry) || undefined;
    this.finish(name === "Busy" ? "busy" : (known[Number(attrs.code)] ?? "failed"));
  }
}
