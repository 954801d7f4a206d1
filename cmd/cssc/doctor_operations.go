package main

import (
	"context"

	"github.com/cssc-ha/cssc/dbusapi"
)

// checkOperations tries a dry run on a connection of its own, on which polkit asks for no password.
func (a *app) checkOperations(ctx context.Context) (isDenied bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	client, err := dbusapi.Connect(ctx, dbusapi.ClientOptions{Address: a.address})
	if err != nil {
		return false, err
	}
	defer func() { _ = client.Close() }()

	return client.CheckOperations(ctx)
}
