// The soft tones that the widget plays itself.

/** The period in seconds, and each note's start, length and frequency. */
const tones = {
  ringback: [4, [[0, 1, 425]]],
  waiting: [5, [[0, 0.3, 523], [0.35, 0.5, 659]]],
} as const;

export type Tone = keyof typeof tones;

/** Returns a function that stops the tone. */
export function playTone(context: AudioContext, tone: Tone): () => void {
  const [period, notes] = tones[tone];
  const rate = context.sampleRate;
  const buffer = context.createBuffer(1, period * rate, rate);
  const samples = buffer.getChannelData(0);
  for (const [start, length, hz] of notes) {
    for (let i = 0; i < length * rate; i++) {
      const t = i / rate;
      samples[Math.round(start * rate) + i] = 0.05 * Math.min(1, 20 * t, 20 * (length - t)) * Math.sin(2 * Math.PI * hz * t);
    }
  }
  const source = new AudioBufferSourceNode(context, { buffer, loop: true });
  source.connect(context.destination);
  source.start();
  return () => source.stop();
}
