package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/integration/lab"
	"github.com/cssc-ha/cssc/internal/witness"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
)

const (
	// takeoverTolerance is the ratio up to which a takeover counts as equally fast. The phase of the renewals varies each by a fifth.
	takeoverTolerance = 1.05
	witnessUnit       = "cssc-witness.service"
)

// witnessedPair is cssc on two nodes. The third machine runs cssc-witness, or with isFullNode an agent that is not eligible.
type witnessedPair struct {
	csscSystem

	isFullNode bool
}

func (p witnessedPair) build(t lab.TB, _ int) *lab.Lab {
	config, id := lab.ClusterConfig{Size: 3, Witnesses: []string{"n3"}, Mastership: "flap_limit = 0\n"}, witness.NewID()
	if !p.isFullNode {
		config.Size, config.Witnesses = 2, nil
	}
	cluster := lab.NewCluster(t, config)
	for _, node := range cluster.Members() {
		equip(t, node, "", "cssc-master-0.target")
	}
	if p.isFullNode {
		return cluster.Lab
	}
	third := cluster.Node(t, lab.NodeConfig{Name: "n3"})
	for _, node := range cluster.Members() {
		cluster.ConfigureAs(t, node, cluster.Key(), fmt.Sprintf("[[witness]]\nname = \"w\"\naddress = %q\nid = %q\n", third.Address, id))
	}
	tree, err := lab.InstallTree()
	ring, keyErr := keyring.Parse(cluster.Key())
	if err = errors.Join(err, keyErr); err != nil {
		t.Fatalf("install the witness: %v", err)
	}
	third.InstallFrom(t, tree)
	token := witness.Token{Credential: witness.DeriveKeys(ring, "w", id).Secrets[0].Credential(), ID: id}
	third.WriteFile(t, "/etc/systemd/system/"+witnessUnit+".d/token.conf", "[Service]\nExecStartPre=cssc-witness add --token "+token.Text()+"\n")
	if err := lab.Enable(third, witnessUnit); err != nil {
		t.Fatalf("enable the witness: %v", err)
	}

	return cluster.Lab
}

// waitReady waits until the cluster would survive the loss of its master.
func (p witnessedPair) waitReady(ctx context.Context, f *cluster) (*lab.Node, error) {
	for _, node := range f.Nodes()[:2] {
		output, code, err := node.ExecContext(ctx, "cssc", "status", "--check")
		if err != nil || code != 0 || !strings.Contains(output, "voters=3 voters_heard=3") || strings.Contains(output, "vice=-") {
			return nil, errors.Join(err, fmt.Errorf("node %s is not at rest: %s", node.Name, output))
		}
	}

	return f.leading()
}

// witnessFigures are those of one kind of witness: the median of a takeover in ms, and at rest its memory in MB and its share of a core.
type witnessFigures struct{ takeover, memory, percent float64 }

func measureWitnessedPair(ctx context.Context, pair witnessedPair, choice options) (result witnessFigures, err error) {
	host := &hostTB{name: "bench"}
	defer host.finish(&err)
	f, random := newCluster(ctx, host, pair, 3), rand.New(rand.NewPCG(1, 2))
	var times []time.Duration
	for range choice.trials {
		one, err := f.try(ctx, faults()[0], random)
		fmt.Fprintf(os.Stderr, "witness, a full node: %t: %+v\n", pair.isFullNode, one)
		if err != nil || one.taken == 0 || one.overlap > 0 || one.clashes > 0 {
			return result, errors.Join(err, fmt.Errorf("no takeover, or two masters: %+v", one))
		}
		times = append(times, one.taken)
	}
	if result.takeover = median(times); !pair.isFullNode {
		return result, nil
	}
	agents, err := f.Nodes()[2].UnitProcesses(agentUnit)
	if err != nil || len(agents) == 0 {
		return result, errors.Join(err, errors.New("no agent runs on the witness"))
	}
	result.memory, result.percent, err = watchProcess(ctx, agents[0], choice.idleWindow)

	return result, err
}

// benchWitness compares cssc-witness with a full node as the witness. The fault "none" measures only the cost of many clusters.
func benchWitness(ctx context.Context, choice options) error {
	var own, full witnessFigures
	var figures []figure
	var err error
	if choice.fault != "none" {
		if full, err = measureWitnessedPair(ctx, witnessedPair{isFullNode: true}, choice); err == nil {
			own, err = measureWitnessedPair(ctx, witnessedPair{}, choice)
		}
		figures = append(figures, figure{
			Name: "power cut to next master", Value: own.takeover, Reference: full.takeover, Against: "a full node as the witness",
			Unit: "ms", Goal: takeoverTolerance, Trials: choice.trials,
		})
	}
	if err == nil {
		own.memory, own.percent, err = measureWitnessLoad(ctx, choice.idleWindow)
	}
	if err != nil {
		return err
	}
	name, against := fmt.Sprintf("%d clusters at rest, ", loadClusters), "the agent of one such node"
	printTable(os.Stdout, "cssc-witness", append(figures,
		figure{Name: name + "resident memory", Value: own.memory, Reference: full.memory, Against: against, Unit: "MB", Goal: 30, Absolute: true, Trials: 1},
		figure{Name: name + "CPU time", Value: own.percent, Reference: full.percent, Against: against, Unit: "%", Goal: 3, Absolute: true, Trials: 1}))

	return nil
}
