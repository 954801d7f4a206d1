// Command filewriter is the service on a replicated disk in the trials. "filewriter ADDRESS FOLDER" reads lines "NAME TEXT" from its
// TCP connections. For each it writes a file, syncs the file and the folder, and only then sends the name back.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os"
	"path/filepath"
	"strings"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: filewriter ADDRESS FOLDER")
	}
	folder := os.Args[2]
	listener, err := new(net.ListenConfig).Listen(context.Background(), "tcp", os.Args[1])
	for err == nil {
		var conn net.Conn
		if conn, err = listener.Accept(); err == nil {
			go serve(conn, folder)
		}
	}
	log.Fatal(err)
}

// serve ends the process if a write fails, as a database does. Nothing touches the folder before the first connection.
func serve(conn net.Conn, folder string) {
	if err := errors.Join(os.MkdirAll(folder, 0o755), syncFolder(filepath.Dir(folder))); err != nil {
		log.Fatal(err)
	}
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		name, text, _ := strings.Cut(lines.Text(), " ")
		if err := write(filepath.Join(folder, name), text); err != nil {
			log.Fatal(err)
		}
		_, _ = fmt.Fprintln(conn, name) // the next read fails too
	}
	_ = conn.Close()
}

func write(path, text string) error {
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	_, err = file.WriteString(text)

	return errors.Join(err, file.Sync(), file.Close(), syncFolder(filepath.Dir(path)))
}

func syncFolder(path string) error {
	folder, err := os.Open(path)
	if err != nil {
		return err
	}

	return errors.Join(folder.Sync(), folder.Close())
}
