package agent

import (
	"context"
	"errors"
	"strconv"
	"testing"
	"time"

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

// TestCheckpointsLeaveTheRegisterToOthers runs in virtual time.
func TestCheckpointsLeaveTheRegisterToOthers(t *testing.T) {
	runClusterTest(t, func(c *cluster) {
		c.waitPermits()
		ctx, stop := context.WithCancel(c.t.Context())
		written, begin := make(chan int), time.Now()
		go func() {
			count := 0
			for ; ctx.Err() == nil; count++ {
				if _, err := c.nodes["n1"].agent.SetCheckpoint(ctx, "app", 1, []byte(strconv.Itoa(count))); err != nil && ctx.Err() == nil {
					c.t.Error(err)
				}
			}
			written <- count
		}()
		time.Sleep(5 * time.Second)
		c.mustApply("n3", tableOf("", "n1", "n2", "n3")+"[limits]\nhistory_runs = 7\n")
		stop()
		if count, limit := <-written, int(5*time.Since(begin).Seconds())+2; count < 15 || count > limit {
			c.t.Errorf("%d checkpoints in %v, want 15 to %d", count, time.Since(begin), limit)
		}
	}, withFiles)
}
