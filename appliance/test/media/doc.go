// Package media tests the media relay end to end: baresip phones in network namespaces
// play tones to each other through a cluster of real nodes.
//
// It has only tests, which need root, nft and baresip, and fail without them.
package media
