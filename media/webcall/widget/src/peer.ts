// One RTCPeerConnection to an ICE-lite proxy, which only ever answers.

import { warn } from "./browser";
import type { Kind } from "./devices";
import { TICK } from "./liveness";

export interface PeerEvents {
  track(track: MediaStreamTrack): void;
  /** The checks of ICE have begun, and no TURN server may delay them. */
  checking(): void;
  /** One of them has succeeded. */
  responded(): void;
  /** ICE and DTLS have both succeeded. */
  connected(): void;
  failed(): void;
  /** More RTP has arrived. */
  media(): void;
  /** More audio has arrived, with a peak from 0 to 1. */
  audio(level: number): void;
}

export class Peer {
  private readonly pc: RTCPeerConnection;
  private readonly senders = new Map<string, RTCRtpSender>();
  private answers = Promise.resolve();
  /** Bytes received, by the id of the stream's report. */
  private readonly bytes = new Map<string, number>();
  private retired = false;

  constructor(
    iceServers: RTCIceServer[],
    /** A kind stands for a track that replace will bring. */
    tracks: (MediaStreamTrack | Kind)[],
    private readonly events: PeerEvents,
  ) {
    const pc = new RTCPeerConnection({ bundlePolicy: "max-bundle", rtcpMuxPolicy: "require" });
    try {
      pc.setConfiguration({ ...pc.getConfiguration(), iceServers });
    } catch {
      // Most calls connect without STUN or TURN, so a malformed server is not fatal.
    }
    this.pc = pc;
    const stream = new MediaStream();
    for (const track of tracks) {
      if (typeof track === "string") this.senders.set(track, pc.addTransceiver(track, { streams: [stream] }).sender);
      else this.senders.set(track.kind, pc.addTrack(track, stream));
    }
    pc.ontrack = ({ track }) => events.track(track);
    pc.oniceconnectionstatechange = pc.onconnectionstatechange = () => {
      if (this.retired) return;
      if (pc.iceConnectionState !== "checking") events.responded();
      else if (!iceServers.length) events.checking();
      const state = pc.connectionState ?? pc.iceConnectionState; // older Firefox has only the latter
      if (state === "failed" || /disconnected|failed/.test(pc.iceConnectionState)) this.fail();
      else if (/^connected|completed/.test(state)) events.connected();
    };
    void this.poll();
  }

  /** Returns the offer without waiting for candidates: the proxy learns them from the checks. */
  async offer(): Promise<string | undefined> {
    const offer = await this.pc.createOffer();
    await this.pc.setLocalDescription(offer);
    return offer.sdp;
  }

  answer(sdp: string): Promise<void> {
    this.answers = this.answers
      .then(async () => {
        // A further answer needs a local offer, which the proxy need not see.
        if (this.pc.signalingState === "stable") await this.offer();
        await this.pc.setRemoteDescription({ type: "answer", sdp });
      })
      .catch((error: unknown) => {
        if (!this.retired) warn("apply the answer:", error);
        this.fail();
      });
    return this.answers;
  }

  async replace(track: MediaStreamTrack): Promise<void> {
    await this.senders.get(track.kind)?.replaceTrack(track);
  }

  /** Stops the reports; media flows until close. */
  retire(): void {
    this.retired = true;
  }

  close(): void {
    this.retire();
    this.pc.close();
  }

  private fail(): void {
    if (this.retired) return;
    this.retire();
    this.events.failed();
  }

  private async poll(): Promise<void> {
    while (!this.retired) {
      const pause = new Promise((resolve) => setTimeout(resolve, TICK));
      const stats = await this.pc.getStats().catch(() => undefined);
      // Audio whose level the browser does not report counts as loud.
      stats?.forEach(({ type, id, kind, bytesReceived, audioLevel = 1 }: RTCInboundRtpStreamStats) => {
        if (type !== "inbound-rtp" || !bytesReceived || bytesReceived === this.bytes.get(id) || this.retired) return;
        this.bytes.set(id, bytesReceived);
        this.events.media();
        if (kind === "audio") this.events.audio(audioLevel);
      });
      await pause;
    }
  }
}
