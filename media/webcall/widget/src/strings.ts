// Everything that the widget says, in the order of languages. {} stands for a value.

import type { Options, Phrase } from "./api";

export const languages = ["en", "zh", "de", "es", "fr"];

export const phrases: Record<Phrase, [string, string, string, string, string]> = {
  title: ["Web call", "网页通话", "Webanruf", "Llamada web", "Appel web"],
  call: ["Call", "呼叫", "Anrufen", "Llamar", "Appeler"],
  again: ["Call again", "再次呼叫", "Erneut anrufen", "Volver a llamar", "Rappeler"],
  videoCall: ["Video call", "视频通话", "Videoanruf", "Videollamada", "Appel vidéo"],
  startChat: ["Start chat", "开始聊天", "Chat starten", "Iniciar chat", "Démarrer le chat"],
  endChat: ["End chat", "结束聊天", "Chat beenden", "Finalizar chat", "Terminer le chat"],
  hangup: ["Hang up", "挂断", "Auflegen", "Colgar", "Raccrocher"],
  mute: ["Mute", "静音", "Stumm", "Silenciar", "Muet"],
  camera: ["Camera", "摄像头", "Kamera", "Cámara", "Caméra"],
  keypad: ["Keypad", "拨号盘", "Tasten", "Teclado", "Clavier"],
  chat: ["Chat", "聊天", "Chat", "Chat", "Chat"],
  unread: ["Chat, {} unread", "聊天，{} 条未读", "Chat, {} ungelesen", "Chat, {} sin leer", "Chat, {} à lire"],
  devices: ["Devices", "设备", "Geräte", "Ajustes", "Réglages"],
  microphone: ["Microphone", "麦克风", "Mikrofon", "Micrófono", "Micro"],
  speaker: ["Speaker", "扬声器", "Lautsprecher", "Altavoz", "Haut-parleur"],
  close: ["Close", "关闭", "Schließen", "Cerrar", "Fermer"],
  minimize: ["Minimise", "最小化", "Minimieren", "Minimizar", "Réduire"],
  expand: ["Expand", "展开", "Vergrößern", "Ampliar", "Agrandir"],
  send: ["Send", "发送", "Senden", "Enviar", "Envoyer"],
  message: ["Message", "消息", "Nachricht", "Mensaje", "Message"],
  noLines: ["No messages yet", "暂无消息", "Noch keine Nachrichten", "Aún no hay mensajes", "Aucun message"],
  pending: ["Not sent yet", "尚未发送", "Noch nicht gesendet", "Aún no enviado", "Pas encore envoyé"],
  undelivered: ["Not delivered", "未送达", "Nicht zugestellt", "No entregado", "Non distribué"],
  agent: ["Agent", "客服", "Mitarbeiter", "Agente", "Conseiller"],
  visitor: ["You", "我", "Sie", "Usted", "Vous"],
  star: ["Star", "星号", "Stern", "Asterisco", "Étoile"],
  hash: ["Hash", "井号", "Raute", "Almohadilla", "Dièse"],
  selfView: ["Your picture", "您的画面", "Ihr Bild", "Su imagen", "Votre image"],
  farView: ["The agent’s picture", "客服的画面", "Bild der Gegenseite", "Imagen del agente", "Image du conseiller"],
  sound: ["Turn on sound", "开启声音", "Ton einschalten", "Activar el sonido", "Activer le son"],

  available: ["Available now", "客服在线", "Jetzt erreichbar", "Disponible ahora", "Disponible"],
  allBusy: ["All agents are busy", "客服正忙", "Alle sind im Gespräch", "Agentes ocupados", "Conseillers occupés"],
  away: ["Away right now", "客服暂时离开", "Gerade nicht erreichbar", "No disponible ahora", "Indisponible pour le moment"],
  closed: ["Closed right now", "非工作时间", "Zurzeit geschlossen", "Cerrado ahora", "Fermé pour le moment"],
  opens: ["Opens {}", "{} 开始服务", "Öffnet {}", "Abre {}", "Ouvre {}"],

  formIntro: ["Before we connect you", "接通前请填写", "Bevor wir Sie verbinden", "Antes de conectarle", "Avant la mise en relation"],
  name: ["Name", "姓名", "Name", "Nombre", "Nom"],
  number: ["Phone number", "电话号码", "Telefonnummer", "Teléfono", "Téléphone"],
  email: ["Email", "电子邮箱", "E-Mail", "Correo electrónico", "E-mail"],
  subject: ["Subject", "主题", "Betreff", "Asunto", "Objet"],
  details: ["Details", "详情", "Details", "Detalles", "Détails"],
  required: ["This is required.", "此项为必填项。", "Dies ist ein Pflichtfeld.", "Este campo es obligatorio.", "Ce champ est obligatoire."],
  invalid: ["Please check this entry.", "请检查此项。", "Bitte prüfen Sie diese Angabe.", "Compruebe este campo.", "Vérifiez ce champ."],
  tooLong: ["At most {} characters.", "最多 {} 个字符。", "Höchstens {} Zeichen.", "Máximo {} caracteres.", "{} caractères maximum."],
  numberOrEmail: ["Enter a phone number or an email address.", "请填写电话号码或电子邮箱。", "Geben Sie eine Telefonnummer oder eine E-Mail-Adresse ein.", "Escriba un teléfono o un correo electrónico.", "Saisissez un téléphone ou une adresse e-mail."],
  numberOrText: ["Enter a phone number or a message.", "请填写电话号码或留言。", "Geben Sie eine Telefonnummer oder eine Nachricht ein.", "Escriba un teléfono o un mensaje.", "Saisissez un téléphone ou un message."],
  leave: ["Leave a message", "留言", "Nachricht hinterlassen", "Dejar un mensaje", "Laisser un message"],
  mailbox: ["Voicemail", "语音信箱", "Mailbox", "Buzón de voz", "Messagerie vocale"],
  voicemail: ["Call voicemail", "语音留言", "Mailbox anrufen", "Llamar al buzón de voz", "Appeler la messagerie"],
  sending: ["Sending…", "正在发送…", "Wird gesendet…", "Enviando…", "Envoi…"],
  thanks: ["Thank you", "谢谢", "Vielen Dank", "Gracias", "Merci"],
  sent: ["We have received your message.", "我们已收到您的留言。", "Wir haben Ihre Nachricht erhalten.", "Hemos recibido su mensaje.", "Nous avons reçu votre message."],
  notSent: ["Your message was not sent. Please try again later.", "留言未发送，请稍后重试。", "Ihre Nachricht wurde nicht gesendet. Bitte versuchen Sie es später erneut.", "Su mensaje no se ha enviado. Inténtelo más tarde.", "Votre message n’a pas été envoyé. Réessayez plus tard."],

  connecting: ["Connecting…", "正在连接…", "Wird verbunden…", "Conectando…", "Connexion…"],
  allowMic: ["Allow the microphone if your browser asks.", "如浏览器询问，请允许使用麦克风。", "Erlauben Sie das Mikrofon, wenn Ihr Browser fragt.", "Permita el micrófono si su navegador lo pide.", "Autorisez le micro si votre navigateur le demande."],
  ringing: ["Ringing…", "正在振铃…", "Es klingelt…", "Llamando…", "Appel en cours…"],
  waiting: ["Waiting for an agent…", "正在等待客服…", "Bitte warten Sie…", "Esperando a un agente…", "En attente d’un conseiller…"],
  queued: ["All agents are busy. Please hold.", "客服正忙，请稍候。", "Alle sind im Gespräch. Bitte warten Sie.", "Agentes ocupados. Espere, por favor.", "Conseillers occupés. Veuillez patienter."],
  position: ["You are number {} in the queue.", "您排在第 {} 位。", "Sie sind Nummer {} in der Warteschlange.", "Es el número {} en la cola.", "Vous êtes numéro {} dans la file d’attente."],
  etaShort: ["Less than a minute to wait.", "预计等待不到 1 分钟。", "Wartezeit: unter einer Minute.", "Menos de un minuto de espera.", "Moins d’une minute d’attente."],
  eta: ["About {} min to wait.", "预计等待约 {} 分钟。", "Wartezeit: etwa {} Min.", "Aprox. {} min de espera.", "Environ {} min d’attente."],
  connected: ["Connected", "通话中", "Verbunden", "Conectado", "Connecté"],
  held: ["On hold", "通话保持中", "Anruf wird gehalten", "En espera", "En attente"],
  reconnecting: ["Reconnecting…", "正在重新连接…", "Wird neu verbunden…", "Reconectando…", "Reconnexion…"],
  offline: ["You are offline. Waiting for the network…", "网络已断开，正在等待恢复…", "Sie sind offline. Warten auf das Netz…", "Sin conexión. Esperando a la red…", "Vous êtes hors ligne. En attente du réseau…"],

  ended: ["Call ended", "通话已结束", "Anruf beendet", "Llamada finalizada", "Appel terminé"],
  chatEnded: ["Chat ended", "聊天已结束", "Chat beendet", "Chat finalizado", "Chat terminé"],
  moved: ["The call goes on in another tab.", "通话已转到另一个标签页。", "Der Anruf läuft in einem anderen Tab weiter.", "La llamada continúa en otra pestaña.", "L’appel continue dans un autre onglet."],
  busy: ["The line is busy.", "线路正忙。", "Die Leitung ist besetzt.", "La línea está ocupada.", "La ligne est occupée."],
  nobody: ["Nobody is available right now.", "目前没有客服可以接听。", "Zurzeit ist niemand erreichbar.", "No hay nadie disponible ahora.", "Personne n’est disponible pour le moment."],
  forbidden: ["Calls from this page are not allowed.", "不允许从此页面发起呼叫。", "Anrufe von dieser Seite sind nicht erlaubt.", "Esta página no permite llamadas.", "Cette page n’autorise pas les appels."],
  unverified: ["We could not confirm who you are. Reload the page and call again.", "无法验证您的身份，请刷新页面后再次呼叫。", "Wir konnten Sie nicht identifizieren. Laden Sie die Seite neu.", "No hemos podido identificarle. Recargue la página.", "Nous n’avons pas pu vous identifier. Rechargez la page."],
  unknown: ["The team you are calling was not found.", "找不到您呼叫的客服组。", "Das Team wurde nicht gefunden.", "No se ha encontrado el equipo.", "L’équipe est introuvable."],
  tooMany: ["There are too many calls right now.", "当前呼叫过多。", "Zurzeit gibt es zu viele Anrufe.", "Hay demasiadas llamadas ahora.", "Il y a trop d’appels pour le moment."],
  noMedia: ["Your browser and the agent’s phone have no audio format in common.", "您的浏览器与客服话机的音频格式不兼容。", "Ihr Browser und das Telefon haben kein gemeinsames Audioformat.", "Su navegador y el teléfono no tienen un formato de audio común.", "Votre navigateur et le téléphone n’ont aucun format audio commun."],
  unavailable: ["The call service is unavailable right now.", "通话服务暂时不可用。", "Der Dienst ist zurzeit nicht verfügbar.", "El servicio no está disponible ahora.", "Le service est indisponible pour le moment."],
  timeout: ["The call ended because there was no response.", "长时间没有响应，通话已结束。", "Anruf beendet: keine Antwort.", "Llamada finalizada: sin respuesta.", "Appel terminé\u00a0: aucune réponse."],
  unreachable: ["The call service is not responding. Please try again later.", "通话服务没有响应，请稍后重试。", "Der Dienst antwortet nicht. Bitte versuchen Sie es später erneut.", "El servicio no responde. Inténtelo más tarde.", "Le service ne répond pas. Réessayez plus tard."],
  lost: ["The connection was lost.", "连接已中断。", "Die Verbindung wurde unterbrochen.", "Se ha perdido la conexión.", "La connexion a été perdue."],
  noNetwork: ["You are offline. Check your network.", "网络已断开，请检查网络。", "Sie sind offline. Prüfen Sie Ihre Verbindung.", "Sin conexión. Compruebe la red.", "Vous êtes hors ligne. Vérifiez votre réseau."],
  failed: ["The call failed. Please try again.", "呼叫失败，请重试。", "Der Anruf ist fehlgeschlagen. Bitte versuchen Sie es erneut.", "La llamada ha fallado. Inténtelo de nuevo.", "L’appel a échoué. Réessayez."],
  retrySeconds: ["Try again in {} s.", "请在 {} 秒后重试。", "Versuchen Sie es in {} s erneut.", "Inténtelo en {} s.", "Réessayez dans {} s."],
  retryMinutes: ["Try again in {} min.", "请在 {} 分钟后重试。", "Versuchen Sie es in {} Min. erneut.", "Inténtelo en {} min.", "Réessayez dans {} min."],

  micRefused: ["The microphone is blocked. Allow the microphone in your browser’s settings for this site.", "麦克风已被禁用，请在浏览器的网站设置中允许使用麦克风。", "Das Mikrofon ist blockiert. Erlauben Sie es in den Einstellungen Ihres Browsers.", "El micrófono está bloqueado. Permítalo en los ajustes de su navegador.", "Le micro est bloqué. Autorisez-le dans les réglages de votre navigateur."],
  micPolicy: ["This page does not allow the microphone.", "此页面不允许使用麦克风。", "Diese Seite erlaubt das Mikrofon nicht.", "Esta página no permite el micrófono.", "Cette page n’autorise pas le micro."],
  micMissing: ["No microphone was found. Connect one and call again.", "未找到麦克风，请连接后再次呼叫。", "Es wurde kein Mikrofon gefunden.", "No se ha encontrado un micrófono.", "Le micro est introuvable."],
  micBusy: ["The microphone is in use. Close the other app and call again.", "麦克风被占用，请关闭其他应用后再次呼叫。", "Das Mikrofon ist belegt. Schließen Sie die andere App.", "El micrófono está ocupado. Cierre la otra aplicación.", "Le micro est occupé. Fermez l’autre application."],
  insecure: ["Calls need a secure page. Open this page over HTTPS.", "通话需要安全连接，请通过 HTTPS 打开此页面。", "Öffnen Sie diese Seite für Anrufe über HTTPS.", "Para llamar, abra esta página con HTTPS.", "Pour appeler, ouvrez cette page en HTTPS."],
  unsupported: ["This browser cannot make calls. Use a current Chrome, Edge, Firefox or Safari.", "此浏览器不支持通话，请使用新版 Chrome、Edge、Firefox 或 Safari。", "Ihr Browser kann nicht anrufen. Nutzen Sie Chrome, Edge, Firefox oder Safari.", "Su navegador no permite llamadas. Use Chrome, Edge, Firefox o Safari.", "Votre navigateur ne permet pas les appels. Utilisez Chrome, Edge, Firefox ou Safari."],
  soundBlocked: ["Your browser has paused the sound.", "浏览器已暂停声音播放。", "Ihr Browser hat den Ton angehalten.", "Su navegador ha pausado el sonido.", "Votre navigateur a coupé le son."],
  noAudio: ["No audio is arriving from the agent.", "未收到客服的声音。", "Von der Gegenseite kommt kein Ton.", "No llega el sonido del agente.", "Le son du conseiller n’arrive pas."],
  noCamera: ["The camera is unavailable, so this is a voice call.", "摄像头不可用，已改为语音通话。", "Die Kamera ist nicht verfügbar: Anruf ohne Video.", "La cámara no está disponible: llamada sin vídeo.", "La caméra est indisponible\u00a0: appel sans vidéo."],
  noFarVideo: ["The agent is not sending video.", "客服未开启视频。", "Von der Gegenseite kommt kein Video.", "El agente no envía vídeo.", "Le conseiller n’envoie pas de vidéo."],
  audioOnly: ["Video is not possible on this connection, so this is a voice call.", "当前连接不支持视频，已改为语音通话。", "Diese Verbindung erlaubt kein Video.", "Esta conexión no permite vídeo.", "Cette connexion ne permet pas la vidéo."],
  digitsOnly: ["Only 0-9", "仅 0-9", "Nur 0-9", "Solo 0-9", "Seulement 0-9"],
  deviceFailed: ["That device is unavailable. Choose another under Devices.", "该设备不可用，请在“设备”中另选一个。", "Das Gerät ist nicht verfügbar. Wählen Sie ein anderes.", "El dispositivo no está disponible. Elija otro.", "L’appareil est indisponible. Choisissez-en un autre."],
};

