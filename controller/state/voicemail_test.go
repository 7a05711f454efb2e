package state

import (
	"fmt"
	"testing"
)

func TestMediaServicesArePublishedUntilAShardIsFull(t *testing.T) {
	const users = 20_000
	var shards [MediaShards]map[string]MediaServices
	identity := func(i int) string { return fmt.Sprintf("sip:%d@pbx.example.org", 10_000+i) }
	services := func(i int) MediaServices { return MediaServices{RingSeconds: i % 171, Attendant: i%5 == 0} }
	for i := range users {
		shard := &shards[MediaShard(identity(i))]
		if *shard == nil {
			*shard = map[string]MediaServices{}
		}
		(*shard)[identity(i)] = services(i)
	}
	s := New()
	s, _ = s.Apply(1, []Command{{Init: &Init{ClusterID: "c", Name: "c", Secret: make([]byte, secretSize)}}})
	for shard, all := range shards {
		cmd, needed, err := s.PublishMediaServices(shard, all)
		if err != nil || !needed {
			t.Fatalf("shard %d: needed %t, %v", shard, needed, err)
		}
		s, _ = s.Apply(s.Index()+1, []Command{cmd})
		if _, needed, _ := s.PublishMediaServices(shard, all); needed {
			t.Fatalf("shard %d is not published by its command", shard)
		}
	}
	for i := range users {
		if got := s.MediaServices(identity(i)); got != services(i) {
			t.Fatalf("%s has %+v, want %+v", identity(i), got, services(i))
		}
		if prefix := identity(i)[:len(identity(i))-1]; s.MediaServices(prefix) != (MediaServices{}) {
			t.Fatalf("%s has the services of a longer identity", prefix)
		}
	}
	for i := range 200 {
		shards[0][identity(users+i)] = MediaServices{RingSeconds: 20}
	}
	if _, needed, err := s.PublishMediaServices(0, shards[0]); err == nil || needed {
		t.Errorf("a shard with %d identities is accepted", len(shards[0]))
	}
}

func TestTheShardOfAnIdentityIsStable(t *testing.T) {
	if got := MediaShard("sip:1001@example.org"); got != 167 {
		t.Errorf("the shard is %d; stored settings would no longer be found", got)
	}
}
