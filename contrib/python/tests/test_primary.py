# SPDX-License-Identifier: Apache-2.0
"""A primary in one call."""

import queue

import cssc
from agent import SECONDS, Case, agent, take


class Primary(Case):
    def test_calls_and_answers(self) -> None:
        calls: "queue.Queue[str]" = queue.Queue()

        def promote(call: cssc.Invocation) -> None:
            calls.put(f"promote {call.level}")
            if call.tag > 2:
                call.void.wait(SECONDS)

        def demote(call: cssc.Invocation) -> None:
            calls.put(f"demote {call.level} {call.owed}")
            raise RuntimeError("still busy")

        agent("watch-answers")
        with cssc.Client() as client:
            client.register_primary("db", 3, promote, demote)
            with self.assertRaises(cssc.AlreadyRegistered):
                client.register_primary("db", 4, promote, demote)
            agent("primary init 3 1")
            self.assertEqual(take(calls, "a call"), "promote 3")
            self.assertEqual(agent("next-answer"), "1 true ")
            agent("primary demote 8 2 owed")
            self.assertEqual(take(calls, "a call"), "demote 8 True")
            self.assertEqual(agent("next-answer"), "2 false still busy")

            agent("primary init 3 3")
            self.assertEqual(take(calls, "a call"), "promote 3")
            agent("cancel init")
            self.assertEqual(agent("next-answer"), "3 false canceled")

            # A promote that has timed out ends with the next call.
            agent("primary promote 3 4")
            self.assertEqual(take(calls, "a call"), "promote 3")
            agent("primary demote 8 5")
            self.assertEqual(agent("next-answer"), "4 false canceled")
            self.assertEqual(agent("next-answer"), "5 false still busy")
            client.unregister("db", cssc.Sequence.PROMOTE, 3)
            self.assertEqual(agent("registrations"), "")

    def test_catch_up_has_three_values(self) -> None:
        with cssc.Client() as client:
            for level, (given, want) in enumerate(((None, "false false"), (True, "true false"), (False, "false true"))):
                client.register("db", cssc.Sequence.INIT, level, print, catch_up=given)
                self.assertEqual(agent("catch-up-options"), want)
