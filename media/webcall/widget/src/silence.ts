// Decides by the far end's audio when to play a tone, and when to say that no audio arrives.

import type { State } from "./api";
import type { Tone } from "./tones";

/** -50 dBov; comfort noise is below it. */
const AUDIBLE = 0.003;
/** The time that a PBX gets to begin its music, and to go on to the next piece. */
const MUSIC_START = 1500;
const MUSIC_PAUSE = 4000;
const FIRST_PACKET = 5000;
/** Longer, since some phones send nothing while their user listens. */
const NEXT_PACKET = 15_000;
/** A PBX without music may hold a call by just sending nothing. */
const SILENT_HOLD = 8000;

export type Phase = State | "early" | "held";

export class Silence {
  private phase?: Phase;
  private since = 0;
  private lastPacket?: number;
  private lastSound?: number;

  constructor(private readonly now: () => number) {}

  get tone(): Tone | undefined {
    const { phase } = this;
    if (phase === "queued" || phase === "held") return this.lacks(this.lastSound, MUSIC_START, MUSIC_PAUSE) ? "waiting" : undefined;
    if (phase === "connected") return this.lacks(this.lastPacket, Infinity, SILENT_HOLD) ? "waiting" : undefined;
    // RFC 3960 §3.2: ring locally unless early media arrives.
    return phase === "ringing" || (phase === "early" && this.lacks(this.lastPacket, MUSIC_START, Infinity)) ? "ringback" : undefined;
  }

  get noAudio(): boolean {
    return this.phase === "connected" && this.lacks(this.lastPacket, FIRST_PACKET, NEXT_PACKET);
  }

  enter(phase: Phase): void {
    if (phase === this.phase) return;
    this.phase = phase;
    this.since = this.now();
    this.lastPacket = this.lastSound = undefined;
  }

  /** Notes that audio has arrived, with a peak from 0 to 1. */
  audio(level: number): void {
    this.lastPacket = this.now();
    if (level >= AUDIBLE) this.lastSound = this.lastPacket;
  }

  private lacks(last: number | undefined, first: number, next: number): boolean {
    return this.now() >= (last === undefined ? this.since + first : last + next);
  }
}
