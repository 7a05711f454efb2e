// G.711 µ-law frames of 20 ms, to and from samples at the rate of the sound card.

const RATE = 8000;
const FRAME = 160;
const BIAS = 0x84;
/** The jitter buffer starts to play at 80 ms, and skips back to that from 300 ms. */
const TARGET = 4 * FRAME;
const LIMIT = 15 * FRAME;

export function encode(sample: number): number {
  const magnitude = Math.min(Math.round(Math.abs(sample) * 32768), 32635) + BIAS;
  const exponent = 24 - Math.clz32(magnitude);
  return ~((sample < 0 ? 0x80 : 0) | (exponent << 4) | ((magnitude >> (exponent + 3)) & 15)) & 255;
}

export function decode(byte: number): number {
  const bits = ~byte;
  const magnitude = ((((bits & 15) << 3) + BIAS) << ((bits >> 4) & 7)) - BIAS;
  return (bits & 0x80 ? -magnitude : magnitude) / 32768;
}

/** Cuts low-pass filtered samples into frames. */
export class Framer {
  private position = 0;
  private previous = 0;
  private frame = "";
  private ts = 0;

  constructor(
    private readonly rate: number,
    private readonly emit: (base64: string, ts: number) => void,
  ) {}

  write(samples: Float32Array): void {
    for (const sample of samples) {
      for (; this.position < 1; this.position += this.rate / RATE) {
        this.frame += String.fromCharCode(encode(this.previous + (sample - this.previous) * this.position));
        if (this.frame.length < FRAME) continue;
        this.emit(btoa(this.frame), this.ts);
        this.frame = "";
        this.ts = (this.ts + FRAME) >>> 0;
      }
      this.position--;
      this.previous = sample;
    }
  }
}

/** Frames come over TCP, so they are in order and need no timestamps. */
export class JitterBuffer {
  private samples: number[] = [];
  private position = 0;
  private playing = false;

  constructor(private readonly rate: number) {}

  /** Returns the frame's peak. */
  write(base64: string): number {
    let peak = 0;
    try {
      for (const byte of atob(base64)) {
        const sample = decode(byte.charCodeAt(0));
        this.samples.push(sample);
        peak = Math.max(peak, sample);
      }
    } catch {
      // A malformed frame is a lost frame.
    }
    if (this.samples.length > LIMIT) this.samples = this.samples.slice(-TARGET);
    if (this.samples.length >= TARGET) this.playing = true;
    return peak;
  }

  read(out: Float32Array): void {
    out.fill(0);
    for (let i = 0; i < out.length && this.playing; i++) {
      const index = Math.floor(this.position);
      const a = this.samples[index];
      const b = this.samples[index + 1];
      if (a === undefined || b === undefined) {
        this.playing = false;
      } else {
        out[i] = a + (b - a) * (this.position - index);
        this.position += RATE / this.rate;
      }
    }
    this.samples.splice(0, Math.floor(this.position));
    this.position %= 1;
  }
}
