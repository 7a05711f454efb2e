/*
 * The program of the package bellwether-amr. It encodes and decodes single frames of AMR and
 * AMR-WB for media/codec/amr, which does everything else.
 *
 * Standard input is a SOCK_SEQPACKET socket. Each request gets one reply: the samples, or the
 * frame's speech bits. Numbers are in the machine's byte order. The program ends when the socket
 * closes, and at a malformed request. The two packages are upgraded apart, so struct request
 * must not change.
 */
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>

#include <opencore-amrnb/interf_dec.h>
#include <opencore-amrnb/interf_enc.h>
#include <opencore-amrwb/dec_if.h>
#include <vo-amrwbenc/enc_if.h>

enum { DECODE_NB, ENCODE_NB, DECODE_WB, ENCODE_WB, OPERATIONS };

enum {
	NB_SAMPLES = 160,
	WB_SAMPLES = 320,
	MAX_SPEECH = 60,  /* bytes of a frame */
	MAX_STREAMS = 512 /* more than one processor can serve */
};

static const uint8_t highest_type[OPERATIONS] = {[DECODE_NB] = 15, [ENCODE_NB] = 7, [DECODE_WB] = 15, [ENCODE_WB] = 8};

struct request {
	uint64_t stream;
	uint8_t operation;
	uint8_t frame_type;
	short data[WB_SAMPLES]; /* samples or speech bits; what is not sent is zero */
};

static struct stream {
	uint64_t id;
	uint64_t used; /* the number of its last request */
	uint8_t operation;
	void *state;
} streams[MAX_STREAMS];

static void *encoder_without_dtx(void) { return Encoder_Interface_init(0); }

static const struct {
	void *(*open)(void);
	void (*close)(void *);
} libraries[OPERATIONS] = {
	[DECODE_NB] = {Decoder_Interface_init, Decoder_Interface_exit},
	[ENCODE_NB] = {encoder_without_dtx, Encoder_Interface_exit},
	[DECODE_WB] = {D_IF_init, D_IF_exit},
	[ENCODE_WB] = {E_IF_init, E_IF_exit},
};

/* A new stream takes the place of the least recently used, so none has to be closed. */
static void *state_for(const struct request *r)
{
	static uint64_t requests;
	struct stream *oldest = streams;

	for (struct stream *s = streams; s < streams + MAX_STREAMS; s++) {
		if (s->state && s->id == r->stream && s->operation == r->operation) {
			s->used = ++requests;
			return s->state;
		}
		if (s->used < oldest->used)
			oldest = s;
	}
	if (oldest->state)
		libraries[oldest->operation].close(oldest->state);
	*oldest = (struct stream){r->stream, ++requests, r->operation, libraries[r->operation].open()};
	return oldest->state;
}

/* The libraries take and give a frame behind the header of RFC 4867 section 5.3. */
static ssize_t reply(struct request *r, void *state)
{
	unsigned char frame[1 + MAX_SPEECH] = {(unsigned char)(r->frame_type << 3 | 4)};
	short pcm[WB_SAMPLES] = {0};
	int size;

	switch (r->operation) {
	case DECODE_NB:
		memcpy(frame + 1, r->data, MAX_SPEECH);
		Decoder_Interface_Decode(state, frame, pcm, 0);
		return write(STDIN_FILENO, pcm, NB_SAMPLES * sizeof *pcm);
	case DECODE_WB:
		memcpy(frame + 1, r->data, MAX_SPEECH);
		D_IF_decode(state, frame, pcm, 0);
		return write(STDIN_FILENO, pcm, WB_SAMPLES * sizeof *pcm);
	case ENCODE_NB:
		size = Encoder_Interface_Encode(state, (enum Mode)r->frame_type, r->data, frame, 0);
		break;
	default:
		size = E_IF_encode(state, r->frame_type, r->data, frame, 0);
	}
	return size > 1 ? write(STDIN_FILENO, frame + 1, (size_t)size - 1) : -1;
}

#if defined(__x86_64__)
#define ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define ARCHITECTURE AUDIT_ARCH_AARCH64
#else
#error "only amd64 and arm64 are supported"
#endif

#define LOAD(field) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, field))
#define ALLOW(call) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_##call, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define DENY BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM)

/* The decoders read what callers send, as the user who owns the node's keys. So no file may be opened. */
static void confine(void)
{
	struct sock_filter rules[] = {
		LOAD(arch), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, ARCHITECTURE, 1, 0), DENY,
		LOAD(nr), ALLOW(read), ALLOW(write), ALLOW(brk), ALLOW(mmap), ALLOW(munmap), ALLOW(exit_group), DENY,
	};
	struct sock_fprog filter = {sizeof rules / sizeof *rules, rules};

	if (prctl(PR_SET_NO_NEW_PRIVS, 1UL, 0UL, 0UL, 0UL) || prctl(PR_SET_SECCOMP, (unsigned long)SECCOMP_MODE_FILTER, &filter))
		perror("amr: running without a system call filter");
}

int main(void)
{
	for (confine();;) {
		struct request r = {0};
		ssize_t size = read(STDIN_FILENO, &r, sizeof r);

		if (size <= 0)
			return 0;
		if ((size_t)size < offsetof(struct request, data) || r.operation >= OPERATIONS || r.frame_type > highest_type[r.operation]) {
			fputs("amr: malformed request; only bellwether starts this program\n", stderr);
			return 2;
		}
		void *state = state_for(&r);
		if (!state || reply(&r, state) < 0)
			return 1;
	}
}
