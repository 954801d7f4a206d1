package main

import (
	"github.com/cssc-ha/cssc/cmd/cssc/bundle"
	"github.com/cssc-ha/cssc/cmd/cssc/doctor"
	"github.com/cssc-ha/cssc/cmd/cssc/importer"
	"github.com/cssc-ha/cssc/internal/diagnose"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/levels/timeline"
)

// JSON documents. cssc-json(5) lists their fields; a test compares them.
type (
	// statusDocument is the status with what needs an operator.
	statusDocument struct {
		levels.Status
		diagnose.Overview

		Attention []string `json:"attention"`
	}
	// watchDocument is the status with the services and checks of the cluster.
	watchDocument struct {
		levels.Status
		diagnose.Overview
	}
	// planDocument is the output of --dry-run.
	planDocument struct {
		Kind levels.OperationKind `json:"kind"`
		Node string               `json:"node"`
		Mode levels.Mode          `json:"mode"`
		Plan []string             `json:"plan"`
	}
	// resultDocument is the result of an operation, or its start with --no-wait.
	resultDocument struct {
		Operation levels.OperationID     `json:"operation"`
		Kind      levels.OperationKind   `json:"kind"`
		Node      string                 `json:"node"`
		Mode      levels.Mode            `json:"mode"`
		Result    levels.OperationResult `json:"result"`
		Error     string                 `json:"error,omitempty"`
	}
	// actionDocument confirms a request that has no other result.
	actionDocument struct {
		Action   string `json:"action"`
		Sequence string `json:"sequence,omitempty"`
		Unit     string `json:"unit,omitempty"`
		Node     string `json:"node,omitempty"`
	}
	// explainDocument is the output of cssc explain.
	explainDocument struct {
		Node    string            `json:"node"`
		Role    levels.Role       `json:"role"`
		State   levels.NodeState  `json:"state"`
		Reasons []diagnose.Reason `json:"reasons"`
	}
	// transitionDocument is the output of cssc plot.
	transitionDocument struct {
		Title     string         `json:"title"`
		Cause     string         `json:"cause"`
		FirstTerm levels.Term    `json:"first_term"`
		LastTerm  levels.Term    `json:"last_term"`
		StartedAt string         `json:"started_at"`
		EndedAt   string         `json:"ended_at"`
		NotShown  []missingNode  `json:"not_shown"`
		Runs      []record       `json:"runs"`
		Loss      *timeline.Loss `json:"loss,omitempty"`
	}
	// blameDocument is one participant in the output of cssc blame.
	blameDocument struct {
		TookUSec int64            `json:"took_usec"`
		Node     string           `json:"node"`
		Run      levels.RunNumber `json:"run"`
		Sequence levels.Sequence  `json:"sequence"`
		Level    levels.Level     `json:"level"`
		Kind     levels.Kind      `json:"kind"`
		Name     string           `json:"name"`
		// Stop means that the participant was stopped, not started.
		Stop    bool           `json:"stop,omitempty"`
		Outcome levels.Outcome `json:"outcome"`
		Reason  string         `json:"reason,omitempty"`
	}
	// applyDocument is the output of apply and config rollback: the changes and the number of the agreed
	// configuration.
	applyDocument struct {
		Action     string   `json:"action"`
		Changed    bool     `json:"changed"`
		Plan       []string `json:"plan"`
		Generation uint64   `json:"generation"`
		Base       uint64   `json:"base"`
		// Nodes is empty if the command has not asked them.
		Nodes []levels.NodeRollout `json:"nodes"`
		// Join is the command for the node of cssc node add.
		Join string `json:"join,omitempty"`
	}
	// migrateDocument is the output of cssc migrate.
	migrateDocument struct {
		Tool string   `json:"tool"`
		Plan []string `json:"plan"`
		// Result is "planned", "moved", "undone" or "unfinished".
		Result string `json:"result"`
	}
	// configDocument is the output of cssc config show.
	configDocument struct {
		levels.ConfigEntry

		Confirmed bool     `json:"confirmed"`
		Warnings  []string `json:"warnings"`
	}
	// keyFileDocument names the written keyring file.
	keyFileDocument struct {
		File string `json:"file"`
	}
	// attachDocument is the output of cssc attach.
	attachDocument struct {
		Unit     string          `json:"unit"`
		Targets  []levels.Target `json:"targets"`
		Warnings []string        `json:"warnings"`
	}
	// importDocument is the output of cssc import.
	importDocument struct {
		Complete      bool               `json:"complete"`
		Configuration string             `json:"configuration"`
		Findings      []importer.Finding `json:"findings"`
	}
	// verifyDocument is the output of cssc verify.
	verifyDocument struct {
		OK       bool      `json:"ok"`
		Files    []string  `json:"files"`
		Findings []finding `json:"findings"`
	}
	// doctorDocument is the output of cssc doctor.
	doctorDocument struct {
		// OK means that no check failed.
		OK       bool            `json:"ok"`
		Passed   int             `json:"passed"`
		Warnings int             `json:"warnings"`
		Failures int             `json:"failures"`
		Skipped  int             `json:"skipped"`
		Results  []doctor.Result `json:"results"`
	}
	// reportDocument describes the bundle of cssc report.
	reportDocument struct {
		File  string         `json:"file"`
		Bytes int64          `json:"bytes"`
		Parts []bundle.Entry `json:"parts"`
	}
	// versionDocument holds the versions. Agent is empty if the agent does not answer.
	versionDocument struct {
		CSSC  string `json:"cssc"`
		Agent string `json:"agent"`
		Go    string `json:"go"`
	}
)
