// Joins the client, the devices and the media of one call.

import type { Mode, Options, Phrase } from "./api";
import { browser, visitorToken, warn } from "./browser";
import { Client } from "./client";
import { Devices, type Kind, microphoneProblem, pageProblem } from "./devices";
import { FrameAudio } from "./frames";
import { Peer } from "./peer";
import type { Service } from "./service";
import { Silence } from "./silence";
import { type Line, save, type Saved } from "./store";
import { playTone, type Tone } from "./tones";

const MAX_LINES = 200;
/** Fewer than a proxy takes at once. */
const MAX_PENDING = 20;
const TICK = 250;
const LONG_RINGING = 10_000;
/** After a reload the proxy waits only briefly, so the call resumes while the browser still asks for the microphone. */
const PROMPT_PATIENCE = 1000;
const MEDIA = ["audio", "remoteVideo", "selfVideo"] as const;

export interface Output {
  readonly audio: HTMLAudioElement;
  readonly remoteVideo: HTMLVideoElement;
  readonly selfVideo: HTMLVideoElement;
  readonly lang: string;
  received(line: Line): void;
}

export interface PhoneEvents {
  changed(): void;
  /** Time has passed. */
  tick(): void;
  dtmf(digit: string): void;
  answered(): void;
  ended(): void;
}

/** Plays one track in an element. */
function attach(element: HTMLMediaElement, track?: MediaStreamTrack): void {
  if ((element.srcObject as MediaStream | null)?.getTracks()[0] !== track) element.srcObject = track ? new MediaStream([track]) : null;
}

export class Phone {
  readonly client: Client;
  readonly devices: Devices;
  ended?: number;

  private notice?: Phrase;
  private soundBlocked = false;
  /** No widget shows the call. */
  private parked = false;
  private readonly began = browser.now();
  private readonly silence = new Silence(() => browser.now());
  private readonly timer: number;
  private ready?: Promise<unknown>;
  private offers = 0;
  private context?: AudioContext;
  private peer?: Peer;
  /** Carries the sound until the next peer has an answer. */
  private oldPeer?: Peer;
  private frames?: FrameAudio;
  private tone?: Tone;
  private stopTone?: () => void;

  constructor(
    private readonly service: Service,
    options: Options,
    readonly saved: Saved,
    private output: Output,
    private events: PhoneEvents,
  ) {
    this.devices = new Devices(options.processing !== false, (kind) => void this.choose(kind));
    this.client = new Client(browser, service, saved.call, {
      offer: () => this.offer(),
      visitor: () => visitorToken(options),
      answer: (sdp) => {
        this.oldPeer?.close();
        this.oldPeer = undefined;
        return this.peer?.answer(sdp);
      },
      frame: (base64) => this.heard(this.frames?.play(base64) ?? 0),
      text: (text, id = browser.randomId()) => {
        // The proxy repeats its last lines after a resume.
        if (saved.chat.some((line) => line.id === id)) return;
        this.output.received(this.add({ id, from: "agent", text }));
        this.changed();
      },
      undelivered: (id) => {
        for (const line of saved.chat) if (line.id === id) line.undelivered = true;
        this.changed();
      },
      dtmf: (digit) => this.events.dtmf(digit),
      keyRefused: () => {
        this.notice = "digitsOnly";
        this.changed();
      },
      changed: () => this.changed(),
    });
    let ticks = 0;
    this.timer = window.setInterval(() => {
      if (++ticks % 20 === 0) this.persist();
      this.applyTone();
      this.events.tick();
    }, TICK);
  }

  get mode(): Mode {
    const { textOnly, video } = this.saved.call;
    return textOnly ? "chat" : video ? "video" : "audio";
  }

  /** The time since the answer, in ms. */
  get duration(): number {
    return Math.max(0, (this.ended ?? Date.now()) - (this.saved.started ?? Infinity));
  }

  /** A person has the call. */
  get attended(): boolean {
    return !!this.saved.started && !this.saved.call.answerer;
  }

  /** A mailbox has the call. It sends nothing while it records. */
  get recording(): boolean {
    return this.saved.call.answerer === "mailbox";
  }

  get keptWaiting(): boolean {
    return !this.attended && !this.recording && (this.client.state === "queued" || browser.now() - this.began >= LONG_RINGING);
  }

