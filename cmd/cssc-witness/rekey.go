package main

import (
	"bytes"

	"github.com/cssc-ha/cssc/internal/witness"
)

func (c *cluster) currentToken() witness.Token {
	c.mu.Lock()
	defer c.mu.Unlock()

	return c.token
}

// reloadToken keeps the token in use if its file cannot be read, or is being written.
func (c *cluster) reloadToken() {
	if !c.tokenFile.TryLock() {
		return
	}
	defer c.tokenFile.Unlock()
	if token, err := c.dir.loadToken(c.id); err == nil {
		c.useToken(token)
	}
}

// rekey replaces the credential in the background, because the renewals of that connection must not wait for the disk. After a failure the
// node asks again.
func (c *cluster) rekey(credential witness.Credential) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isClosed || !c.tokenFile.TryLock() {
		return
	}
	token := c.token
	token.Credential = credential
	c.saving.Go(func() {
		defer c.tokenFile.Unlock()
		if c.dir.saveToken(token) == nil { // the saves of the vote report the disk
			c.useToken(token)
		}
	})
}

// useToken ends the connections that have authenticated by another key.
func (c *cluster) useToken(token witness.Token) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !bytes.Equal(token.Nodes, c.token.Nodes) {
		c.log.Info("the key is replaced")
		c.closeConnections()
	}
	c.token = token
}