export type Translate = (phrase: Phrase, value?: number | string) => string;

/** Returns the index in languages, or -1. */
export const column = (tag = "") => languages.indexOf(tag.toLowerCase().split(/[-_]/)[0] ?? "");

/** Returns the first language that the widget speaks, or English. */
export function language(tags: (string | undefined)[]): string {
  const lang = languages[column(tags.find((tag) => column(tag) >= 0))] ?? "en";
  return lang === "zh" ? "zh-Hans" : lang;
}

export function translator(lang: string, texts: Options["texts"] = {}): Translate {
  return (phrase, value = "") => (texts[phrase] ?? phrases[phrase][column(lang)] ?? phrases[phrase][0]).replace("{}", String(value));
}

/** Names a time to come in the visitor's time zone: "tomorrow 09:00", "Monday 09:00" or "4 Jan 09:00". */
export function when(time: Date, now: Date, locale: string): string {
  const midnight = (date: Date) => new Date(date).setHours(0, 0, 0, 0);
  const days = Math.round((midnight(time) - midnight(now)) / 86_400_000);
  const day =
    days < 2
      ? new Intl.RelativeTimeFormat(locale, { numeric: "auto" }).format(days, "day")
      : time.toLocaleDateString(locale, days < 7 ? { weekday: "long" } : { day: "numeric", month: "short" });
  return midnight(time) === +time ? day : `${day} ${time.toLocaleTimeString(locale, { timeStyle: "short" })}`;
}
