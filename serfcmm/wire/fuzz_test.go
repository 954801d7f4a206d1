package wire

import (
	"bytes"
	"testing"

	"github.com/cssc-ha/cssc/serfcmm/election"
)

// FuzzDecode: Decode rejects any input that Check rejects or that Append would make longer.
func FuzzDecode(f *testing.F) {
	everything := full()
	for _, envelope := range []Envelope{
		everything,
		{Origin: Origin{9}, Message: election.Message{Kind: election.KindProbe, From: "a", To: "b"}},
		{Origin: Origin{9}, Message: election.Message{Kind: election.KindVote, From: "a", To: "b", Term: 9, Lease: election.Endless}},
	} {
		datagram, err := Append(nil, &envelope)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(datagram)
		f.Add(datagram[:len(datagram)/2])
	}
	f.Add([]byte{})
	f.Add([]byte{Mark, Version})
	f.Add([]byte{3, 1, 2})
	f.Fuzz(func(t *testing.T, datagram []byte) {
		envelope, err := Decode(datagram)
		if err != nil {
			return
		}
		if err := Check(&envelope.Message); err != nil {
			t.Errorf("Decode(%x) accepts what Check refuses: %v", datagram, err)
		}
		again, err := Append(nil, &envelope)
		if err != nil || len(again) > len(datagram) {
			t.Errorf("Decode(%x) = %+v, which Append writes as %x, %v", datagram, envelope, again, err)
		}
	})
}

// FuzzRPC: DecodeRPC rejects any input that AppendRPC would encode differently.
func FuzzRPC(f *testing.F) {
	for _, rpc := range notes() {
		text, err := AppendRPC(nil, &rpc)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
		f.Add(text[:len(text)/2])
	}
	f.Add([]byte{})
	f.Add([]byte{RPCMark, rpcVersion})
	f.Fuzz(func(t *testing.T, text []byte) {
		rpc, err := DecodeRPC(text)
		if err != nil {
			return
		}
		again, err := AppendRPC(nil, &rpc)
		if err != nil || !bytes.Equal(again, text) {
			t.Errorf("DecodeRPC(%x) = %+v, which AppendRPC writes as %x, %v", text, rpc, again, err)
		}
	})
}
