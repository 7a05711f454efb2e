package diskspace

import "testing"

func TestLevels(t *testing.T) {
	const mb, gb = 1 << 20, 1 << 30
	for _, tt := range []struct {
		name         string
		usage        Usage
		before, want Level
		text         string
	}{
		{"a small tmpfs is half full", Usage{64 * mb, 32 * mb, 1e6, 1e6}, OK, OK, "32 of 64 MB free"},
		{"less than a quarter of it is left", Usage{64 * mb, 15 * mb, 1e6, 1e6}, OK, Low, "15 of 64 MB free"},
		{"a little more does not end the alarm", Usage{64 * mb, 19 * mb, 0, 0}, Low, Low, "19 of 64 MB free"},
		{"nor does it begin one", Usage{64 * mb, 19 * mb, 0, 0}, OK, OK, "19 of 64 MB free"},
		{"a full disk stays so with 3 MB", Usage{64 * mb, 3 * mb, 0, 0}, Full, Full, "3 of 64 MB free"},
		{"and is low with 4 MB", Usage{64 * mb, 4 * mb, 0, 0}, Full, Low, "4 of 64 MB free"},
		{"a laptop is 98 % full", Usage{250 * gb, 5 * gb, 1e7, 1e6}, OK, OK, "5120 of 256000 MB free"},
		{"2 TB have 9 GB left", Usage{2000 * gb, 9 * gb, 1e8, 1e8}, OK, Low, "9216 of 2048000 MB free"},
		{"inodes run out", Usage{20 * gb, 10 * gb, 1e6, 9000}, OK, Low, "9000 of 1000000 inodes free"},
		{"no inode is left", Usage{20 * gb, 10 * gb, 1e6, 0}, OK, Full, "0 of 1000000 inodes free"},
		{"nothing is known", Usage{}, Full, OK, "0 of 0 MB free"},
	} {
		if got := tt.usage.Level(tt.before); got != tt.want || tt.usage.String() != tt.text {
			t.Errorf("%s: level %d with %v, want %d with %s", tt.name, got, tt.usage, tt.want, tt.text)
		}
	}
}
