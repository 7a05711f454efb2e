package audiofile

import (
	"bytes"
	"encoding/binary"
)

// frame begins with the header of MPEG audio, layer III (ISO/IEC 11172-3 and 13818-3).
type frame []byte

func (f frame) valid() bool {
	return len(f) >= 4 && f[0] == 0xff && f[1]&0xe6 == 0xe2 && f.rate() > 0 && f.size() >= f.dataOffset()
}

func (f frame) mpeg1() bool { return f[1]&0x18 == 0x18 }

// rate is in Hz; 0 for a reserved value.
func (f frame) rate() int {
	return [4]int{11025, 12000, 8000, 0}[f[2]>>2&3] * [4]int{1, 0, 2, 4}[f[1]>>3&3]
}

func (f frame) samples() int {
	if f.mpeg1() {
		return 1152
	}
	return 576
}

// size is in bytes, with the header.
func (f frame) size() int {
	kbits := [16]int{0, 8, 16, 24, 32, 40, 48, 56, 64, 80, 96, 112, 128, 144, 160}
	if f.mpeg1() {
		kbits = [16]int{0, 32, 40, 48, 56, 64, 80, 96, 112, 128, 160, 192, 224, 256, 320}
	}
	return f.samples()/8*1000*kbits[f[2]>>4]/f.rate() + int(f[2]>>1&1)
}

// sideOffset is behind the header and its optional CRC.
func (f frame) sideOffset() int { return 6 - 2*int(f[1]&1) }

func (f frame) dataOffset() int {
	switch mono := f[3]>>6 == 3; {
	case f.mpeg1() && !mono:
		return f.sideOffset() + 32
	case f.mpeg1() || !mono:
		return f.sideOffset() + 17
	}
	return f.sideOffset() + 9
}

// parts returns the side information and the main data.
func (f frame) parts() (side, data []byte) {
	return f[f.sideOffset():f.dataOffset()], f[f.dataOffset():]
}

// announced returns the number of frames that a Xing header gives; such a frame has no audio.
func (f frame) announced() (frames int64, ok bool) {
	_, data := f.parts()
	if len(data) < 12 || string(data[:4]) != "Xing" && string(data[:4]) != "Info" || data[7]&1 == 0 {
		return 0, false
	}
	return int64(binary.BigEndian.Uint32(data[8:])), true
}

// splitFrames returns the frames of a file that have audio, at least one.
func splitFrames(rest []byte) (frames []frame, _ error) {
	const maxTail = 2048 // a recorder may stop inside a frame
	var announced int64
	for len(rest) > 0 {
		skip := len(rest)
		switch f := frame(rest); {
		case f.valid() && len(frames) > 0 && f.rate() != frames[0].rate():
			return nil, needsFFmpeg("MP3 of several rates")
		case f.valid() && f.size() <= len(rest):
			skip = f.size()
			if n, ok := f[:skip].announced(); ok {
				announced += n
			} else {
				frames = append(frames, f[:skip])
			}
		case rest[0] == 0:
			skip = 1
		case len(rest) >= 10 && bytes.HasPrefix(rest, []byte("ID3")):
			footer := 10 * int(rest[5]>>4&1)
			skip = 10 + footer + (int(rest[6])<<21 | int(rest[7])<<14 | int(rest[8])<<7 | int(rest[9]))
		case bytes.HasPrefix(rest, []byte("TAG")):
			skip = 128
		case len(rest) <= maxTail, bytes.HasPrefix(rest, []byte("APETAGEX")), bytes.HasPrefix(rest, []byte("LYRICSBEGIN")):
		case len(frames) == 0:
			return nil, needsFFmpeg("tagged audio of another kind than plain MP3")
		default:
			return nil, errDamagedMP3
		}
		rest = rest[min(skip, len(rest)):]
	}
	if len(frames) == 0 || announced > int64(len(frames))+2 { // encoders count a frame more or less
		return nil, errDamagedMP3
	}
	return frames, nil
}
