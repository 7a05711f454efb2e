// Joins the client, the devices and the media of one call.

import { browser, get, iceServers } from "./browser";
import { Client } from "./client";
import { Devices, type Kind, microphoneProblem } from "./devices";
import { FrameAudio } from "./frames";
import { Peer } from "./peer";
import { ringback } from "./ringback";
import { type Line, save, type Saved } from "./store";
import type { Phrase } from "./strings";

const MAX_LINES = 200;

export interface Settings {
  /** The script's URL without its file name. */
  base: string;
  processing: boolean;
  visitor?: string;
  visitorUrl?: string;
}

export interface Output {
  readonly audio: HTMLAudioElement;
  readonly remoteVideo: HTMLVideoElement;
  readonly selfVideo: HTMLVideoElement;
  render(): void;
  received(line: Line): void;
  dtmf(digit: string): void;
}

/** Plays one track in an element. */
function attach(element: HTMLMediaElement, track?: MediaStreamTrack): void {
  if ((element.srcObject as MediaStream | null)?.getTracks()[0] !== track) element.srcObject = track ? new MediaStream([track]) : null;
}

export class Phone {
  readonly client: Client;
  readonly devices: Devices;
  /** Why the call could not begin. */
  problem?: Phrase;
  /** What is amiss in a call that goes on. */
  notice?: Phrase;
  soundBlocked = false;
  ended?: number;

  private ready?: Promise<[RTCIceServer[], void]>;
  private offers = 0;
  private context?: AudioContext;
  private peer?: Peer;
  /** Carries the sound until the next peer has an answer. */
  private oldPeer?: Peer;
  private frames?: FrameAudio;
  private stopRingback?: () => void;

  constructor(
    private readonly settings: Settings,
    readonly saved: Saved,
    private readonly output: Output,
  ) {
    this.devices = new Devices(settings.processing, (kind) => void this.choose(kind));
    this.client = new Client(browser, `${settings.base.replace(/^http/, "ws")}ws`, saved.call, {
      offer: () => this.offer(),
      visitor: async () => (settings.visitorUrl ? get(settings.visitorUrl, 5000) : settings.visitor),
      answer: (sdp) => {
        this.oldPeer?.close();
        this.oldPeer = undefined;
        this.peer?.answer(sdp);
      },
      frame: (base64) => this.frames?.play(base64),
      text: (text) => {
        output.received(this.add({ id: browser.randomId(), from: "agent", text }));
        this.changed();
      },
      undelivered: (id) => {
        for (const line of saved.chat) if (line.id === id) line.undelivered = true;
        this.changed();
      },
      dtmf: (digit) => output.dtmf(digit),
      changed: () => this.changed(),
    });
  }

  persist(): void {
    if (this.saved.call.token && !this.client.over) save(this.settings.base, this.saved);
  }

  toggle(what: "muted" | "cameraOff"): void {
    this.saved[what] = !this.saved[what];
    this.changed();
  }

  say(text: string, lang: string): boolean {
    const id = browser.randomId();
    if (!this.client.sendText(id, text, lang)) return false;
    this.add({ id, from: "visitor", text });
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
        this.applyMute();
        const track = this.devices.tracks[kind];
        if (track && kind === "audio") this.frames?.capture(track);
        if (track) await this.peer?.replace(track);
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
      this.output.render();
    };
    void this.context?.resume().catch(() => undefined);
    this.output.audio.play().then(
      () => blocked(false),
      (error: Error) => error.name === "NotAllowedError" && blocked(true),
    );
    if (this.frames) setTimeout(() => this.context?.state === "suspended" && blocked(true), 1000);
  }

  private add(line: Line): Line {
    if (this.saved.chat.push(line) > MAX_LINES) this.saved.chat.shift();
    return line;
  }

  private async openDevices(): Promise<void> {
    const { call, deviceIds } = this.saved;
    if (!isSecureContext) this.problem = "insecure";
    else if (!navigator.mediaDevices || !window.AudioContext) this.problem = "unsupported";
    if (this.problem) throw new Error(this.problem);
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
    } catch (error) {
      if (!this.client.over) this.problem = microphoneProblem(error);
      throw error;
    }
    if (deviceIds.speaker) void this.choose("speaker", deviceIds.speaker);
    this.changed();
  }

  private async offer(): Promise<string | undefined> {
    const turn = ++this.offers;
    this.peer?.retire();
    if (this.oldPeer) this.peer?.close();
    else this.oldPeer = this.peer;
    this.peer = undefined;
    const [servers] = await (this.ready ??= Promise.all([iceServers(this.settings.base), this.openDevices()]));
    if (turn !== this.offers || this.client.over) return undefined;
    if (this.saved.call.frames) {
      this.startFrames();
      return undefined;
    }
    this.peer = new Peer(servers, [this.devices.tracks.audio, this.devices.tracks.video].filter((track) => !!track), {
      track: (track) => {
        attach(track.kind === "audio" ? this.output.audio : this.output.remoteVideo, track);
        this.play();
      },
      connected: () => this.client.iceConnected(),
      failed: () => this.client.iceFailed(),
      media: () => this.client.mediaArrived(),
    });
    return this.peer.offer();
  }

  private startFrames(): void {
    const { tracks } = this.devices;
    if (this.frames || !this.context || !tracks.audio) return;
    this.oldPeer?.close();
    if (this.saved.call.video) this.notice = "audioOnly";
    tracks.video?.stop();
    delete tracks.video;
    this.frames = new FrameAudio(this.context, (base64, ts) => this.client.sendFrame(base64, ts));
    this.frames.capture(tracks.audio);
    this.output.audio.srcObject = this.frames.stream;
    attach(this.output.remoteVideo);
    this.play();
    this.changed();
  }

  private applyMute(): void {
    const { audio, video } = this.devices.tracks;
    if (audio) audio.enabled = !this.saved.muted;
    if (video) video.enabled = !this.saved.cameraOff;
  }

  private changed(): void {
    const { client, output } = this;
    if (this.ended) return;
    if (client.state === "connected") this.saved.started ??= Date.now();
    if (client.state === "ringing" && !client.earlyMedia && this.context) {
      this.stopRingback ??= ringback(this.context);
    } else {
      this.stopRingback?.();
      this.stopRingback = undefined;
    }
    this.applyMute();
    attach(output.selfVideo, this.devices.tracks.video);
    if (client.over) this.release();
    this.persist();
    output.render();
  }

  private release(): void {
    this.ended = Date.now();
    if (this.saved.call.token) save(this.settings.base);
    this.peer?.close();
    this.oldPeer?.close();
    this.devices.close();
    void this.context?.close();
    for (const element of [this.output.audio, this.output.remoteVideo, this.output.selfVideo]) attach(element);
  }
}
