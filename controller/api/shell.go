package api

import "strings"

// ShellQuote returns text as one word of a POSIX shell, for a command that is
// suggested to an operator. Text without special characters is returned unchanged.
func ShellQuote(text string) string {
	special := func(r rune) bool {
		alphanumeric := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9'
		return !alphanumeric && !strings.ContainsRune("@.:+_-=/%,", r)
	}
	if text != "" && !strings.ContainsFunc(text, special) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
