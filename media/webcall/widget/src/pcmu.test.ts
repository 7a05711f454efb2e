import assert from "node:assert/strict";
import { test } from "node:test";
import { decode, encode, Framer, JitterBuffer } from "./pcmu";

const loud = btoa("\x80".repeat(160));

test("every code but negative zero survives a round trip", () => {
  for (let code = 0; code < 256; code++) assert.equal(encode(decode(code)), code === 0x7f ? 0xff : code);
  assert.deepEqual([encode(2), encode(-2), decode(0x80) * 32768], [0x80, 0, 32124]);
});

test("a second at any rate makes fifty frames", () => {
  for (const rate of [8000, 44100, 48000]) {
    const stamps: number[] = [];
    new Framer(rate, (_, ts) => stamps.push(ts)).write(new Float32Array(rate));
    assert.deepEqual([stamps.length, stamps[49]], [50, 49 * 160]);
  }
});

test("the jitter buffer fills before playing, and skips a backlog", () => {
  const buffer = new JitterBuffer(8000);
  const out = new Float32Array(16000);
  const played = () => {
    buffer.read(out);
    return out.filter((sample) => sample > 0).length;
  };
  buffer.write(loud);
  buffer.write("not base64!");
  assert.equal(played(), 0);
  for (let i = 0; i < 100; i++) buffer.write(loud);
  const samples = played();
  assert.ok(samples > 600 && samples <= 2400, `${samples} samples`);
});
