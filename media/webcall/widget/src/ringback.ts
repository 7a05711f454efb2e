// A soft ringing tone: one second in four.

/** Returns a function that stops the tone. */
export function ringback(context: AudioContext): () => void {
  const rate = context.sampleRate;
  const buffer = context.createBuffer(1, 4 * rate, rate);
  const samples = buffer.getChannelData(0);
  for (let i = 0; i < rate; i++) {
    const t = i / rate;
    samples[i] = 0.05 * Math.min(1, 20 * t, 20 * (1 - t)) * Math.sin(2 * Math.PI * 425 * t);
  }
  const source = new AudioBufferSourceNode(context, { buffer, loop: true });
  source.connect(context.destination);
  source.start();
  return () => source.stop();
}
