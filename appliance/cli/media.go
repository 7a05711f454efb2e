package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"bellwether/appliance/ops/p2p"
	"bellwether/appliance/ops/p2p/pnadmin"
	"bellwether/controller/api"
	"bellwether/media/codec/audiofile"
	"bellwether/media/codec/wav"
)

const aboutRings = "With --dir, or on a machine with a PN and no node, the commands apply to the ring of that PN."

// ofMedia explains where the commands of a group apply.
func ofMedia(c *cobra.Command) *cobra.Command {
	c.Long = c.Short + " of a cluster. The first one adds its voicemail workers.\n" + aboutRings
	return c
}

// askMedia completes a command that asks the media server of a cluster or a ring. With
// --json the result is printed, and else show is called with it.
func askMedia[T any](a *app, c *cobra.Command, ask func(context.Context, api.MediaCatalog, []string) (T, error), show func(T) error) *cobra.Command {
	return askMediaWithin(a, changeIn, c, ask, show)
}

func askMediaWithin[T any](a *app, timeout time.Duration, c *cobra.Command, ask func(context.Context, api.MediaCatalog, []string) (T, error), show func(T) error) *cobra.Command {
	if c.ValidArgsFunction == nil {
		c.ValidArgsFunction = cobra.NoFileCompletions
	}
	c.RunE = func(c *cobra.Command, args []string) error {
		ctx, cancel := context.WithTimeout(c.Context(), timeout)
		defer cancel()
		source, done, err := a.mediaSource(ctx, c)
		if err != nil {
			return err
		}
		defer done()
		result, err := ask(ctx, source, args)
		switch {
		case err != nil:
			return late(err, timeout)
		case a.json:
			return a.print(result)
		}
		return show(result)
	}
	return c
}

func (a *app) mediaSource(ctx context.Context, c *cobra.Command) (_ api.MediaCatalog, done func(), _ error) {
	dir := a.ringDir(c)
	if a.atPN = dir != ""; a.atPN {
		pn := p2p.Client{Dir: dir}
		domain, err := pn.Domain(ctx)
		return ringCatalog{pnadmin.NewMedia(pn, domain), pn}, func() {}, advisePN(err)
	}
	client, err := a.client(c)
	if err != nil {
		return nil, nil, err
	}
	return client, client.Close, nil
}

// readUpTo reads a file, but no more than one byte beyond limit.
func readUpTo(name string, limit int64) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }()
	return io.ReadAll(io.LimitReader(f, limit+1))
}

// readAudio returns a recording as WAV of 8 kHz mono, which is small enough to be sent.
func (a *app) readAudio(ctx context.Context, name string, longest time.Duration) ([]byte, error) {
	file, err := readUpTo(name, wav.MaxSize)
	if err != nil {
		return nil, err
	}
	pcm, err := audiofile.Decode(ctx, name, file, longest)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if audiofile.Silent(pcm) {
		err = a.printWithWarnings([]string{name + " is silent as mono, so callers hear nothing; record it again, or keep only one of two channels"})
	}
	return wav.Encode(pcm), err
}
