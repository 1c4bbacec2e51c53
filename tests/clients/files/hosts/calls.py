"""A Django host's side of the calls in file_service.py."""

import sys
import threading


def answer_in_background(call):
    def answer():
        print("answer ready", flush=True)
        for line in sys.stdin:
            try:
                call(*line.split())
                print("answer ok", flush=True)
            except Exception as error:
                print(f"answer {error!r}", flush=True)

    threading.Thread(target=answer, daemon=True).start()
