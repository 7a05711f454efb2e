// SPDX-License-Identifier: Apache-2.0
//
// Forwards, at tc ingress, each RTP packet that continues an armed stream. Every other packet goes
// on unchanged. After a change, run packaging/bpf.sh build. For little-endian machines.
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/in.h>
#include <linux/pkt_cls.h>

#define SECTION(name) __attribute__((section(name), used))
#define INLINE static inline __attribute__((always_inline))
#define be16 __builtin_bswap16
#define be32 __builtin_bswap32
#define copy __builtin_memcpy
#define offsetof __builtin_offsetof

static void *(*const lookup)(void *map, const void *key) = (void *)BPF_FUNC_map_lookup_elem;
static __u64 (*const monotonic_ns)(void) = (void *)BPF_FUNC_ktime_get_ns;
static __u64 (*const boot_ns)(void) = (void *)BPF_FUNC_ktime_get_boot_ns;
static long (*const load_bytes)(void *skb, __u32 at, void *to, __u32 size) = (void *)BPF_FUNC_skb_load_bytes;
static long (*const store_bytes)(void *skb, __u32 at, const void *from, __u32 size, __u64 flags) = (void *)BPF_FUNC_skb_store_bytes;
static long (*const make_writable)(void *skb, __u32 size) = (void *)BPF_FUNC_skb_pull_data;
static __s64 (*const csum_diff)(void *from, __u32 from_size, void *to, __u32 to_size, __u32 seed) = (void *)BPF_FUNC_csum_diff;
static long (*const l4_csum_replace)(void *skb, __u32 at, __u64 from, __u64 to, __u64 flags) = (void *)BPF_FUNC_l4_csum_replace;
static long (*const redirect_neigh)(__u32 ifindex, struct bpf_redir_neigh *hop, int size, __u64 flags) = (void *)BPF_FUNC_redirect_neigh;

// Source and destination as on the wire. IPv4 uses the first two words, and leaves the rest 0.
struct flow {
	__u32 addresses[8], ports;
};

// Only the helper writes a route.
struct route {
	struct flow out;
	struct bpf_redir_neigh hop;
	__u32 ingress, egress, slot, generation, clock_rate;
	__u16 mtu;
	__u8 tos, ttl;
};

// The node maps the slots into its memory. The word of slot 0 is the end of its lease, by boot_ns.
struct slot {
	__u64 word;    // from the top: SSRC (32 bits), generation (8), armed (1), payload type (7), sequence number (16)
	__u64 settled; // the word that the next four fields belong to
	__u64 heard;   // the last packet, by monotonic_ns
	__u64 arrival; // the first packet with this timestamp
	__s64 jitter;  // in ns
	__u32 timestamp;
	__u32 generation; // that of the route, or the route is stale
	__u64 padding[2]; // to a cache line
};

struct map {
	__u32 type, key_size, value_size, max_entries, flags;
};

// The loader sets max_entries.
struct map routes SECTION("maps") = {BPF_MAP_TYPE_HASH, sizeof(struct flow), sizeof(struct route), 1, BPF_F_NO_PREALLOC};
struct map slots SECTION("maps") = {BPF_MAP_TYPE_ARRAY, sizeof(__u32), sizeof(struct slot), 1, BPF_F_MMAPABLE};

struct ipv4 {
	__u8 version_length, tos;
	__u16 length, id, fragment;
	__u8 ttl, protocol;
	__u16 checksum;
	__u32 addresses[2];
};

struct ipv6 {
	__u32 version_class_label;
	__u16 length;
	__u8 next_header, hop_limit;
	__u32 addresses[8];
};

struct udp_rtp {
	__u32 ports;
	__u16 length, checksum;
	__u8 version, marker_type;
	__u16 seq;
	__u32 timestamp, ssrc;
};

// In place of the stack, where Linux 6.1 refuses many writes below 8 bytes without CAP_PERFMON.
struct scratch {
	struct packet4 { struct ipv4 ip; struct udp_rtp udp; } packet4;
	struct packet6 { struct ipv6 ip; struct udp_rtp udp; } packet6;
	struct flow in;
	struct route route;
};

struct map scratch SECTION("maps") = {BPF_MAP_TYPE_PERCPU_ARRAY, sizeof(__u32), sizeof(struct scratch), 1, 0};

enum { PASS = TC_ACT_UNSPEC, ARMED = 1 << 23, DONT_FRAGMENT = 0x4000, FAMILY_IPV4 = 2, FAMILY_IPV6 = 10 };

#define MAX_SKEW_NS 10000000000 // reception.MaxSkew: beyond it, the timestamps have restarted

// measure follows RFC 3550 A.8.
INLINE void measure(volatile struct slot *s, __u32 timestamp, __u32 clock_rate) {
	__u64 now = monotonic_ns();
	__s64 ticks = (__s32)(timestamp - s->timestamp);
	s->heard = now;
	if (!ticks)
		return;
	if (clock_rate) {
		__s64 span = (__u64)(ticks < 0 ? -ticks : ticks) * 1000000000 / clock_rate; // eBPF divides only unsigned
		__s64 d = now - s->arrival - (ticks < 0 ? -span : span);
		if (d < 0)
			d = -d;
		if (d < MAX_SKEW_NS)
			s->jitter += (d - s->jitter) >> 4;
	}
	s->arrival = now;
	s->timestamp = timestamp;
}

