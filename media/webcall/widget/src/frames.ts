// Audio over the WebSocket, for networks that block WebRTC.

import { Framer, JitterBuffer } from "./pcmu";

export class FrameAudio {
  /** The far end's sound. */
  readonly stream: MediaStream;
  private readonly buffer: JitterBuffer;
  private readonly input: AudioNode;
  private source?: MediaStreamAudioSourceNode;

  /** Runs until the context is closed. */
  constructor(
    private readonly context: AudioContext,
    send: (base64: string, ts: number) => void,
  ) {
    const framer = new Framer(context.sampleRate, send);
    this.buffer = new JitterBuffer(context.sampleRate);
    // An AudioWorklet would need a script URL, which CORS, the site's CSP and Trusted Types must all allow.
    const processor = context.createScriptProcessor(1024, 1, 1);
    processor.onaudioprocess = ({ inputBuffer, outputBuffer }) => {
      framer.write(inputBuffer.getChannelData(0));
      this.buffer.read(outputBuffer.getChannelData(0));
    };
    // Three sections make a sixth-order Butterworth filter; Q is in dB.
    const lowPass = (from: AudioNode) =>
      [-5.72, -3.01, 5.72].reduce<AudioNode>((node, Q) => node.connect(new BiquadFilterNode(context, { frequency: 3400, Q })), from);
    const output = context.createMediaStreamDestination();
    this.input = context.createGain();
    lowPass(lowPass(this.input).connect(processor)).connect(output);
    // Some browsers run a processor only if it leads to the speakers.
    processor.connect(new GainNode(context, { gain: 0 })).connect(context.destination);
    this.stream = output.stream;
  }

  capture(track: MediaStreamTrack): void {
    this.source?.disconnect();
    this.source = this.context.createMediaStreamSource(new MediaStream([track]));
    this.source.connect(this.input);
  }

  /** Returns the frame's peak. */
  play(base64: string): number {
    return this.buffer.write(base64);
  }
}
