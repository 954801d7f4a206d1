# SPDX-License-Identifier: Apache-2.0
"""Checkpoints. The agent is the master of term 3."""

from __future__ import annotations

import queue

from agent import Case

import cssc


class Checkpoints(Case):
    def test_write_is_announced_and_read(self) -> None:
        client = self.enterContext(cssc.Client())
        events: queue.Queue[cssc.Event] = queue.Queue()
        client.subscribe(events.put, "CheckpointChanged")
        self.assertIsNone(client.checkpoint("app"))
        version = client.set_checkpoint("app", 3, b"a\x00\xff")
        self.assertEqual(events.get(timeout=60).fields["version"], version)
        self.assertEqual(client.checkpoint("app"), cssc.Checkpoint(b"a\x00\xff", version, 3))
        with self.assertRaises(cssc.Refused):
            client.set_checkpoint("app", 2, b"late")
        client.set_checkpoint("app", 3, b"")
        self.assertIsNone(client.checkpoint("app"))