  /** What is amiss in a call that goes on. */
  get advice(): Phrase | undefined {
    const { audio, video } = this.devices.tracks;
    if (!this.ready) return undefined;
    if (!audio) return "allowMic";
    if (this.soundBlocked) return "soundBlocked";
    if (this.silence.noAudio && !this.recording) return "noAudio";
    if (this.saved.minimized) return undefined;
    return this.notice ?? (video && this.client.noFarVideo && !this.client.held ? "noFarVideo" : undefined);
  }

  /** Stores the call for the tab's next page, and lets go of it. No event follows. */
  suspend(leaves: boolean): void {
    this.persist(false);
    this.release();
    this.client.suspend(leaves);
  }

  /** Sends neither sound nor picture until moveTo. */
  park(): void {
    this.parked = true;
    this.applyMute();
  }

  /** Goes on in another widget, or in its own after that was out of the document, which pauses media. */
  moveTo(output = this.output, events = this.events): void {
    for (const name of MEDIA) {
      const { srcObject } = this.output[name];
      attach(this.output[name]);
      output[name].srcObject = srcObject;
    }
    [this.output, this.events, this.parked] = [output, events, false];
    const { speaker } = this.saved.deviceIds;
    if (speaker) void this.choose("speaker", speaker);
    if (output.audio.srcObject) this.play();
    this.changed();
  }

  minimize(minimized: boolean): void {
    this.saved.minimized = minimized;
    this.changed();
  }

  toggle(what: "muted" | "cameraOff"): void {
    this.saved[what] = !this.saved[what];
    this.changed();
  }

  /** Sends a line as soon as the call is connected. Returns false if too many wait. */
  say(text: string): boolean {
    if (this.ended || this.saved.chat.filter((line) => line.pending).length >= MAX_PENDING) return false;
    this.add({ id: browser.randomId(), from: "visitor", text, pending: true });
    this.changed();
    return true;
  }

  /** Changes to a device, or to the default device if there is no id. */
  async choose(kind: Kind | "speaker", id?: string): Promise<void> {
    try {
      if (kind === "speaker") {
        await this.output.audio.setSinkId(id ?? "");
      } else {
        await this.devices.open([kind], { [kind]: id });
        await this.capture(kind);
      }
      this.saved.deviceIds[kind] = id;
      this.notice = undefined;
    } catch {
      this.notice = "deviceFailed";
    }
    this.changed();
  }

  /** Starts the sound, which a browser may allow only in a click. */
  play(): void {
    const blocked = (value: boolean) => {
      this.soundBlocked = value;
      this.events.changed();
    };
    void this.context?.resume().catch(() => undefined);
    this.output.audio.play().then(
      () => blocked(false),
      (error: Error) => error.name === "NotAllowedError" && blocked(true),
    );
    if (this.frames) setTimeout(() => this.context?.state === "suspended" && blocked(true), 1000);
  }

  private persist(held = true): void {
    if (this.saved.call.token && !this.client.over) save(this.service.home, this.saved, held);
  }

  /** Sends what an open device captures. */
  private async capture(kind: Kind): Promise<void> {
    this.applyMute();
    const track = this.devices.tracks[kind];
    if (track && kind === "audio") this.frames?.capture(track);
    if (track) await this.peer?.replace(track);
  }

  private add(line: Line): Line {
    if (this.saved.chat.push(line) > MAX_LINES) this.saved.chat.shift();
    return line;
  }

  private async openDevices(): Promise<void> {
    const { call, deviceIds } = this.saved;
    const problem = pageProblem();
    if (problem === "micPolicy") warn('the page needs Permissions-Policy: microphone=(self), and an iframe allow="microphone"');
    if (problem) return this.client.hangUp(problem);
    if (!window.RTCPeerConnection) call.frames = true;
    const video = call.video && !call.frames;
    const opened = this.devices.open(video ? ["audio", "video"] : ["audio"], deviceIds);
    this.context = new AudioContext();
    try {
      await opened.catch(async (error: unknown) => {
        if (this.client.over || !(video || deviceIds.audio)) throw error;
        await this.devices.open(["audio"], {});
        if (video) this.notice = "noCamera";
        call.video = false;
      });
      await this.capture("audio");
      await this.capture("video");
    } catch (error) {
      return this.client.hangUp(microphoneProblem(error));
    }
    if (this.soundBlocked) this.play();
    if (deviceIds.speaker) void this.choose("speaker", deviceIds.speaker);
    this.changed();
  }

