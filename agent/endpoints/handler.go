package endpoints

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

// These are the served paths.
const (
	pathMaster  = "/master"
	pathVice    = "/vice"
	pathReplica = "/replica"
	pathReady   = "/ready"
	pathNode    = "/node"
	pathLive    = "/live"
	pathMetrics = "/metrics"
)

const (
	// liveLimit bounds the response time of the event loop. It is shorter than the watchdog's limit
	// and longer than any batch of events.
	liveLimit = time.Second
	// liveSlots and metricsSlots bound the simultaneous requests for /live and /metrics.
	liveSlots    = 8
	metricsSlots = 2
)

func isServed(path string) bool {
	return slices.Contains([]string{pathMaster, pathVice, pathReplica, pathReady, pathNode, pathLive, pathMetrics}, path)
}

// handler answers the requests. Safe for concurrent use.
type handler struct {
	source Source
	// live and metrics hold a token for each running request. They are never closed.
	live, metrics chan struct{}
	metricSet     *metricSet
}

func newHandler(source Source, m *metricSet) *handler {
	return &handler{
		source: source, live: make(chan struct{}, liveSlots), metrics: make(chan struct{}, metricsSlots), metricSet: m,
	}
}

// ServeHTTP answers GET and HEAD requests for the served paths.
func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	cluster := h.metricSet.source
	group, mayExist := selectedGroup(cluster, r)
	own := *h
	own.source = sourceOf(cluster, group)
	if !mayExist {
		own.source = absentGroup{}
		known := append([]string{names.DefaultGroup}, listedGroups(cluster)...)
		own.answer(w, r, http.StatusNotFound, "no such group; use ?group=NAME with one of: "+strings.Join(known, ", "))

		return
	}
	own.serveGroup(w, r, group)
}

// serveGroup needs a handler whose source is that of the group.
func (h *handler) serveGroup(w http.ResponseWriter, r *http.Request, group string) {
	path := r.URL.Path
	switch {
	case !isServed(path):
		h.answer(w, r, http.StatusNotFound, "the paths are /master, /vice, /replica, /ready, /node, /live and /metrics")
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD")
		h.answer(w, r, http.StatusMethodNotAllowed, "only GET and HEAD are allowed")
	case path == pathMetrics:
		h.within(w, r, h.metrics, h.metricSet.serve)
	case group != "" && h.source.Status() == nil:
		h.respond(w, r, checkResult{why: "group " + group + " does not run on this node"})
	case path == pathMaster:
		h.serveMaster(w, r)
	case path == pathLive:
		h.within(w, r, h.live, h.serveLive)
	default:
		h.respond(w, r, check(path, h.source.Status(), false))
	}
}

// within runs the handler if a slot is free, and refuses the request otherwise.
func (h *handler) within(w http.ResponseWriter, r *http.Request, slots chan struct{}, do http.HandlerFunc) {
	if !async.Offer(slots, struct{}{}) {
		h.metricSet.rejected.Inc()
		h.answer(w, r, http.StatusServiceUnavailable, "too many requests at the same time; try again")

		return
	}
	defer func() { <-slots }()
	do(w, r)
}

// serveMaster checks the lease last. The connection checks it again before it sends a 200.
func (h *handler) serveMaster(w http.ResponseWriter, r *http.Request) {
	s := h.source.Status()
	term := levels.Term(0)
	if s != nil {
		term = s.Term
	}
	_, held := h.source.CheckLease(term)
	result := check(pathMaster, s, held)
	if result.good {
		w.Header().Set("Cssc-Term", strconv.FormatUint(uint64(term), 10))
		sendOnlyWhile(r.Context(), func() bool { _, still := h.source.CheckLease(term); return still })
	}
	h.respond(w, r, result)
}

func (h *handler) serveLive(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), liveLimit)
	defer cancel()
	started := time.Now()
	if err := h.source.Heartbeat(ctx); err != nil {
		h.respond(w, r, checkResult{why: "the agent's event loop did not respond within " + liveLimit.String()})

		return
	}
	h.metricSet.heartbeat.Set(time.Since(started).Seconds())
	h.respond(w, r, passing("the agent's event loop responds"))
}

func (h *handler) respond(w http.ResponseWriter, r *http.Request, result checkResult) {
	code := http.StatusServiceUnavailable
	if result.good {
		code = http.StatusOK
	}
	h.answer(w, r, code, result.why)
}

// document is the response for clients that accept application/json.
type document struct {
	OK    bool   `json:"ok"`
	Text  string `json:"text"`
	Group string `json:"group,omitempty"`
	Node  string `json:"node,omitempty"`
	Role  string `json:"role,omitempty"`
	// Master is empty if no master is known.
	Master string `json:"master,omitempty"`
	Term   uint64 `json:"term,omitempty"`
}

// answer sends one line of text, or JSON if the client accepts it.
func (h *handler) answer(w http.ResponseWriter, r *http.Request, code int, text string) {
	h.metricSet.count(r.URL.Path, code)
	body := []byte(text + "\n")
	kind := "text/plain; charset=utf-8"
	if strings.Contains(r.Header.Get("Accept"), "application/json") {
		d := document{OK: code == http.StatusOK, Text: text}
		if s := h.source.Status(); s != nil {
			d.Group = s.Group
			d.Node = string(s.Node)
			d.Role = s.Role.String()
			d.Master = string(s.Master)
			d.Term = uint64(s.Term)
		}
		body, _ = json.Marshal(d) // cannot fail for strings and numbers
		kind = "application/json"
		body = append(body, '\n')
	}
	header := w.Header()
	header.Set("Content-Type", kind)
	header.Set("Content-Length", strconv.Itoa(len(body)))
	header.Set("Cache-Control", "no-store")
	w.WriteHeader(code)
	_, _ = w.Write(body) // the client may have disconnected
}
