import assert from "node:assert/strict";
import { test } from "node:test";
import { type Phase, Silence } from "./silence";

/** Enters a phase, and plays spans of ms with a level, or without packets. */
function after(phase: Phase, ...spans: [number, number?][]): Silence {
  let time = 0;
  const silence = new Silence(() => time);
  silence.audio(1);
  silence.enter(phase);
  for (const [ms, level] of spans) {
    time += ms;
    if (level !== undefined) silence.audio(level);
  }
  return silence;
}

for (const phase of ["queued", "held"] as const) {
  test(`a silent ${phase} call has a tone, with packets or without`, () => {
    assert.equal(after(phase, [1500]).tone, "waiting");
    assert.equal(after(phase, [1500, 0.001]).tone, "waiting");
    assert.equal(after(phase, [100, 0.1], [4000]).tone, "waiting");
  });

  test(`a ${phase} call has no tone before, over or between pieces of music`, () => {
    assert.equal(after(phase, [1000]).tone, undefined);
    assert.equal(after(phase, [9000], [20, 0.01]).tone, undefined);
    assert.equal(after(phase, [9000, 0.1], [3000, 0]).tone, undefined);
  });
}

test("ringback stands in for early media that never comes, but not for a menu that waits", () => {
  assert.equal(after("ringing").tone, "ringback");
  assert.equal(after("early", [1500]).tone, "ringback");
  assert.equal(after("early", [100, 0.1], [60_000]).tone, undefined);
});

test("missing audio is noticed, but neither a quiet agent nor a hold", () => {
  assert.ok(after("connected", [5000]).noAudio);
  assert.ok(after("connected", [100, 0.1], [15_000]).noAudio);
  assert.ok(!after("connected", [100, 0.1], [10_000]).noAudio);
  assert.ok(!after("connected", [60_000, 0]).noAudio);
  assert.ok(!after("held", [60_000]).noAudio);
});

test("audio that stops, as in a hold without signalling, has a tone until it is back", () => {
  assert.equal(after("connected", [100, 0.1], [8000]).tone, "waiting");
  assert.equal(after("connected", [100, 0.1], [8000], [20, 0]).tone, undefined);
  assert.equal(after("connected", [100, 0.1], [5000]).tone, undefined);
  assert.equal(after("connected", [60_000]).tone, undefined);
});
