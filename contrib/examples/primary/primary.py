#!/usr/bin/python3
import signal
from pathlib import Path

import cssc

door = Path("open")  # in the unit's RuntimeDirectory, so it ends with the process

def promote(call):
    door.write_text(f"term {call.info.term}\n")

def demote(call):
    door.unlink(missing_ok=True)

with cssc.Client() as client:
    client.register_primary("door", 3, promote, demote)
    cssc.notify("READY=1")
    signal.pause()