// claim counts the packet and sets r, if the packet is ours to forward. udp is the offset of p.
INLINE int claim(struct __sk_buff *skb, __u32 family, __u32 udp, struct udp_rtp *p, struct flow *in, struct route *r) {
	if (p->version >> 6 != 2 || (p->marker_type >= 192 && p->marker_type < 224) || be16(p->length) != skb->len - udp)
		return 0; // RFC 5761 §4 has the range of RTCP
	struct route *found = lookup(&routes, in);
	if (!found)
		return 0;
	*r = *found; // the map may reuse the element
	__u64 zero = 0;
	volatile struct slot *lease = lookup(&slots, &zero), *s = lookup(&slots, &r->slot);
	if (!lease || !s || s->generation != r->generation || boot_ns() >= lease->word)
		return 0;
	if (r->hop.nh_family != family || r->ingress != skb->ifindex || skb->len - ETH_HLEN > r->mtu || make_writable(skb, udp + sizeof *p))
		return 0;
	__u16 seq = be16(p->seq), previous = seq - 1;
	__u64 stream = (__u64)be32(p->ssrc) << 32 | r->generation << 24 | ARMED | (p->marker_type & 0x7f) << 16;
	if (!__sync_bool_compare_and_swap(&s->word, stream | previous, stream | seq))
		return 0;
	measure(s, be32(p->timestamp), r->clock_rate);
	s->settled = stream | seq;
	return 1;
}

// send updates the UDP checksum by the difference, so a damaged packet stays damaged.
// No write can fail after claim.
INLINE int send(struct __sk_buff *skb, void *ip, __u32 ip_size, __u32 addresses_size, struct flow *in, struct route *r) {
	__u32 udp = ETH_HLEN + ip_size, checksum = udp + offsetof(struct udp_rtp, checksum);
	__u32 diff = csum_diff(in->addresses, addresses_size, r->out.addresses, addresses_size, 0);
	store_bytes(skb, ETH_HLEN, ip, ip_size, BPF_F_RECOMPUTE_CSUM);
	store_bytes(skb, udp, &r->out.ports, sizeof r->out.ports, 0);
	l4_csum_replace(skb, checksum, 0, diff, BPF_F_PSEUDO_HDR | BPF_F_MARK_MANGLED_0);
	l4_csum_replace(skb, checksum, in->ports, r->out.ports, sizeof in->ports | BPF_F_MARK_MANGLED_0);
	return redirect_neigh(r->egress, &r->hop, sizeof r->hop, 0);
}

INLINE __u16 header_checksum(struct ipv4 *ip) {
	__u32 sum = 0;
#pragma unroll
	for (__u32 i = 0; i < sizeof *ip / 2; i++)
		sum += ((__u16 *)ip)[i];
	sum = (sum & 0xffff) + (sum >> 16);
	return ~(sum + (sum >> 16));
}

INLINE int forward4(struct __sk_buff *skb, struct scratch *w) {
	struct packet4 *p = &w->packet4;
	if (load_bytes(skb, ETH_HLEN, p, sizeof *p) || p->ip.protocol != IPPROTO_UDP || p->ip.version_length != 0x45 ||
	    be16(p->ip.fragment) & ~DONT_FRAGMENT || be16(p->ip.length) != skb->len - ETH_HLEN || header_checksum(&p->ip))
		return PASS;
	struct route *r = &w->route;
	w->in = (struct flow){.ports = p->udp.ports};
	copy(w->in.addresses, p->ip.addresses, sizeof p->ip.addresses);
	if (!claim(skb, FAMILY_IPV4, ETH_HLEN + sizeof p->ip, &p->udp, &w->in, r))
		return PASS;
	copy(p->ip.addresses, r->out.addresses, sizeof p->ip.addresses);
	p->ip.tos = r->tos;
	p->ip.ttl = r->ttl;
	p->ip.fragment = be16(DONT_FRAGMENT);
	p->ip.checksum = 0;
	p->ip.checksum = header_checksum(&p->ip);
	return send(skb, &p->ip, sizeof p->ip, sizeof p->ip.addresses, &w->in, r);
}

INLINE int forward6(struct __sk_buff *skb, struct scratch *w) {
	struct packet6 *p = &w->packet6;
	if (load_bytes(skb, ETH_HLEN, p, sizeof *p) || p->ip.next_header != IPPROTO_UDP ||
	    be32(p->ip.version_class_label) >> 28 != 6 || p->ip.length != p->udp.length || !p->udp.checksum)
		return PASS;
	struct route *r = &w->route;
	w->in = (struct flow){.ports = p->udp.ports};
	copy(w->in.addresses, p->ip.addresses, sizeof p->ip.addresses);
	if (!claim(skb, FAMILY_IPV6, ETH_HLEN + sizeof p->ip, &p->udp, &w->in, r))
		return PASS;
	copy(p->ip.addresses, r->out.addresses, sizeof p->ip.addresses);
	p->ip.version_class_label = be32(6 << 28 | r->tos << 20);
	p->ip.hop_limit = r->ttl;
	return send(skb, &p->ip, sizeof p->ip, sizeof p->ip.addresses, &w->in, r);
}

SECTION("tc") int bellwether_rtp(struct __sk_buff *skb) {
	__u64 zero = 0;
	struct scratch *w = lookup(&scratch, &zero);
	if (!w || skb->pkt_type != PACKET_HOST || skb->vlan_present || skb->gso_size)
		return PASS;
	if (skb->protocol == be16(ETH_P_IP))
		return forward4(skb, w);
	if (skb->protocol == be16(ETH_P_IPV6))
		return forward6(skb, w);
	return PASS;
}

char licence[] SECTION("license") = "Apache-2.0";
