package agent

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/port"
	"github.com/cssc-ha/cssc/levels"
)

func TestNextMasterReadsTheLastAcknowledgedCheckpoint(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		ctx, first := c.t.Context(), c.nodes["n1"].agent
		version, err := first.SetCheckpoint(ctx, "app", 1, []byte("acknowledged"))
		if err != nil {
			c.t.Fatal(err)
		}
		c.nodes["n3"].waitStatus("the checkpoint", func(s *levels.Status) bool {
			return len(s.Checkpoints) == 1 && s.Checkpoints[0] == levels.CheckpointView{Component: "app", Version: version, Term: 1, Size: 12}
		})
		if _, err := c.nodes["n2"].agent.SetCheckpoint(ctx, "app", 1, []byte("vice")); !errors.Is(err, levels.ErrRefused) {
			c.t.Errorf("a write of the vice: got %v, want a refusal", err)
		}
		c.network.isolate("n1")
		if _, err := first.SetCheckpoint(ctx, "app", 1, []byte("cut off")); !errors.Is(err, levels.ErrUnknownOutcome) {
			c.t.Errorf("a write without a majority: got %v, want an unknown outcome", err)
		}
		c.nodes["n2"].waitStatus("the takeover", func(s *levels.Status) bool { return s.Master == "n2" && s.MasterReady })
		c.network.heal()
		if _, err := first.SetCheckpoint(ctx, "app", 1, []byte("deposed")); !errors.Is(err, levels.ErrRefused) {
			c.t.Errorf("a write of the deposed master: got %v, want a refusal", err)
		}
		if _, err := c.nodes["n2"].agent.SetCheckpoint(ctx, "app", 1, []byte("old term")); !errors.Is(err, levels.ErrRefused) {
			c.t.Errorf("a write of the new master under the old term: got %v, want a refusal", err)
		}
		for id, node := range c.nodes {
			if got, err := node.agent.Checkpoint(ctx, "app"); err != nil || string(got.Data) != "acknowledged" || got.Version != version {
				c.t.Errorf("%s reads %+v, %v", id, got, err)
			}
		}
	}, withFiles)
}

func TestIdleStandbyPublishesACheckpointAtOnce(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		for range 2 {
			time.Sleep(11 * time.Second)
			version, err := c.nodes["n1"].agent.SetCheckpoint(c.t.Context(), "app", 1, []byte("state"))
			time.Sleep(100 * time.Millisecond)
			if got := c.nodes["n3"].agent.loop.Status().Checkpoints; err != nil || len(got) != 1 || got[0].Version != version {
				c.t.Errorf("n3 has published %+v, want version %d (%v)", got, version, err)
			}
		}
	}, withFiles)
}

// distantPeers delays the responses to a node by more than the time between two checkpoints.
type distantPeers struct{ *fakePeers }

func (p distantPeers) Call(ctx context.Context, node levels.NodeID, data []byte) ([]byte, error) {
	answer, err := p.fakePeers.Call(ctx, node, data)
	async.Sleep(ctx, 450*time.Millisecond)

	return answer, err
}

func withDistantN3(c *cluster) {
	c.network.wrap = func(p *fakePeers) port.Peers {
		if p.self == "n3" {
			return distantPeers{p}
		}

		return p
	}
}

// keepCheckpointing lets n1 write as fast as it may, until stop returns the number of writes.
func (c *cluster) keepCheckpointing() (stop func() int) {
	ctx, cancel := context.WithCancel(c.t.Context())
	written := make(chan int, 1)
	go func() {
		count := 0
		for ; ctx.Err() == nil; count++ {
			if _, err := c.nodes["n1"].agent.SetCheckpoint(ctx, "app", 1, []byte(strconv.Itoa(count))); err != nil && ctx.Err() == nil {
				c.t.Error(err)

				break
			}
		}
		written <- count
	}()

	return sync.OnceValue(func() int {
		cancel()

		return <-written
	})
}

// TestCheckpointsPauseForAnotherWriter applies on a node whose every proposal would be overtaken by a checkpoint.
func TestCheckpointsPauseForAnotherWriter(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		begin, stop := time.Now(), c.keepCheckpointing()
		defer stop()
		time.Sleep(5 * time.Second)
		c.mustApply("n3", tableOf("", "n1", "n2", "n3")+"[limits]\nhistory_runs = 7\n")
		if count, limit := stop(), int(5*time.Since(begin).Seconds())+2; count < 15 || count > limit {
			c.t.Errorf("%d checkpoints in %v, want 15 to %d", count, time.Since(begin), limit)
		}
	}, withFiles, withDistantN3)
}

// TestDistantNodeFollowsConstantCheckpoints has a node that receives each state only when the next one is committed.
func TestDistantNodeFollowsConstantCheckpoints(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		defer c.keepCheckpointing()()
		for want := uint64(15); want <= 30; want += 15 {
			c.nodes["n3"].waitStatus("a newer checkpoint", func(s *levels.Status) bool {
				return len(s.Checkpoints) == 1 && s.Checkpoints[0].Version >= want
			})
		}
	}, withFiles, withDistantN3)
}
