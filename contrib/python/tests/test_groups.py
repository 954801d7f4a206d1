# SPDX-License-Identifier: Apache-2.0
"""The selection of a group."""

from __future__ import annotations

import os
import queue
from unittest import mock

from agent import Case, agent, take

import cssc


class Groups(Case):
    def test_variable_and_argument(self) -> None:
        self.enterContext(mock.patch.dict(os.environ, CSSC_GROUP="db"))
        with cssc.Client(group="default") as default:
            self.assertEqual(default.status()["node"], "n1")
        client = self.enterContext(cssc.Client())
        with self.assertRaises(cssc.NoAgent):
            client.status()
        agent("stop")
        agent("serve-group", "db")
        calls: queue.Queue[cssc.Invocation] = queue.Queue()
        client.register("store", cssc.Sequence.INIT, 1, calls.put)
        tag = agent("invoke", "store")
        take(calls, "the callback")
        self.assertEqual(agent("answer").split(), [tag, "true"])
        os.environ["CSSC_GROUP"] = "other"
        with cssc.Client(group="db") as named:
            self.assertEqual(named.status()["node"], "n1")

    def test_malformed_names(self) -> None:
        for name in ("DB", "1a", "a.b", "a'", "db\n", "a" * 33):
            with self.assertRaises(cssc.InvalidArgs, msg=name):
                cssc.Client(group=name)
