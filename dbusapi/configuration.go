package dbusapi

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/godbus/dbus/v5"

	"github.com/cssc-ha/cssc/internal/base/names"
	"github.com/cssc-ha/cssc/levels"
)

const (
	// MaxFile bounds the decompressed file of Apply, in bytes.
	MaxFile = 400 << 10
	// FlagDryRun makes Apply, ApplyConfiguration and Join only check the request and return the planned steps.
	FlagDryRun = uint64(1)
	// DefaultKeyring is the file with the keys if Join names none.
	DefaultKeyring = names.Keyring
)

func (s *Server) prepareApply(c *call) (preparedCall, error) {
	return prepareApplyWith(c, []option{{"reason", "s"}}, func(ctx context.Context, request levels.ApplyRequest) ([]any, error) {
		return result(s.backend.Apply(ctx, request))
	})
}

// prepareApplyWith accepts the file as plain text or compressed with gzip, because a call has at most
// MaxCall bytes.
func prepareApplyWith(c *call, allowed []option, apply func(context.Context, levels.ApplyRequest) ([]any, error)) (preparedCall, error) {
	values, reason, err := decodeRequest(c.body[2], allowed)
	request := levels.ApplyRequest{DryRun: c.body[1].(uint64)&FlagDryRun != 0, Reason: reason}
	if err == nil {
		request.File, err = unpackFile(c.body[0].([]byte))
	}
	if err != nil {
		return preparedCall{}, fmt.Errorf("apply: %w", err)
	}
	request.Force = values["force"] == true
	request.KeepKeys = values["keep-keys"] == true
	if base, isSet := values["base"].(uint64); isSet {
		request.Base = &base
	}

	return namedCall("apply", func(ctx context.Context) ([]any, error) {
		request.By = callerText(ctx)
		return apply(ctx, request)
	}), nil
}

func unpackFile(data []byte) ([]byte, error) {
	if !bytes.HasPrefix(data, []byte{0x1f, 0x8b}) {
		return data, nil
	}
	var text []byte
	reader, err := gzip.NewReader(bytes.NewReader(data))
	if err == nil {
		text, err = io.ReadAll(io.LimitReader(reader, MaxFile+1))
	}
	switch {
	case err != nil:
		return nil, fmt.Errorf("%w: the compressed file is damaged: %s", levels.ErrInvalid, err.Error())
	case len(text) > MaxFile:
		return nil, fmt.Errorf("%w: the file has more than %d bytes", ErrLimit, MaxFile)
	}

	return text, nil
}

func (s *Server) prepareJoin(c *call) (preparedCall, error) {
	address := c.body[0].(string)
	flags := c.body[1].(uint64)
	given := c.body[2].(map[string]dbus.Variant)
	values, err := decodeOptions(given, []option{{"keyring", "s"}})
	if err == nil {
		err = checkText("address", address, MaxMessage)
	}
	request := levels.JoinRequest{Address: address, Keyring: DefaultKeyring, DryRun: flags&FlagDryRun != 0}
	if path, set := values["keyring"].(string); set {
		request.Keyring = path
	}
	switch {
	case err != nil:
	case address == "":
		err = fmt.Errorf("%w: the address of a member is missing", levels.ErrInvalid)
	case request.Keyring != "" && !strings.HasPrefix(request.Keyring, "/"):
		err = fmt.Errorf("%w: keyring %s is not an absolute path", levels.ErrInvalid, quote(request.Keyring))
	}
	if err != nil {
		return preparedCall{}, fmt.Errorf("join: %w", err)
	}

	return preparedCall{
		details: map[string]string{"operation": "join", "node": address},
		run: func(ctx context.Context) ([]any, error) {
			request.By = callerText(ctx)
			return result(s.backend.Join(ctx, request))
		},
	}, nil
}

// Apply replaces the configuration of every node, or with DryRun only returns the changes. The
// field By of the request is not sent, and a Base needs ApplyConfiguration.
func (c *Client) Apply(ctx context.Context, request levels.ApplyRequest) ([]string, error) {
	arguments, err := applyArguments(request)
	if err != nil {
		return nil, err
	}

	return fetch[[]string](ctx, c, "Apply", arguments...)
}

// applyOverhead is room for the header of a call and for the options without the text of the reason.
const applyOverhead = 512

func applyArguments(request levels.ApplyRequest) ([]any, error) {
	var packed bytes.Buffer
	writer, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid
	_, _ = writer.Write(request.File)                               // a buffer returns no errors
	_ = writer.Close()
	if size, limit := packed.Len(), MaxCall-applyOverhead-len(request.Reason); size > limit {
		return nil, fmt.Errorf("apply: %w: the file has %d bytes when compressed, limit %d; "+
			"move the settings of individual services to conf.d on each node", ErrLimit, size, limit)
	}

	return []any{packed.Bytes(), dryRunFlag(request.DryRun), applyOptions(request)}, nil
}

// Join takes over the configuration of the cluster of the given member and restarts the agent. The
// field By of the request is not sent.
func (c *Client) Join(ctx context.Context, request levels.JoinRequest) ([]string, error) {
	options := map[string]any{"keyring": request.Keyring}

	return fetch[[]string](ctx, c, "Join", request.Address, dryRunFlag(request.DryRun), options)
}

func dryRunFlag(dryRun bool) uint64 { return flagIf(dryRun, FlagDryRun) }

// ForgetCluster removes the agent's node from its cluster, so that it can join another one.
func (c *Client) ForgetCluster(ctx context.Context) error {
	return c.request(ctx, "ForgetCluster", noFlags)
}
