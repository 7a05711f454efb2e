package pnadmin

import (
	"net/url"

	"bellwether/appliance/config"
	"bellwether/controller/api"
	"bellwether/controller/state"
)

// The settings that say where a ring's alarms go. A cluster has them in its configuration.
var (
	webhookSetting = api.Setting{Name: api.WebhookSetting, Text: "the URL that gets a JSON POST when an alarm is raised or cleared; only its host is shown"}
	syslogSetting  = api.Setting{Name: "alarms.syslog", Text: "the syslog that gets the same: udp://HOST:PORT, tcp://HOST:PORT, or local at the PN that sends"}
)

// targets are the values of those settings.
type targets struct{ webhook, syslog string }

func targetsOf(st *state.State) (t targets) {
	t.webhook, _ = st.Setting(webhookSetting.Name)
	t.syslog, _ = st.Setting(syslogSetting.Name)
	return t
}

// parseWebhook takes what is shown of the present URL for that URL, since a form sends it back.
func parseWebhook(st *state.State, value string) (string, error) {
	if now := targetsOf(st).webhook; value == hostOnly(now) {
		return now, nil
	}
	return config.ParseAlarmWebhook(value)
}

// hostOnly leaves out the parts of a URL that may hold a secret.
func hostOnly(webhook string) string {
	u, err := url.Parse(webhook)
	if err != nil || webhook == "" {
		return ""
	}
	return u.Scheme + "://" + u.Host + "/..."
}
