package serfcmm

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/cssc-ha/cssc/internal/base/async"
	"github.com/cssc-ha/cssc/internal/linux/ifaddr"
	"github.com/cssc-ha/cssc/levels"
	"github.com/cssc-ha/cssc/serfcmm/election"
	"github.com/cssc-ha/cssc/serfcmm/keyring"
	"github.com/cssc-ha/cssc/serfcmm/wire"
)

// A machine that is not in the node table, or whose own table is outdated, uses AskAt. The request and its
// response use one TCP stream and are encrypted with a key of the cluster. Each direction is
//
//	outsideMark  outsideVersion  length (4 bytes)  sealed: direction, nonce (16), [name length, name,] data
//
// A request that no key decrypts gets the notice of PublishNotice instead of a response. It is not sealed: outsideNotice, data.
const (
	outsideMark     = 0xC8
	outsideVersion  = 1
	outsidePurpose  = "cssc outside 1"
	outsideNonce    = 16
	outsideRequest  = 'Q'
	outsideResponse = 'A'
	outsideNotice   = "cssc notice "
	// maxOutsideRequest is the maximum size of a request in bytes.
	maxOutsideRequest = 8 << 10
	outsideOverhead   = 1 + outsideNonce + 1 + election.MaxName + 12 + 16
)

// ErrNoAnswer means that no response came that a key of this node decrypts.
var ErrNoAnswer = errors.New("no response")

// AskAt sends a request to the node at an address. The sender need not be in the node table. AskAt returns
// ErrUnreached if nothing listens there, and ErrNoAnswer if the other side has other keys or is not a cluster node.
// With that error it returns the notice of that node, if one has come. Nothing authenticates a notice.
func AskAt(ctx context.Context, address string, ring keyring.Ring, from levels.NodeID, request []byte) ([]byte, error) {
	host, port, err := splitAddress(address)
	if err != nil {
		return nil, fmt.Errorf("request: %w", err)
	}
	if len(request) > maxOutsideRequest || from == "" || len(from) > election.MaxName {
		return nil, fmt.Errorf("ask %s: %w", address, ErrTooLarge)
	}
	seals, err := outsideSealer(ring)
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w", address, err)
	}
	dialer := net.Dialer{ControlContext: ifaddr.BindOwnSource}
	conn, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, fmt.Sprint(port)))
	if err != nil {
		return nil, fmt.Errorf("ask %s: %w: %w", address, ErrUnreached, err)
	}
	defer func() { _ = conn.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	nonce := make([]byte, outsideNonce)
	_, _ = rand.Read(nonce) // it never fails
	text := append([]byte{outsideRequest}, nonce...)
	text = append(append(text, byte(len(from))), from...)
	if err := writeFrame(conn, seals, append(text, request...)); err != nil {
		return nil, fmt.Errorf("ask %s: %w: %w", address, ErrUnreached, err)
	}
	mark := make([]byte, 1)
	if _, err = io.ReadFull(conn, mark); err == nil {
		text, err = readFrame(conn, MaxRequest+outsideOverhead)
	}
	if notice, isNotice := bytes.CutPrefix(text, []byte(outsideNotice)); err == nil && isNotice {
		return notice, fmt.Errorf("ask %s: %w: it has different keys", address, ErrNoAnswer)
	}
	if err == nil {
		text, err = openFrame(seals, text)
	}
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("ask %s: %w", address, context.Cause(ctx))
	case err != nil || len(text) <= outsideNonce || text[0] != outsideResponse || !bytes.Equal(text[1:1+outsideNonce], nonce):
		return nil, fmt.Errorf("ask %s: %w: it has different keys, or is not part of a multi-node cluster", address, ErrNoAnswer)
	}

	return text[1+outsideNonce:], nil
}

// outsideSealer returns the sealer for these streams, or nil without keys.
func outsideSealer(ring keyring.Ring) (*sealer, error) {
	if len(ring) == 0 {
		return nil, nil //nolint:nilnil // a cluster without encryption
	}

	return newSealer(ring, outsidePurpose)
}

func writeFrame(conn net.Conn, seals *sealer, text []byte) error {
	if seals != nil {
		text = seals.keys[0].Seal(nil, nil, text, nil)
	}
	head := binary.BigEndian.AppendUint32([]byte{outsideMark, outsideVersion}, uint32(len(text)))
	_, err := conn.Write(append(head, text...))

	return err
}

// readFrame reads a frame whose mark was already read.
func readFrame(conn net.Conn, limit int) ([]byte, error) {
	head := make([]byte, 5)
	if _, err := io.ReadFull(conn, head); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(head[1:])
	if head[0] != outsideVersion || size > uint32(limit) {
		return nil, wire.ErrVersion
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(conn, text); err != nil {
		return nil, err
	}

	return text, nil
}

func openFrame(seals *sealer, text []byte) ([]byte, error) {
	if seals == nil {
		return text, nil
	}
	for _, key := range seals.keys {
		if opened, err := key.Open(nil, nil, text, nil); err == nil {
			return opened, nil
		}
	}

	return nil, keyring.ErrKeyring
}

// PublishNotice sets what AskAt returns to a sender without a common key. Any host that reaches the port can read it. It never blocks.
func (n *Node) PublishNotice(notice []byte) { n.notice.Store(new(outsideNotice + string(notice))) }

// receiveOutside queues a request of AskAt after its mark was read. If no key decrypts the request, it sends only the notice.
func (n *Node) receiveOutside(s *session, conn net.Conn) {
	closeConn := func() { _ = conn.Close() }
	_ = conn.SetDeadline(time.Now().Add(requestTimeout))
	seals := s.outside.Load()
	text, err := readFrame(conn, maxOutsideRequest+outsideOverhead)
	isFrame := err == nil
	if isFrame {
		text, err = openFrame(seals, text)
	}
	const head = 1 + outsideNonce
	if err != nil || len(text) < head+2 || text[0] != outsideRequest || len(text) < head+1+int(text[head]) || text[head] == 0 {
		n.counters.malformed.Add(1)
		if errors.Is(err, keyring.ErrKeyring) {
			n.reportUndecryptable(conn.RemoteAddr().String())
		}
		if notice := n.notice.Load(); notice != nil && isFrame {
			_ = writeFrame(conn, nil, []byte(*notice)) // the sender asks again
		}
		closeConn()

		return
	}
	nonce := text[1:head]
	name := text[head+1 : head+1+int(text[head])]
	data := text[head+1+int(text[head]):]
	request := &Request{From: levels.NodeID(name), Data: data, Outside: true, node: n, session: s}
	request.reply = func(answer []byte) error {
		defer closeConn()

		return writeFrame(conn, seals, append(append([]byte{outsideResponse}, nonce...), answer...))
	}
	if !async.Offer(n.asked, request) {
		closeConn()
	}
}
