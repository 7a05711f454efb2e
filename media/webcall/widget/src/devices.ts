// The microphone and the camera of one call.

export type Kind = "audio" | "video";

export class Devices {
  readonly tracks: Partial<Record<Kind, MediaStreamTrack>> = {};
  private closed = false;

  constructor(
    private readonly processing: boolean,
    private readonly unplugged: (kind: Kind) => void,
  ) {}

  /** Opens devices with one permission prompt, in place of the open ones of those kinds. */
  async open(kinds: Kind[], ids: Partial<Record<Kind, string>>): Promise<void> {
    const on = this.processing;
    const wanted = {
      audio: { echoCancellation: on, noiseSuppression: on, autoGainControl: on },
      video: { width: 640, height: 480 },
    };
    const constraints: MediaStreamConstraints = {};
    for (const kind of kinds) {
      const exact = ids[kind];
      constraints[kind] = { ...wanted[kind], ...(exact && { deviceId: { exact } }) };
    }
    // Phones open only one camera at a time.
    if (kinds.includes("video")) this.tracks.video?.stop();
    for (const track of (await navigator.mediaDevices.getUserMedia(constraints)).getTracks()) {
      const kind = track.kind as Kind;
      this.tracks[kind]?.stop();
      this.tracks[kind] = track;
      track.onended = () => this.unplugged(kind);
    }
    if (this.closed) {
      this.close();
      throw new Error("open a device: the call is over");
    }
  }

  close(): void {
    this.closed = true;
    for (const track of Object.values(this.tracks)) track.stop();
  }
}

/** Names what keeps this page from using any microphone. */
export function pageProblem(): "insecure" | "unsupported" | "micPolicy" | undefined {
  if (!isSecureContext) return "insecure";
  if (!navigator.mediaDevices || !window.AudioContext) return "unsupported";
  const { featurePolicy, permissionsPolicy = featurePolicy } = document as unknown as Record<string, { allowsFeature(name: string): boolean }>;
  return permissionsPolicy?.allowsFeature("microphone") === false ? "micPolicy" : undefined;
}

/** Names the words for an error of getUserMedia. */
export function microphoneProblem(error: unknown): "micRefused" | "micMissing" | "micBusy" {
  const name = (error as Partial<Error>).name ?? "";
  if (/NotAllowed|Security/.test(name)) return "micRefused";
  return /NotFound|Overconstrained/.test(name) ? "micMissing" : "micBusy";
}
