"""The program that `lead` runs in the tests: job.py PORT MODE

It and its child each connect to the test, which sees the connection close when the process ends.
"""

from __future__ import annotations

import os
import signal
import socket
import subprocess
import sys
import time

port, mode = sys.argv[1:]
with socket.create_connection(("127.0.0.1", int(port))) as connection:
    # Only a kill ends these processes.
    signal.signal(getattr(signal, "SIGBREAK", signal.SIGTERM), signal.SIG_IGN)
    if mode != "child":
        subprocess.Popen([sys.executable, __file__, port, "child"])
    if mode == "exit":
        connection.recv(1)
        sys.exit(7 if int(os.environ["LEADER_TERM"]) > 0 else 1)
    time.sleep(600)