  private prepare(): Promise<unknown> {
    const opened = this.openDevices();
    if (!this.saved.call.token) return opened;
    return Promise.all([this.service.refresh(), Promise.race([opened, new Promise((resolve) => setTimeout(resolve, PROMPT_PATIENCE))])]);
  }

  private async offer(): Promise<string | undefined> {
    const { call } = this.saved;
    const absence = !call.token && !this.ready && this.service.absence(this.mode);
    if (absence) this.client.hangUp(absence);
    if (absence || call.textOnly) return undefined;
    const turn = ++this.offers;
    this.peer?.retire();
    if (this.oldPeer) this.peer?.close();
    else this.oldPeer = this.peer;
    this.peer = undefined;
    await (this.ready ??= this.prepare());
    if (turn !== this.offers || this.client.over) return undefined;
    if (call.frames) {
      this.startFrames();
      return undefined;
    }
    const { audio = "audio", video = "video" } = this.devices.tracks;
    this.peer = new Peer(this.service.config.ice_servers ?? [], call.video ? [audio, video] : [audio], {
      track: (track) => {
        attach(track.kind === "audio" ? this.output.audio : this.output.remoteVideo, track);
        this.play();
      },
      checking: () => this.client.iceChecking(),
      responded: () => this.client.iceResponded(),
      connected: () => this.client.iceConnected(),
      failed: () => this.client.iceFailed(),
      media: () => this.client.mediaArrived(),
      audio: (level) => this.heard(level),
    });
    return this.peer.offer();
  }

  private startFrames(): void {
    const { tracks } = this.devices;
    if (this.frames || !this.context) return;
    this.oldPeer?.close();
    if (this.saved.call.video) this.notice = "audioOnly";
    tracks.video?.stop();
    delete tracks.video;
    this.frames = new FrameAudio(this.context, (base64, ts) => this.client.sendFrame(base64, ts));
    if (tracks.audio) this.frames.capture(tracks.audio);
    this.output.audio.srcObject = this.frames.stream;
    attach(this.output.remoteVideo);
    this.play();
    this.changed();
  }

  private applyMute(): void {
    const { audio, video } = this.devices.tracks;
    if (audio) audio.enabled = !this.saved.muted && !this.parked;
    if (video) video.enabled = !this.saved.cameraOff && !this.parked;
  }

  private heard(level: number): void {
    this.silence.audio(level);
    this.applyTone();
  }

  private applyTone(): void {
    const tone = this.recording ? undefined : this.silence.tone;
    if (tone === this.tone || !this.context) return;
    this.stopTone?.();
    this.tone = tone;
    this.stopTone = tone && playTone(this.context, tone);
  }

  private answered(): void {
    const { legacy, fields = [] } = this.saved.call;
    this.saved.started = Date.now();
    const text = fields.map(({ name, value }) => `${name}: ${value}`).join("\n");
    if (legacy && text) this.saved.chat.unshift({ id: browser.randomId(), from: "visitor", text, pending: true });
    this.events.answered();
  }

  private changed(): void {
    const { client, output, saved } = this;
    if (this.ended) return;
    if (client.state === "connected" && !saved.started) this.answered();
    for (const line of saved.chat) {
      if (line.pending && client.over) line.undelivered = true;
      line.pending &&= !client.sendText(line.id, line.text, output.lang);
    }
    this.silence.enter(client.held ? "held" : client.state === "ringing" && client.earlyMedia ? "early" : client.state);
    this.applyTone();
    this.applyMute();
    attach(output.selfVideo, this.devices.tracks.video);
    if (client.over) {
      saved.minimized = false;
      if (saved.call.token) save(this.service.home);
      this.release();
      this.events.ended();
    }
    this.persist();
    this.events.changed();
  }

  private release(): void {
    this.ended = Date.now();
    clearInterval(this.timer);
    this.peer?.close();
    this.oldPeer?.close();
    this.devices.close();
    void this.context?.close();
    for (const name of MEDIA) attach(this.output[name]);
  }
}
