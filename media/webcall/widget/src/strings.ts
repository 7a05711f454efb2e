// Everything that the widget says, in English and in Simplified Chinese. {} stands for a value.

const phrases = {
  title: ["Web call", "网页通话"],
  call: ["Call", "呼叫"],
  again: ["Call again", "再次呼叫"],
  videoCall: ["Video call", "视频通话"],
  hangup: ["Hang up", "挂断"],
  mute: ["Mute", "静音"],
  camera: ["Camera", "摄像头"],
  keypad: ["Keypad", "拨号盘"],
  chat: ["Chat", "聊天"],
  unread: ["Chat, {} unread", "聊天，{} 条未读"],
  devices: ["Devices", "设备"],
  microphone: ["Microphone", "麦克风"],
  speaker: ["Speaker", "扬声器"],
  close: ["Close", "关闭"],
  send: ["Send", "发送"],
  message: ["Message", "消息"],
  noLines: ["No messages yet", "暂无消息"],
  undelivered: ["Not delivered", "未送达"],
  agent: ["Agent", "客服"],
  visitor: ["You", "我"],
  star: ["Star", "星号"],
  hash: ["Hash", "井号"],
  selfView: ["Your picture", "您的画面"],
  farView: ["The agent’s picture", "客服的画面"],
  sound: ["Turn on sound", "开启声音"],

  connecting: ["Connecting…", "正在连接…"],
  allowMic: ["Allow the microphone if your browser asks.", "如浏览器询问，请允许使用麦克风。"],
  ringing: ["Ringing…", "正在振铃…"],
  queued: ["All agents are busy. Please hold.", "客服正忙，请稍候。"],
  position: ["You are number {} in the queue.", "您排在第 {} 位。"],
  etaShort: ["Less than a minute to wait.", "预计等待不到 1 分钟。"],
  eta: ["About {} min to wait.", "预计等待约 {} 分钟。"],
  connected: ["Connected", "通话中"],
  held: ["On hold", "通话保持中"],
  reconnecting: ["Reconnecting…", "正在重新连接…"],
  offline: ["You are offline. Waiting for the network…", "网络已断开，正在等待恢复…"],

  ended: ["Call ended", "通话已结束"],
  moved: ["The call goes on in another tab.", "通话已转到另一个标签页。"],
  busy: ["The line is busy.", "线路正忙。"],
  nobody: ["Nobody is available right now.", "目前没有客服可以接听。"],
  forbidden: ["Calls from this page are not allowed.", "不允许从此页面发起呼叫。"],
  unverified: ["We could not confirm who you are. Reload the page and call again.", "无法验证您的身份，请刷新页面后再次呼叫。"],
  unknown: ["The team you are calling was not found.", "找不到您呼叫的客服组。"],
  tooMany: ["There are too many calls right now.", "当前呼叫过多。"],
  noMedia: ["Your browser and the agent’s phone have no audio format in common.", "您的浏览器与客服话机的音频格式不兼容。"],
  unavailable: ["The call service is unavailable right now.", "通话服务暂时不可用。"],
  timeout: ["The call ended because there was no response.", "长时间没有响应，通话已结束。"],
  unreachable: ["The call service cannot be reached. Check your network.", "无法连接通话服务，请检查网络。"],
  lost: ["The connection was lost. Check your network and call again.", "连接已中断，请检查网络后再次呼叫。"],
  failed: ["The call failed. Please try again.", "呼叫失败，请重试。"],
  retrySeconds: ["Try again in {} s.", "请在 {} 秒后重试。"],
  retryMinutes: ["Try again in {} min.", "请在 {} 分钟后重试。"],

  micRefused: ["The microphone is blocked. Allow the microphone in your browser’s settings for this site.", "麦克风已被禁用，请在浏览器的网站设置中允许使用麦克风。"],
  micMissing: ["No microphone was found. Connect one and call again.", "未找到麦克风，请连接后再次呼叫。"],
  micBusy: ["The microphone is in use. Close the other app and call again.", "麦克风被占用，请关闭其他应用后再次呼叫。"],
  insecure: ["Calls need a secure page. Open this page over HTTPS.", "通话需要安全连接，请通过 HTTPS 打开此页面。"],
  unsupported: ["This browser cannot make calls. Use a current Chrome, Edge, Firefox or Safari.", "此浏览器不支持通话，请使用新版 Chrome、Edge、Firefox 或 Safari。"],
  soundBlocked: ["Your browser has paused the sound.", "浏览器已暂停声音播放。"],
  noCamera: ["The camera is unavailable, so this is a voice call.", "摄像头不可用，已改为语音通话。"],
  noFarVideo: ["The agent is not sending video.", "客服未开启视频。"],
  audioOnly: ["Video is not possible on this connection, so this is a voice call.", "当前连接不支持视频，已改为语音通话。"],
  deviceFailed: ["That device is unavailable. Choose another under Devices.", "该设备不可用，请在“设备”中另选一个。"],
} as const;

export type Phrase = keyof typeof phrases;
export type Language = "en" | "zh-Hans";

/** Returns the first language that the widget speaks, or English. */
export function language(tags: (string | undefined)[]): Language {
  return /^zh/i.test(tags.find((tag) => /^(en|zh)\b/i.test(tag ?? "")) ?? "") ? "zh-Hans" : "en";
}

export function translate(lang: Language, phrase: Phrase, value?: number): string {
  return phrases[phrase][lang === "en" ? 0 : 1].replace("{}", String(value));
}
