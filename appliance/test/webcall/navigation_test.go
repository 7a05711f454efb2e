//go:build integration || soak

package webcall

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"bellwether/packaging/soak"
)

// example returns the last block of a language in the section of the manual on single-page apps, for a proxy.
func example(t *testing.T, language, proxy string) string {
	t.Helper()
	manual, err := os.ReadFile("../../../docs/guides/webcall-widget.md")
	must(t, err)
	block := regexp.MustCompile("(?s)single-page apps.*?```" + language + "\n(.*?)```").FindSubmatch(manual)
	if block == nil {
		t.Fatalf("the manual has no example in %s", language)
	}
	// A browser would take the test's tone for noise.
	return strings.NewReplacer("https://call.example.org/", proxy, " async", ` data-processing="off" async`,
		"create({ group", "create({ processing: false, group").Replace(string(block[1]))
}

func bundle(t *testing.T, jsx string) []byte {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "../../../packaging/widget.sh", "bundle")
	cmd.Stdin, cmd.Stderr = strings.NewReader(jsx), os.Stderr
	script, err := cmd.Output()
	must(t, err)
	return script
}

// reactApp remounts the manual's component at each link.
const reactApp = `
import { StrictMode, useState } from "react";
import { createRoot } from "react-dom/client";
function App() {
  const [page, setPage] = useState(Number(location.pathname.split("/")[2]));
  const follow = (event) => (event.preventDefault(), history.pushState({}, "", event.target.href), setPage(page + 1));
  return <main key={page}><h1>{page}</h1><a href={page + 1} onClick={follow}>Next</a><CallButton group="sales" /></main>;
}
createRoot(document.querySelector("div")).render(<StrictMode><App /></StrictMode>);`

// appPages serves /KIND/N, with a heading N and a link to the next.
func appPages(t *testing.T, proxy, script string) http.Handler {
	mux := http.NewServeMux()
	for path, code := range map[string][]byte{"/turbo.js": bundle(t, `import "@hotwired/turbo"`), "/react.js": bundle(t, example(t, "jsx", proxy)+reactApp)} {
		mux.HandleFunc(path, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "text/javascript")
			_, _ = w.Write(code)
		})
	}
	const turbo = `<script type="module" src="/turbo.js"></script>`
	tag := strings.NewReplacer("<head>", "", "</head>", "").Replace(example(t, "html", proxy))
	mux.HandleFunc("/{kind}/{n}", func(w http.ResponseWriter, r *http.Request) {
		var n int
		_, _ = fmt.Sscan(r.PathValue("n"), &n)
		link := fmt.Sprintf(`<h1>%d</h1><a href="%d">Next</a>`, n, n+1)
		parts := map[string][2]string{
			"plain": {"", link + tag}, "turbo-head": {turbo + tag, link}, "turbo-body": {turbo, link + tag},
			"react": {`<script type="module" src="/react.js"></script>`, "<div></div>"},
		}[r.PathValue("kind")]
		w.Header().Set("Cross-Origin-Embedder-Policy", "require-corp")
		_, _ = fmt.Fprintf(w, `<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Shop</title><script>%s</script>%s</head><body>%s</body>`, script, parts[0], parts[1])
	})
	return mux
}

func (s shop) callFrom(t *testing.T, kind string) *tab {
	t.Helper()
	visitor := s.browser.newTab(t)
	visitor.navigate(t, s.apps+"/"+kind+"/0")
	visitor.state(t, "idle")
	visitor.press(t, "call")
	s.agent.answer(t)
	talk(t, visitor, s.agent)
	return visitor
}

func (p *tab) follow(t *testing.T, to int) {
	t.Helper()
	if url := evaluate[string](t, p, `document.querySelector("a").href`); strings.Contains(url, "/plain/") { // no script can wait across its load
		p.navigate(t, url)
		return
	}
	evaluate[bool](t, p, `setTimeout(() => document.querySelector("a").click()), true`)
	p.until(t, fmt.Sprint("page ", to, " is shown"), fmt.Sprintf(`document.querySelector("h1")?.textContent === "%d"`, to))
}

func (s shop) navigation(t *testing.T) {
	rounds, kinds := 2, []string{"turbo-head", "turbo-body", "react"}
	if soak.Enabled {
		rounds, kinds = 20, append(kinds, "plain")
	}
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			visitor := s.callFrom(t, kind)
			for n := 1; n <= rounds; n++ {
				visitor.follow(t, n)
				visitor.hears(t, s.agent.hz)
				visitor.until(t, "the sound plays", `part("[data-role=remote]")?.paused === false`)
				visitor.has(t, "[prompts, faults]", "1,")
				visitor.reload(t)
				visitor.hears(t, s.agent.hz)
			}
			visitor.follow(t, rounds+1)
			talk(t, visitor, s.agent)
			visitor.press(t, "hangup")
			s.agent.event(t, "CALL_CLOSED")
			visitor.follow(t, rounds+2)
			visitor.until(t, "the next page has one button",
				`document.querySelectorAll("bellwether-call").length === 1 && part("[data-action=call]").checkVisibility()`)
		})
	}
}

func (s shop) popUp(t *testing.T) {
	visitor := s.callFrom(t, "plain")
	evaluate[bool](t, visitor, `window.popUp = open("1"), true`)
	visitor.until(t, "the pop-up has its widget", `popUp.widget?.()?.dataset.availability`)
	visitor.has(t, "[widget().dataset.state, popUp.widget().dataset.state]", "connected,idle")
	evaluate[bool](t, visitor, `popUp.close(), true`)
	talk(t, visitor, s.agent)
	visitor.press(t, "hangup")
	s.agent.event(t, "CALL_CLOSED")
}
