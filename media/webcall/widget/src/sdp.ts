// Reads the direction of a stream from an SDP answer.

/** Returns the direction as the proxy sees it; a rejected or absent stream is inactive. */
export function direction(sdp: string, kind: "audio" | "video"): string {
  const [session = "", ...sections] = sdp.split(/^m=/m);
  const section = sections.find((s) => s.startsWith(kind));
  if (!section || /^\w+ 0 /.test(section)) return "inactive";
  const attribute = /^a=(sendrecv|sendonly|recvonly|inactive)\b/m;
  return (attribute.exec(section) ?? attribute.exec(session))?.[1] ?? "sendrecv";
}
