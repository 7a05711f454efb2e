import assert from "node:assert/strict";
import { test } from "node:test";
import { Peer } from "./peer";

/** Returns what a Peer reports when its connection enters a state. */
function reports(iceConnectionState: string, connectionState?: string): string[] {
  const ignore = () => undefined;
  const pc = { iceConnectionState, connectionState, oniceconnectionstatechange: ignore, getStats: () => Promise.resolve([]), close: ignore };
  Object.assign(globalThis, {
    MediaStream: Object,
    RTCPeerConnection: function () {
      return pc;
    },
  });
  const events: string[] = [];
  const peer = new Peer([], [], { track: ignore, checking: ignore, responded: ignore, media: ignore, audio: ignore, connected: () => events.push("connected"), failed: () => events.push("failed") });
  pc.oniceconnectionstatechange();
  peer.close();
  return events;
}

test("a peer is connected only when DTLS is, too", () => {
  assert.deepEqual(reports("connected", "connecting"), []);
  assert.deepEqual(reports("connected", "connected"), ["connected"]);
  assert.deepEqual(reports("connected", "failed"), ["failed"]);
});

test("without connectionState, ICE decides", () => {
  assert.deepEqual(reports("checking"), []);
  assert.deepEqual(reports("completed"), ["connected"]);
});
