cssc-witness(8)

# NAME

cssc-witness, cssc-witness.service - a tiebreaker for clusters of which this machine is not a node

# SYNOPSIS

*cssc-witness serve* [*--state* _DIR_] [*--listen* _ADDRESS_]++
*cssc-witness add* [*--state* _DIR_] *--token* _TOKEN_++
*cssc-witness list* [*--state* _DIR_]++
*cssc-witness remove* [*--state* _DIR_] _CLUSTER_

# DESCRIPTION

A witness gives two nodes a third vote; _witness.md_ has the set-up. It votes for any number of clusters on one TCP port. It opens no
connection.

It votes in every group of a cluster.

# COMMANDS

*serve*
	Votes for the clusters in _DIR_, and logs to standard error. Only one process can serve a directory.

*add*
	Stores a token of *cssc witness add* or *cssc witness token*, also while the server runs. For a cluster that it knows, it replaces the
	key and keeps the vote.

*list*
	Shows the clusters, which may have the same name. The time of the last connection is exact to within a minute. Each group has a further
	line, _CLUSTER_/_GROUP_.

*remove*
	Deletes the token and the votes of the cluster with that name or ID. First run *cssc witness remove* on a node.

Root runs each command as the owner of _DIR_.

# OPTIONS

*--state* _DIR_
	The state directory, by default /var/lib/cssc-witness. *serve* and *add* create it.

*--listen* _ADDRESS_
	By default :7948, which means all addresses.

*--token* _TOKEN_
	With *-*, the token is read from standard input, or from a prompt on a terminal.

*--version*
	Prints the version.

# FAULTS

While its disk is full or slow, the witness keeps answering the present master, but cannot save a vote, so no node can take over. A master
that steps down before the fault is noticed is not elected again.

While the vice is lost, the master depends on the witness. If the vice is off, *cssc failover --fenced* _VICE_ on the master ends that
dependence until the vice returns.

A vice that is shut down while the witness is off gives up its vote, so that the master can continue alone. If the master is then lost too,
the vice may lack its changes, and waits for *cssc failover --fenced* _MASTER_.

# TRUST

The token has a key that can only vote, and does not reveal the cluster's key. Connections use TLS 1.3, and both sides check the other's
key.

The witness *learns* the names of the cluster, its groups and its voters, the lease, the roles, what each node states in elections, a pause, and the
size, time and checksum of each change. It stores the cluster state encrypted under a key that it lacks, but could test guesses of the whole
state against its unkeyed checksum. It *cannot* read or change that state or the configuration, change who votes, become master, or request
anything of a node.

A malicious witness *can* still break every promise of a voter:

- It can vote twice. While the nodes cannot reach each other, that makes two masters.
- It can vote for a node that has missed changes, and withhold them. That loses them, and with an in-sync set acknowledged writes.
- It can refuse to vote, so that no node takes over, and a master without the other node stops.
- It can end a pause early, and delay the address of the vice by up to an hour after a takeover.

*cssc keys rotate* also replaces the key of the witness, but one that is off accepts a new key only when it returns. Until then a thief of
the old key could pose as the witness. *cssc witness replace* and *cssc witness remove* revoke the key at once.

# BACKUPS

Back up nothing: *cssc witness token* prints the token again, and the master gives a new vote. The witness discards a restored vote, but can
miss the rollback of a snapshot. A node that has not seen a later save can then be elected without the changes since the snapshot. It is a
second master if the first one is cut off and has a long lease, as in a pause, or if that node was removed meanwhile. So after a rollback,
delete the files _DIR_/\*/vote\* before the witness starts.

# FILES

_DIR_/_ID_/token.json
	The key for one cluster.

_DIR_/_ID_/vote
	Its vote and its encrypted state. Each save replaces the file, so it needs some free space.

_DIR_/_ID_/vote@_GROUP_
	The same for a group. It stays when the group is removed. Beyond 128 such files, the longest unused one is deleted; if its group
	returns, the master gives a new vote.

# EXIT STATUS

*0*
	Success, or *serve* has ended by SIGTERM or SIGINT.

*1*
	The command has failed.

*2*
	The command line is wrong.

# ENVIRONMENT

No variable is read.

# DIAGNOSTICS

*cssc status* on a node says what is wrong with the witness. The log has at most one line in 10 s about rejected connections.

# EXAMPLES

As an ordinary user, on another port:

	w$ *cssc-witness serve --state ~/witness --listen :8000 &*++
n1# *cssc witness add w=192.0.2.9:8000*++
w$ *cssc-witness add --state ~/witness --token* _TOKEN_

# SEE ALSO

*cssc*(1), *cssc.toml*(5), *cssc-safety*(7), /usr/share/doc/cssc/docs/witness.md
